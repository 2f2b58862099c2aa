import type { WorkerEnd } from '../../../actors/core/worker.ts';
import type { TraceContext } from '../../support/tracing/span-context.ts';
import type { ProcessLimits } from '../settings.ts';
import type { ActorKey, ChildPath } from './addresses.ts';
import type { StartChange, StartRecord } from './attempts/attempt-starts.ts';
import type { ClosingAttempt, HolderStatus, Verdict } from './attempts/remote-attempts.ts';
import type { DeadLetterReason } from './dead-letters.ts';
import type { EmitBatch, Recording } from './emitted-events.ts';
import { type Format, listOf, PLAIN, tupleOf } from './format.ts';
import type { HandledError } from './history.ts';
import type { Demand } from './limiter-messages.ts';
import type { Total } from './measurements.ts';
import type { InputOperation } from './operations/input.ts';
import type { MachineOperation, Operation } from './operations.ts';
import type { JobLabel, QueueList } from './queues.ts';
import type { StateText } from './summary.ts';
import type { Term } from './terms.ts';
import type { DeployedVersion, VersionHistory } from './versions.ts';

/*
 * Messages between a shard and its executors, packed as frames. An activation is one period during which an
 * executor holds an actor in memory. Activation numbers are unique on a node, so a message about an earlier
 * activation has no effect.
 */

/** A child number that a rolled-back macrostep assigned, and that only its repetition may use. See `ChildNumbers`. */
export interface Reservation {
  readonly cause: string;
  readonly path: string;
  readonly number: number;
  /** The floor of the input of that macrostep, unless it is 0. */
  readonly floor?: number;
  /** The key generation of that macrostep, unless it is 0. */
  readonly generation?: number;
  /** How many calls of `receive` that macrostep has completed. Absent if none, or if the number is unknown. */
  readonly receives?: number;
}

export const RESERVATIONS: Format<readonly Reservation[]> = listOf(
  tupleOf<Reservation>({
    cause: PLAIN,
    path: PLAIN,
    number: PLAIN,
    floor: PLAIN,
    generation: PLAIN,
    receives: PLAIN,
  }),
);

/** The cause of a macrostep that only `retry` repeats. The name is stored. */
export const EVENT_CAUSE = 'e';

/** Names the expiry of a timer. The name is stored. */
export function timerCause(timer: number): string {
  return `t${timer}`;
}

/** Names the outcome of the child with this number. The name is stored. */
export function outcomeCause(child: number): string {
  return `c${child}`;
}

export interface Load {
  readonly key: ActorKey;
  readonly incarnation: string;
  /** Undefined if the actor has not initialized yet, in which case its `start` operation follows. */
  readonly snapshot: Uint8Array | undefined;
  /** The highest child number already used. It may be higher than the number in the snapshot. */
  readonly lastChild: number;
  readonly reservations?: readonly Reservation[] | undefined;
  /** See `ActorRecord.keyGeneration`. */
  readonly keyGeneration?: number | undefined;
  /** The number of the sending child for each event in the mailbox that has one. */
  readonly senders?: readonly number[] | undefined;
  /** The results in the mailbox. Their promises do not run again. */
  readonly settled?: readonly StoredResult[] | undefined;
  /** The ids of the waiting attempts that are known never to have started. */
  readonly unstarted?: readonly string[] | undefined;
  readonly starts?: readonly StartRecord[] | undefined;
  /** The place of the attempts that have no stored one. */
  readonly sinceMs?: number | undefined;
  /** The attempts that still run where the actor was before. See `RemoteAttempts`. */
  readonly remote?:
    | readonly { readonly id: string; readonly child: number; readonly attempt: number }[]
    | undefined;
  /** The number of the failed activation, if this load is a supervised restart. */
  readonly previous: number | undefined;
  readonly isObserved: boolean;
  /** Set after an `interrupted` report. No macrostep is then joined with the next. */
  readonly savesEachStep?: boolean;
  /** Whether the mailbox holds a cancellation. A function starts no step until that has been delivered. */
  readonly isCancelQueued?: boolean;
  /** Set if a pause or a deletion follows the `start`, and for a loan. No attempt starts by itself then, unless the actor is resumed. */
  readonly haltsAfterStart?: boolean;
  /** For a loan, the versions of the machine that have run on its shard. */
  readonly history?: VersionHistory;
  /** Limits the events that a function has not received. */
  readonly mailboxMax?: number;
  readonly refusal?: Refusal | undefined;
  /** Whether the states of the activation must have {@link State.hasPromises}. */
  readonly reportsPromises?: boolean;
  /** Set if the system keeps emitted events. */
  readonly recording?: Recording;
  /** Set if the actor had failed permanently. */
  readonly retry?: Retry;
  /** The trace of the retry. */
  readonly trace?: TraceContext | undefined;
}

