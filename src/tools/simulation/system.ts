import type { Random } from '../../../actors/core/world.ts';
import type { SimulatedHost, SimulatedHostOptions } from '../../../actors/hosts/simulated/index.ts';
import type { Rule } from '../../../actors/support/options.ts';
import type { WeightedInjections } from './faults/fault.ts';
import type { FaultName, Strengths } from './faults/index.ts';
import type { Abstraction } from './search/abstraction.ts';
import type { UserApplications } from './user-applications.ts';
import type { Violation } from './violation.ts';
import type { Instrument } from './watch/instrumented-program.ts';
import type { ViolationRecorder } from './watch/violation-recorder.ts';

/** Adapts a protocol for use in experiments. `SIMULATED_PROTOCOLS` contains the built-in protocols. */
export interface SimulatedProtocol {
  /** The name used on the command line. */
  readonly name: string;
  /** The faults that the protocol tolerates. No other faults are injected. */
  readonly faults: readonly FaultName[];
  /** If set, at most this many nodes crash, and none restarts. */
  readonly crashStop?: number | undefined;
  /** If set, at most this many nodes are down at a time. */
  readonly downMax?: number | undefined;
  /** The nodes that never crash. */
  readonly reliable?: readonly string[] | undefined;
  /** The faults that may also be injected while the nodes start. By default, none does. */
  readonly faultsAtStart?: readonly FaultName[];
  /** Whether a search may also use short runs, after which it calls {@link System.judgeUnfinished}. Defaults to false. */
  readonly hasShortRuns?: boolean;
  /** The message types at which faults are aimed. By default, the simulator takes them from the traffic. */
  readonly steps?: readonly string[];
  /** All client calls must complete within this time after the last fault, in ms of virtual time. */
  readonly recoveryMsMax: number;
  /**
   * The longest virtual time between two fault injections. A recording that ends in a failure runs this much
   * longer, so a lower value speeds up shrinking. Defaults to 60,000 ms.
   */
  readonly injectionGapMsMax?: number;
  /**
   * Returns the cluster sizes that are possible under these faults. Each element is equally likely to be
   * drawn.
   */
  sizes(faults: Strengths, run?: Pick<SystemOptions, 'seed' | 'settings'>): readonly number[];
  /**
   * Defines which states a guided search distinguishes. By default, only the states of roles are compared.
   */
  readonly abstraction?: Abstraction;
  /** The validation rule for the protocol's settings. If omitted, any settings are accepted. */
  readonly settings?: Rule;
  /**
   * The names of the boolean settings that enable optional workloads. A trace lists them, and a replay disables
   * those that its trace does not list, so that a new workload does not change a recorded run.
   */
  readonly workloads?: readonly string[];
  /** Returns this protocol with clients that also call a user's applications. Undefined if it runs none. */
  withApplications?(applications: UserApplications): SimulatedProtocol;
  /** Creates a system in a new world, without starting it. */
  create(options: SystemOptions): System;
}

export function isProtocol(value: unknown): value is SimulatedProtocol {
  return (
    typeof value === 'object' && value !== null && 'create' in value && typeof value.create === 'function'
  );
}

/** The options of the simulated host that an experiment sets for every protocol. */
export type SimulatedWorld = Pick<
  SimulatedHostOptions,
  | 'seed'
  | 'network'
  | 'disk'
  | 'journal'
  | 'clockRates'
  | 'skipIdle'
  | 'keepsFrames'
  | 'traffic'
  | 'trace'
  | 'onTurn'
>;

/** The options passed to {@link SimulatedProtocol.create}. */
export interface SystemOptions {
  /**
   * The experiment's seed. Use `derivedRandom(seed, 'purpose')` to get a separate random stream for each
   * purpose.
   */
  readonly seed: number;
  /** The node names, which are consecutive numbers starting at 0. */
  readonly nodes: readonly string[];
  /** The enabled faults, so that clients can adapt their behavior to them. */
  readonly faults: Strengths;
  readonly world: SimulatedWorld;
  /** A live set of the nodes that may crash at any moment. */
  readonly markedForCrash: ReadonlySet<string>;
  /** In a short run, the longest pause of a client between two operations. A system may draw its own instead. */
  readonly pauseMsMax?: number | undefined;
  /** Protocol settings to use instead of randomly drawn values. */
  readonly settings: Readonly<Record<string, unknown>>;
  /** Functions that modify the programs of the nodes. */
  readonly instruments: readonly Instrument[];
}

/** Lets an experiment check that a system makes progress while a minority of its nodes is unreachable. */
export interface Majorities {
  /** Returns whether these nodes must serve clients without the others, given the files that they have now. */
  suffice(nodes: readonly string[]): boolean;
  /** Resolves when these nodes have shown progress, for example when a new client has written and read. */
  serve(nodes: readonly string[]): Promise<void>;
}

