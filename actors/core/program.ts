import type { AnyStateMachine } from 'xstate';
import type { Journal, JournalWrite } from '../storage/journal.ts';
import type { Memory } from '../storage/memory.ts';
import { importModule } from '../support/import-module.ts';
import type { Address, Message } from './address.ts';
import type { Chart } from './inspection/chart.ts';
import type { StateChange } from './inspection/trace.ts';
import type { ActorState } from './inspection/views.ts';
import type { Timeouts } from './timeouts.ts';
import type { NodeWorker, StartWorker, WorkerPool } from './worker.ts';
import type { Alarm, Clock, Random } from './world.ts';

/**
 * Unique ids of a node's starts, which a copy of the node's files does not preserve. A program stores `current`. If the
 * stored id differs from `previous` at the next start, the files may be empty or a copy, and the node may have run since.
 */
export interface Starts {
  readonly previous: string | undefined;
  readonly current: string;
}

/** The environment that a program receives to build a node's actors. */
export interface ProgramContext {
  /** The maximum journal size in bytes, if one is configured. */
  readonly journalBytesMax?: number | undefined;
  /** The name of this node. */
  readonly node: string;
  /**
   * The names of all nodes at the time this node starts, including itself. Under `synod serve`, these are the numbers of
   * the members, in ascending order.
   */
  readonly nodes: readonly string[];
  /** The initial members, where the host has stored them. They take precedence over the options of the program. */
  readonly founders?: readonly string[] | undefined;
  /**
   * Whether the node still has the data of its previous incarnations. A program that needs this data must
   * reject `lost`.
   */
  readonly memory: Memory;
  /** Set if the host accepts files that are not those of the node's last run, although `memory` is not `lost`. */
  readonly starts?: Starts | undefined;
  /** The node's journal, as its previous incarnation left it. */
  readonly journal: Journal;
  /** The node's store, as its previous incarnation left it. `persistBehind` writes to the store. */
  readonly store: Journal;
  /** The node's random number generator, for example for election timeouts and backoff. */
  readonly random: Random;
  /**
   * The node's clock, for roles that compare times, for example for leases. It is virtual in a simulation.
   */
  readonly clock: Clock;
  /**
   * Returns the wall-clock time in milliseconds since 1970, for timestamps that must survive a reboot. The
   * time may jump backwards. Provided by every host.
   */
  readonly timeMs?: () => number;
  /** Returns a seed that no other call returns, and that is unpredictable except in a simulation. It does not advance {@link random}. */
  readonly newSeed?: () => string;
  /**
   * Returns monotonic milliseconds since an arbitrary origin. Unlike {@link clock}, they also pass while the host pauses
   * its idle nodes. Undefined if the host never does so.
   */
  readonly unpausedMs?: () => number;
  /**
   * Delivers a message to a local role in a new turn, for example when asynchronous work completes. Provided
   * by every host.
   */
  readonly inject?: (role: string, message: Message) => void;
  /** The same for all nodes of one operating system process, and for no others. Undefined in a simulation. */
  readonly processId?: string | undefined;
  /** Starts timers that follow {@link timeMs}. Provided by every host. */
  readonly alarm?: Alarm;
  /**
   * Makes the releases that do not know a format refuse to start on this node's data. It takes effect on each disk before
   * any later commit does. Undefined if the data is in no folder.
   */
  readonly raiseFormat?: ((format: number) => void) | undefined;
  /** Starts a worker. Call it only while the program loads. Provided by every host. */
  readonly startWorker?: StartWorker;
  /**
   * For a program that runs on the leader, `run` numbers this run of the program, and `workers` are the
   * workers that the node started for it.
   */
  readonly run?: number;
  readonly workers?: readonly NodeWorker[];
  /** Set if the members share their workers. The program must then reach all of them through this pool. */
  readonly workerPool?: WorkerPool | undefined;
  /**
   * Returns the listener for state changes of {@link Program.hosted} actors, or undefined while tracing is
   * off.
   */
  readonly tracer?: () => ((change: StateChange) => void) | undefined;
}

/** Machines that a program runs itself, and their actors. Each actor has the address `node/machine/key`. */
export interface HostedActors {
  readonly machines?: Readonly<Record<string, AnyStateMachine>>;
  /** The statecharts of machines that are loaded only in workers. */
  readonly charts?: Readonly<Record<string, Chart>>;
  actors(): Iterable<ActorState>;
  /** Whether inspection also shows the program's roles. */
  readonly isWithRoles?: boolean;
}

/**
 * A hint that the connection to another node was lost, because the node crashed or is unreachable. Do not
 * rely on it: it may arrive late, never arrive, or name a healthy node.
 */