/** The outcome of the child with a number, or the result of one of its attempts. */
export interface StoredResult {
  readonly child: number;
  readonly attempt?: number;
  /** False if a further attempt follows. */
  readonly isLast: boolean;
}

export interface Retry {
  readonly isSkipping: boolean;
  /** The failed operation, if it concerns a timer or a child. */
  readonly input: MachineOperation | undefined;
  /** The unique names of the callees whose failure has arrived after that of the actor. */
  readonly failedCallees?: readonly string[] | undefined;
  /** See `RetryOperation`. */
  readonly goneCallees?: readonly string[] | undefined;
  readonly repairedCallees?: readonly string[] | undefined;
}

/** Names a part of loading that has ended a thread before. An actor that needs this part is unreadable. */
export interface Refusal {
  readonly of: 'decoding' | 'adapting';
  readonly reason: WorkerEnd['reason'];
  /** Whether this actor ended the thread, as opposed to other actors of its machine. */
  readonly isCulprit: boolean;
}

/** Takes the place of a mailbox entry's sequence number in a task or a macrostep that belongs to no entry. */
export const NO_ENTRY = 0;

/** The `step` under which an executor decodes a snapshot and adapts it to changed code. No entry has this number. */
export const ADAPTING = -1;

/**
 * Where the executor finds the data of an operation.
 *
 * - `stored`: in the operation itself.
 * - `live`: in the activation, which produced the operation and still holds the original value.
 * - `format4`: in the operation, which was converted from a format 4 journal.
 */
export type Origin = 'stored' | 'live' | 'format4';

interface ForActivation {
  readonly activation: number;
}

interface ActorTask extends ForActivation {
  /** The task has no side effects until the journal is durable up to this number. */
  readonly sequence: number;
}

interface WorkTask extends ActorTask {
  /** Defaults to `called`. */
  readonly rank?: Rank | undefined;
}

/**
 * How urgent the tasks of an actor are. The last two ranks share the executor's background time.
 *
 * - `called`: a caller has just addressed the actor.
 * - `awaited`: a caller or an actor waits for it, or an actor has just addressed it. There may be very many of those.
 * - `stored`: neither is the case.
 */
export const RANK = { called: 0, awaited: 1, stored: 2 } as const;
export type Rank = (typeof RANK)[keyof typeof RANK];

export interface DeliverTask extends WorkTask {
  readonly kind: 'deliver';
  readonly operation: MachineOperation;
  readonly origin: Origin;
  readonly isObserved: boolean;
  /** The timers that were due before this time fire first. */
  readonly afterTimersMs?: number | undefined;
  /** The children that these macrosteps start get numbers above this one. */
  readonly childFloor?: number | undefined;
  /** Whether it is too late to reject the event, because its caller has a reply, its key is stored, or it is retried. */
  readonly isAcknowledged?: boolean | undefined;
  /** Whether an earlier activation may have run this macrostep, and the attempts that it starts. */
  readonly isRepeat?: boolean | undefined;
  /** See `StoredEntry`. */
  readonly acceptedMs?: number | undefined;
}

