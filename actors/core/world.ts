import { uniformFloat64 } from 'pure-rand/distribution/uniformFloat64';
import { uniformInt } from 'pure-rand/distribution/uniformInt';
import { xoroshiro128plus } from 'pure-rand/generator/xoroshiro128plus';
import type { AnyMachineSnapshot, EventObject } from 'xstate';
import type { Journal } from '../storage/journal.ts';
import type { Envelope } from './address.ts';
import type { InspectionEvent } from './inspection/inspection.ts';
import type { NodeTraffic } from './inspection/tally.ts';
import type { StateChange } from './inspection/trace.ts';

/**
 * The checkpoints within a turn, in order.
 * - `taken`: the frames were taken from the mailbox.
 * - `ran`: the actors have run.
 * - `committed`: the transaction was submitted to the disk, and no message has been sent.
 * - `durable`: the transaction is on disk, and its messages have not been released.
 */
export const TURN_STEPS = ['taken', 'ran', 'committed', 'durable'] as const;
export type TurnStep = (typeof TURN_STEPS)[number];

/**
 * The environment that a node runs in: time, randomness, the network and storage. It is either real (threads)
 * or simulated.
 */
export interface World {
  readonly clock: Clock;
  readonly random: Random;
  /** Storage for writes that must be durable before any dependent message is sent. */
  readonly journal: Journal;
  /** Storage for background writes, whose large transactions must not delay the journal's small ones. */
  readonly store: Journal;
  /** Schedules one call to `turn`, after the frames that are currently arriving have been received. */
  requestTurn(turn: () => void): void;
  /** Passes a frame to the transport. The frame may be lost, but is never modified. */
  send(node: string, frame: Uint8Array<ArrayBuffer>): void;
  /** Transmits the frames sent so far. Defined only by a host that otherwise buffers them until the turn ends. */
  flushFrames?(): void;
  /** Whether time limits keep the lengths of their settings. The node then measures nothing. */
  readonly hasFixedTimeouts?: boolean;
  /** Whether clients may inspect the node with a `ClientQuery`. */
  readonly answersClientQueries?: boolean;
  /** Called at each checkpoint of a turn. To crash the node at that point, the world throws. */
  readonly turnStep?: (step: TurnStep) => void;
  /** Called before each delivery within the node, with the turn's messages so far. To end an endless turn, the world throws. */
  readonly checkLocal?: ((messages: readonly Envelope[]) => void) | undefined;
  /** Reports to the host that the node has failed and stopped. */
  failed(error: unknown): void;
  /** Called when the node becomes idle or busy. Undefined if the host does not track idleness. */
  readonly idle?: (isIdle: boolean) => void;
  /** Returns whether frames can reach a node. Defined only by a host that skips idle time. */
  readonly reaches?: ((node: string) => boolean) | undefined;
  /**
   * Starts the timer that wakes the node's roles. Unlike {@link Clock.after}, it stands still while the host
   * skips idle time. Defined only by a host that does so.
   */
  readonly afterRunning?: ((ms: number, run: () => void) => Cancel) | undefined;
  /** Logs a recoverable problem, such as an undecodable frame or a full mailbox. */
  warn(error: Error): void;
  /** The listener for inspection events. Undefined while inspection is off, so that it has no overhead. */
  readonly inspect: ((event: InspectionEvent) => void) | undefined;
  /** The listener for actor state changes. Undefined while tracing is off, so that it has no overhead. */
  readonly traceState?: ((change: StateChange) => void) | undefined;
  /** Lets a test keep actors that have reached a final state in `Node.state`. */
  readonly keepsDone?: KeepsDone | undefined;
  /** Defined only while a test measures which parts of the roles run. */
  readonly coverage?: CoverageListener | undefined;
  /** Connection statistics, if the node has peers in other processes. */
  readonly connections?: Omit<NodeTraffic, 'answers'>;
}

/** Returns whether to keep the last snapshot of an actor that has just reached a final state. */
export type KeepsDone = (role: string, isSpawned: boolean) => boolean;

/** Observes which parts of the roles run. */
export interface CoverageListener {
  started(role: string, snapshot: AnyMachineSnapshot): void;
  /** Called after each microstep, and therefore also in transient states. */
  moved(role: string, snapshot: AnyMachineSnapshot): void;
  timerStarted(role: string, event: EventObject): void;
  timerFired(role: string, event: EventObject): void;
}

/** Cancels a scheduled callback. Has no effect once the callback has run or been cancelled. */
export type Cancel = () => void;

/** An injectable source of time and timers. The clock is real on threads, and virtual in a simulation. */
export interface Clock {
  /** Returns monotonic milliseconds since an arbitrary origin. */
  now(): number;
  /** Calls `run` once, after the current work has finished and before any timer that is not yet due. */
  soon(run: () => void): void;
  /**
   * Calls `run` once after `ms` milliseconds. If `ref` is false, the timer does not keep the process alive.
   */
  after(ms: number, run: () => void, ref?: boolean): Cancel;
  /**
   * Starts a timer for a poll that only recovers from faults. A simulation postpones the poll while it knows
   * that no fault has occurred. If this is undefined, use {@link after}.
   */
  readonly poll?: ((ms: number, run: () => void) => Cancel) | undefined;
  /** Returns the wall-clock time, which also advances while the computer is suspended. Undefined if `now` always does. */
  readonly dateMs?: (() => number) | undefined;
  /** Returns the total time for which the thread has been running code, and so could not notice an event. */
  readonly busyMs?: (() => number) | undefined;
  /** Declares that the caller has done units of work, such as operations, for which a simulation lets time pass. */
  readonly noteWork?: ((units: number) => void) | undefined;
}

/**
 * Calls `run` once, when the wall clock reaches `timeMs` (milliseconds since 1970), even if the machine is suspended or its clock
 * is set meanwhile. Never calls it synchronously, and never for `Infinity`.
 *
 * @param earliestMs Makes the alarm also go off if the wall clock is set to a time before this one. A simulation ignores it.
 */
export type Alarm = (timeMs: number, run: () => void, earliestMs?: number) => Cancel;

/** Resolves after `ms` milliseconds. For `ref`, see {@link Clock.after}. */
export function pause(clock: Clock, ms: number, ref = true): Promise<void> {
  return new Promise((resolve) => clock.after(ms, resolve, ref));
}

/**
 * An injectable random number generator, so that a seed can determine a whole run.
 *
 * In the model checker, a draw that is neither an id nor from a small range returns a constant. After 32 such
 * draws in one turn, the results vary in a fixed sequence, so that a loop that draws until it gets a suitable
 * number can end.
 */
export interface Random {
  /** Returns a number in [0, 1). */
  next(): number;
  /**
   * Returns an integer from `min` to `max`, inclusive.
   *
   * For a protocol from `defineProtocol`, the model checker treats a draw with at least 2^20 possible results
   * as an id. Ids from one range are distinct within the limits in
   * docs/protocols/model-checking.md#random-numbers. Two states of the cluster differ if a node has drawn
   * more ids in one than in the other.
   */
  integer(min: number, max: number): number;
}

/** Returns a generator that produces the same sequence for the same integer seed on every machine. */
export function seededRandom(seed: number): Random {
  const generator = xoroshiro128plus(seed);
  return {
    next: () => uniformFloat64(generator),
    integer: (min, max) => uniformInt(generator, min, max),
  };
}