export type PeerDown = { readonly type: 'peerDown'; readonly peer: string };

/** The members of a cluster whose members can change. */
export interface Members {
  /** The voters and the learners. */
  readonly members: readonly string[];
  /** A quorum needs a majority of each of these sets. Undefined if it needs a majority of all members. */
  readonly voterSets?: readonly (readonly string[])[];
  readonly removed: readonly string[];
}

/** The code that runs on a node: its machines by role, and the initial actors in start order. */
export interface Program {
  /**
   * The machines by role. They differ from XState actors in these details:
   *
   * - Actions may change `context` in place. The entry actions of the initial state run as that state is entered, so
   *   the guards and delays that follow them see the changed context.
   * - An action may return an effect or an array of effects. Other return values are ignored.
   * - If an asynchronous action rejects or resolves to an effect, the node only warns.
   * - `self.id` is the actor's address. `self.send` and `sendTo` the actor itself work, and so does `self.getSnapshot`
   *   once the actor has started.
   * - `system.get` returns undefined, and emitted events have no listeners.
   */
  readonly roles: Readonly<Record<string, AnyStateMachine>>;
  readonly start: readonly { readonly role: string; readonly input: unknown }[];
  /**
   * Aligns timers to this interval. The deadline of a timer at least this long is rounded down to a multiple
   * of `beatMs` on the machine's clock, so the timer fires slightly early. Nodes on the same machine then act
   * at the same time, and process each other's messages in one turn instead of several. The default, 0,
   * disables alignment.
   */
  readonly beatMs?: number;
  /** A broadcast address. Messages sent to it go to all clients, if the program has several. */
  readonly everyone?: Address;
  /**
   * The message types that nodes use as heartbeats. While all nodes send only these and write nothing, the
   * host may pause time for all of them together, which also stops the heartbeats.
   */
  readonly keepAlives?: readonly string[];
  /** Returns the type of the message that a routing message carries. A scheduled crash counts both types. */
  readonly carriedType?: (message: Message) => string | undefined;
  /** The role that receives {@link PeerDown}. */
  readonly peerWatcher?: string;
  /** The time limits that the node adapts to the measured round trips and flushes. */
  readonly timeouts?: Timeouts;
  /**
   * Returns the current and removed members as far as this node knows, or undefined while the node has no
   * data.
   */
  readonly members?: () => Members | undefined;
  /** Returns whether the node has lost its journal, and does not count towards a quorum again yet. */
  readonly isRepairing?: () => boolean;
  /** Returns records that are not worth a flush of their own. The node adds them to a turn that writes its journal anyway. */
  readonly takeLazyWrites?: () => readonly JournalWrite[];
  /** Additional actors to show in inspection. */
  readonly hosted?: HostedActors;
  /** Returns the number of messages and events that wait for the program, for warnings. */
  readonly backlog?: () => number;
  /** Stops the program's background work. Called if the node stops before its thread exits. */
  readonly stop?: () => void;
  /** Lets the program finish its work when the host closes. */
  readonly drain?: {
    /** The time in which the workers must finish and close. */
    readonly graceMs: number;
    /** The node runs until `begin` calls `done`, or for this long. Defaults to `graceMs`. */
    readonly timeoutMs?: number;
    /** May be called once before `begin`. The program keeps serving, takes no further work, and calls `done` when it has none. */
    quiesce?(done: () => void): void;
    begin(done: () => void, ready?: ReadyToStop): void;
  };
}

/** Calls `done` when a program has finished its running work, or immediately if it has no way to. */
export function quiesce(program: Pick<Program, 'drain'> | undefined, done: () => void): void {
  if (program?.drain?.quiesce === undefined) done();
  else program.drain.quiesce(done);
}

/**
 * Lets several programs stop serving together. A program calls this function once it can stop without a long pause
 * for its callers, and keeps serving until `stop` is called.
 */
export type ReadyToStop = (stop: () => void) => void;

/**
 * The type of the `program` function that a program module must export. `options` is a structured clone of
 * {@link ProgramReference.options}.
 */
export type LoadProgram = (context: ProgramContext, options: unknown) => Program | Promise<Program>;

/**
 * Identifies a program so that another thread can load it: the URL of its module, and options as plain data.
 */
export interface ProgramReference {
  readonly module: string;
  readonly options: unknown;
}

/**
 * Imports a program's module and calls its `program` function.
 * @throws TypeError if the module does not export that function.
 */
export async function loadProgram(reference: ProgramReference, context: ProgramContext): Promise<Program> {
  const { program } = await importModule(reference.module);
  if (typeof program !== 'function')
    throw new TypeError(`${reference.module} does not export a function named "program"`);
  return (program as LoadProgram)(context, reference.options);
}