/** The versions of a machine that have run so far. */
export interface MachineHistory {
  readonly machine: string;
  readonly history: VersionHistory;
}

/** With `detaches`, the attempts of steps do not count as running promises, and outlive their actors. */
export type HandoverTask =
  /** No further attempt starts, unless it receives a permit. */
  | { readonly kind: 'hold' }
  /** The executor responds with `attempts`. */
  | { readonly kind: 'listAttempts' }
  /** The executor responds with `settled` once each actor that has running promises now has had none. */
  | { readonly kind: 'settle'; readonly detaches: boolean }
  /**
   * Stops each actor as soon as it has no running promises, and ignores later loads. `withinMs` after this task
   * has arrived, the executor stops all actors and drops its queue. It responds with `drained`.
   */
  | { readonly kind: 'drain'; readonly withinMs: number; readonly detaches: boolean }
  | HolderTask;

/** A task for the remote attempts of one holder. */
export type HolderTask =
  /** Each receipt allows one `holderStatus` report. */
  | (Verdict & { readonly kind: 'verdict'; readonly isReceipt: boolean })
  /** Aborts the detached attempts that have not finished. */
  | { readonly kind: 'abandon'; readonly isClosing: boolean };

/** Follows the load of a borrowed job. The first verdict starts its attempt, unless `untilMs` has passed by then. */
export interface BorrowTask extends ActorTask {
  readonly kind: 'borrow';
  readonly attemptId: string;
  readonly queue: string;
  readonly hasRate: boolean;
  readonly untilMs: number;
}

/** A unit of work for an executor. See `TaskQueues` for their order. */
export type Task =
  | (WorkTask & { readonly kind: 'load'; readonly load: Load })
  | DeliverTask
  | BorrowTask
  /** The number of the activation identifies a loan, also after that activation has stopped. */
  | (ActorTask & { readonly kind: 'forLoan'; readonly task: HolderTask })
  /** Computes the attributes of a stored actor, under a number that no activation has. The response is `indexed`. */
  | (ActorTask & {
      readonly kind: 'index';
      readonly key: ActorKey;
      readonly snapshot: Uint8Array;
      /** Whether a missing queue counts as a snapshot that does not fit. */
      readonly checksQueues?: boolean | undefined;
    })
  | (ActorTask & { readonly kind: 'stop' | 'unload' })
  /** Makes the actor ignore permits, or use them again. The executor responds with a {@link PauseReport}. */
  | (ActorTask & { readonly kind: 'pause' })
  | (ActorTask & Pick<Load, 'isCancelQueued'> & { readonly kind: 'resume' })
  /** Exempts the actor from the last `hold`, because a caller has begun to wait for its result. */
  | (ActorTask & { readonly kind: 'exempt' })
  /** Takes the earlier tasks of the actor out of the background. */
  | (ActorTask & { readonly kind: 'promote' })
  /** Confirms that an `EmitBatch` is durable. */
  | (ActorTask & { readonly kind: 'receipt' })
  /** Confirms that the `starting` record of a child is durable. */
  | (ActorTask & { readonly kind: 'start'; readonly child: number })
  /** Grants the permit for the {@link Claim} with this id. If a rate counts it, the executor responds with `started`. */
  | (WorkTask & {
      readonly kind: 'permit';
      readonly attemptId: string;
      readonly hasRate?: boolean | undefined;
      /** Set if the permit accompanies a load, which may show that the attempt is no longer in this queue. */
      readonly queue?: string | undefined;
    })
  /**
   * Stops the actors of some partitions, out of `count`. Unlike other tasks, it overtakes the queue, whose tasks for
   * these actors are dropped. The executor responds with `released`.
   */
  | { readonly kind: 'release'; readonly count: number; readonly partitions: readonly number[] }
  | HandoverTask
  /** The executor responds with `machines`. */
  | { readonly kind: 'describe'; readonly histories: readonly MachineHistory[] };