/** The lasting conditions of the fault `slow-world`. */
export interface SlowWorld {
  readonly roundTripMs: number;
  readonly clientRoundTripMs: number;
  /** The longest flush. */
  readonly flushMs: number;
  /** The bandwidth of each link in each direction. */
  readonly bytesPerMs: number;
  /** A size of values at which a few of them occupy a link for longer than a timeout. */
  readonly valueBytes: number;
}

/** What an experiment waits for, as in `writes to complete`, and a function that resolves when it has happened. */
export type Goal = readonly [description: string, pursue: () => Promise<unknown>];

/** What a system must achieve in a slow world. The goals are pursued in order, and each has its own time limit. */
export interface SlowWorldGoals extends Pick<Majorities, 'suffice'> {
  /** Returns the goals for the time in which only these nodes are healthy. */
  ofMajority(healthy: readonly string[]): readonly Goal[];
  /** Returns the goals for the time after that, in which all nodes are healthy. */
  ofAll(): readonly Goal[];
}

/**
 * The system under test: a cluster, its clients and its invariant checks, in their own simulated world. The
 * experiment runs the world while it awaits the system's promises. The system must never run the world
 * itself, and must wait only in virtual time (`host.clock`). Any method may reject with a `Violation`. The
 * experiment calls the methods in this order:
 *
 * ```
 *  start ─▶ work ─▶ (faults) ─▶ finish ─▶ atRest ─▶ exercise ─▶ checkIdle ─▶ (restarts) ─▶ recovered ─▶ atRest ─▶ judge
 * ```
 */
export interface System extends AsyncDisposable {
  readonly host: SimulatedHost;
  /** Records the violations detected while the world runs. */
  readonly violations: ViolationRecorder;
  /** The current nodes, which are the targets of fault injection. */
  readonly nodes: readonly string[];
  /** Starts all nodes. */
  start(): Promise<void>;
  crash(node: string): Promise<void>;
  /** Starts a node that is not running. */
  restart(node: string): Promise<void>;
  /**
   * Returns whether a node may lose its journal and store now. Omit this method if the protocol cannot
   * tolerate such a loss.
   */
  mayLoseFiles?(node: string): boolean;
  /** Notifies some clients that their connection to a node is lost, and after `ms` that it is back. */
  disconnect?(node: string, ms: number, random: Random): void;
  /** Undefined if the system needs all its nodes. */
  readonly majorities?: Majorities | undefined;
  /** Called after the faults, if they include `slow-world`. */
  goalsIn?(world: SlowWorld): SlowWorldGoals;
  /** Additional, protocol-specific injections for each fault. */
  readonly injections?: Readonly<Partial<Record<FaultName, WeightedInjections>>>;
  /** Called after all nodes have been restarted, to heal anything else that the faults affected. */
  heal?(): Promise<void>;
  /** Starts the clients, which make calls until {@link finish} is called. Resolves once they have started. */
  work(): Promise<void>;
  /**
   * Called after fault injection stops. Stops the clients, and resolves when all calls have completed and no
   * work remains.
   */
  finish(): Promise<void>;
  /**
   * Checks the invariants of an idle system. Returns the system's content as a string that must not change
   * across restarts.
   */
  atRest(): Promise<string>;
  /**
   * Waits without any request, and then checks what must eventually hold. It is called after {@link finish}, and again
   * before {@link judge}, and must limit its own duration.
   */
  checkEventually?(): Promise<void>;
  /** Runs operations that must always succeed in the absence of faults. */
  exercise?(): Promise<void>;
  /** How long the outages that {@link exercise} itself causes may last, in addition to the recovery time limit. */
  readonly exerciseOutageMsMax?: number | undefined;
  /**
   * Leaves the system idle for a while.
   * @throws Violation if a node does unnecessary work or retains unnecessary data.
   */
  checkIdle?(): Promise<void>;
  /** Resolves once all restarted nodes are participating again. */
  recovered(): Promise<void>;
  /**
   * Checks the histories of all clients.
   * @throws Violation if a history is incorrect.
   */
  judge(): Promise<void>;
  /** Checks the histories at the end of a short run, instead of all steps from {@link finish} on. Calls may still be open. */
  judgeUnfinished?(): Promise<void>;
  /**
   * Called with the violation that ends an experiment, in order to add its likely cause to the message.
   * @throws An error to report instead, if the violation only results from a mistake in the test.
   */
  diagnose?(violation: Violation): void;
  /** What the checks could not see. */
  readonly notes?: readonly string[];
  /** The reason why the check of the history had the verdict `unknown`, if it had. */
  readonly undecided?: string | undefined;
  /** Counters that show what an experiment has covered. */
  readonly counts: Readonly<Record<string, number>>;
  /** The same as `[Symbol.asyncDispose]()`. The built-in systems have it; other systems may omit it. */
  close?(): Promise<void>;
}