/** Describes a machine that an executor has loaded. */
export interface MachineSummary {
  readonly machine: string;
  readonly version: DeployedVersion;
  readonly fingerprint: string;
  /** The signature of the machine's `attributes` function, if it has one. */
  readonly attributes?: string | undefined;
  readonly isFunction?: boolean | undefined;
  /** Set for a job that needs no user code to join its queue. */
  readonly job?: (JobSummary & JobPlace) | undefined;
  /** Set for every job with a declared queue. */
  readonly jobQueue?: string | undefined;
}

/** What all runs of a job with a declared queue have in common. */
export interface JobSummary {
  readonly name: string;
  readonly id: string | undefined;
  readonly queue: string;
  /** See `FunctionCode`. */
  readonly signature: string;
}

/** Where in its queue a job waits. */
export interface JobPlace {
  readonly key: string | undefined;
  readonly priority: number | undefined;
}

/**
 * A frame for an executor. Its epoch is that of the executor's lease, or else the shard's run. A higher epoch stops
 * the activations of earlier ones.
 */
export type TaskFrame =
  /** The journal is durable up to the sequence number `durable`. */
  | {
      readonly kind: 'tasks';
      readonly epoch: number;
      readonly durable: number;
      readonly tasks: readonly Task[];
    }
  /** Stops the activations of this epoch too, and makes the executor ignore its later frames. */
  | { readonly kind: 'stop'; readonly epoch: number };

/** An attempt of a step or of `withRetry` that holds a permit or is waiting for one. */
export interface Claim {
  /** Identifies the attempt within its actor. */
  readonly attemptId: string;
  /** Identifies the limit, and the key if there is one, within the system. */
  readonly semaphore: string;
  readonly concurrencyMax: number;
  readonly demand: Omit<Demand, 'concurrencyMax'>;
  /** Whether an earlier activation may have run the attempt. */
  readonly mayHaveRun?: boolean | undefined;
  /** See `SavedPlace`. */
  readonly sinceMs: number;
  readonly label: JobLabel;
  /** Whether the code is the handler of a `fromJob` that is no child, and so needs nothing from this executor. */
  readonly isJob?: boolean | undefined;
}

/** Returns the id for an attempt of the child with this number. */
export function attemptIdOf(child: number, attempt: number): string {
  return `${child}.${attempt}`;
}

export function numberOfAttempt(attemptId: string): number {
  return Number(attemptId.split('.')[1]);
}

export function childOfAttempt(attemptId: string): number {
  return Number.parseInt(attemptId, 10);
}

/**
 * A notification for subscribers. Undefined data refers to the snapshot of its {@link State}. The snapshots of the
 * notifications, and then that of the state, may each be a patch for the one before.
 */
export interface StateNotification {
  readonly kind: 'snapshot' | 'emitted';
  readonly data: Uint8Array | undefined;
}

/** What decides whether a function has room for a further event. It is stored with the actor. */
export interface Capacity {
  readonly unreceived: number;
  /** How many more bytes of events it keeps, and how large an event of an `awaited` type can be. */
  readonly bytes: number;
  readonly awaitedBytes: number;
  /** The types of event that it is waiting for. It accepts one even if it keeps no further events. */
  readonly awaited: readonly string[];
}

export const CAPACITY: Format<Capacity> = tupleOf<Capacity>({
  unreceived: PLAIN,
  bytes: PLAIN,
  awaitedBytes: PLAIN,
  awaited: PLAIN,
});

/** The state of an actor after a load or a macrostep. */
export interface State {
  /** Undefined if loading left the snapshot unchanged. */
  readonly snapshot: Uint8Array | undefined;
  /**
   * The time from which the actor must be in memory: 0 while it has running children, otherwise the due time
   * of its next timer, if any.
   */
  readonly dueMs: number | undefined;
  /** Set if the machine has reached a final state. */
  readonly output: Uint8Array | undefined;
  /** Empty unless the actor has subscribers. */
  readonly notifications: readonly StateNotification[];
  /** The type of the processed event. */
  readonly type: string;
  readonly value: StateText;
  readonly claims?: readonly Claim[] | undefined;
  /** Whether the snapshot lacks values that the actor has in memory. */
  readonly hasLosses?: boolean;
  /** The actor's attributes, in the first state of an activation and whenever they have changed. */
  readonly terms?: readonly Term[] | undefined;
  /** Accompanies `terms`. See `IndexedValues`. */
  readonly json?: string | undefined;
  /** Whether a promise is running, or an attempt is about to. Unless the load has asked for it, a function omits it. */
  readonly hasPromises?: boolean | undefined;
  /** Set if the actor is a function. */
  readonly capacity?: Capacity | undefined;
  readonly handledError?: HandledError | undefined;
  /** Whether that function had no room for the event of the macrostep. */
  readonly isFull?: boolean | undefined;
  /** Whether that function has ended by its cancellation. */
  readonly isCancelled?: boolean | undefined;
  /** Those of {@link Load.remote} for which the actor is still waiting. */
  readonly remote?: readonly { readonly id: string; readonly isInterrupted: boolean }[] | undefined;
  /** The ids of the attempts whose `StartRecord` is no longer needed. */
  readonly ended?: readonly string[] | undefined;
  /** Set if a job has joined its queue without an XState actor. It has no activation afterwards. */
  readonly isQueuedJob?: boolean | undefined;
}

/** A macrostep that shares the snapshot of a later one, whose {@link StateReport} follows in the same frame. */
export interface JoinedReport extends ForActivation, Pick<State, 'type' | 'value' | 'handledError'> {
  readonly kind: 'joined';
}

export interface StateReport extends ForActivation {
  /** `fired`: an overdue timer has fired ahead of a delivery. This macrostep has no mailbox entry. */
  readonly kind: 'loaded' | 'stepped' | 'fired';
  readonly state: State;
}

/** A paused actor repeats this report whenever a promise has finished. */
export interface PauseReport extends ForActivation {
  readonly kind: 'paused' | 'resumed';
  /** While the actor is paused, only those of the attempts that are running. */
  readonly claims: readonly Claim[] | undefined;
  /** Whether no promise is running, and the snapshot has all that the actor needs. */
  readonly mayUnload: boolean;
  /** Whether the actor would be stranded once its promises have finished. */
  readonly hasObstacle: boolean;
}

interface FailureReport extends ForActivation {
  /** `threw`: the error occurred during a delivery. `failed`: it occurred at any other time. */
  readonly kind: 'threw' | 'failed';
  readonly error: Uint8Array;
  readonly lastChild: number;
  readonly reservations: readonly Reservation[] | undefined;
  /** The overdue timer that was firing. It has no mailbox entry. */
  readonly timer: InputOperation | undefined;
  /** The state before the first event, if the actor has failed there. Matters only if it has no snapshot yet. */
  readonly failedStart: Uint8Array | undefined;
  /** See `ActorRecord.ignoresCancel`. */
  readonly ignoresCancel?: boolean;
  /**
   * A rejection that stands for a child's result, so that a retry can run the child again or skip it. Set if the child
   * was interrupted too often, or with `threw`, if the delivered result does not fit into its function.
   */
  readonly exhausted?: InputOperation | undefined;
}

export interface IndexedReport extends ForActivation {
  readonly kind: 'indexed';
  /** Undefined if the snapshot does not fit the code. */
  readonly terms: readonly Term[] | undefined;
  /** Accompanies `terms`. */
  readonly json?: string | undefined;
}

/** The attempt of a step continues on the executor, although its actor stops. */
export interface DetachedReport extends ForActivation {
  readonly kind: 'detached';
  /** See `AttemptOutput`. */
  readonly number: number;
  readonly path: ChildPath;
  readonly child: number;
  readonly attempt: number;
}

/** A `running` or an `interrupted` report may overtake the others, because the code that follows may block the thread. */
export interface AttemptReport extends ForActivation {
  readonly kind: 'attempt';
  readonly change: StartChange;
  readonly record: StartRecord;
}

export interface SentReport {
  /** `unsent`: the event is a dead letter. Without a `reason`, it could not be packed, and has only its type. */
  readonly kind: 'sent' | 'unsent';
  readonly operation: Operation;
  readonly reason?: DeadLetterReason;
}

/**
 * A message from an executor to its shard. Each `deliver` task yields one of `stepped`, `joined`,
 * `skipped` and `threw`, until the activation ends or fails.
 */
export type Report =
  | StateReport
  | JoinedReport
  /**
   * The actor has failed with macrosteps that were not saved. Only their repetition, one by one, leads to its
   * last good state.
   */
  | (ForActivation & { readonly kind: 'interrupted' })
  /** The receiving child does not exist, the sending child or timer was cancelled, or the schemas have caused `error`. */
  | (ForActivation & { readonly kind: 'skipped'; readonly error?: Uint8Array | undefined })
  | (ForActivation & { readonly kind: 'stopped' })
  /** A child of the actor waits for a service that cannot finish during the drain. */
  | (ForActivation & { readonly kind: 'serviceHeld' })
  /** Until its next report, the actor runs code that counts as `ADAPTING`, also in promise jobs. */
  | (ForActivation & { readonly kind: 'adapting' })
  /** The events of a macrostep directly precede its {@link StateReport}, so one transaction stores both. */
  | (ForActivation & EmitBatch & { readonly kind: 'emitted' })
  /** The attempt of a {@link Claim} with a rate has started. */
  | (ForActivation & { readonly kind: 'started'; readonly attemptId: string })
  | AttemptReport
  | DetachedReport
  | { readonly kind: 'holderStatus'; readonly status: HolderStatus; readonly loan?: number | undefined }
  | PauseReport
  | FailureReport
  | IndexedReport
  /** The actor cannot be loaded, or a function has turned out not to fit its stored steps. */
  | (ForActivation & { readonly kind: 'unreadable'; readonly error: Uint8Array })
  | (ForActivation & {
      readonly kind: 'arrived';
      readonly incarnation: string;
      readonly operation: InputOperation;
    })
  | SentReport
  /** Many {@link SentReport}s of one macrostep, as a frame of their own. They need much less memory in this form. */
  | { readonly kind: 'sentMany'; readonly frame: Uint8Array }
  /** The executor is waiting for the journal to become durable up to this sequence number. */
  | { readonly kind: 'waiting'; readonly sequence: number }
  | { readonly kind: 'warning'; readonly code: `SYNOD_${string}`; readonly message: string }
  | {
      readonly kind: 'machines';
      readonly machines: readonly MachineSummary[];
      readonly queues?: QueueList;
      readonly perProcess?: ProcessLimits;
    }
  /** The `attributes` function of a machine has returned a name for the first time. */
  | { readonly kind: 'attributeNames'; readonly machine: string; readonly names: readonly string[] }
  /** A snapshot has a version that is older than the history of its machine. */
  | { readonly kind: 'earlierVersion'; readonly machine: string; readonly version: string | undefined }
  /** What the executor has counted since its last frame. */
  | { readonly kind: 'totals'; readonly totals: readonly Total[] }
  | { readonly kind: 'released'; readonly partitions: readonly number[] }
  | { readonly kind: 'attempts'; readonly attempts: readonly ClosingAttempt[] }
  | { readonly kind: 'settled' }
  | { readonly kind: 'drained' };

export interface ReportFrame {
  /** 0 until the executor has received its first frame. */
  readonly epoch: number;
  readonly reports: readonly Report[];
}
