import type { WorkerEnd } from '../../../actors/core/worker.ts';
import type { Total } from './measurements.ts';
import type { ActorKey, InputOperation, MachineOperation, Operation } from './operations.ts';
import type { StateText } from './summary.ts';
import type { TraceContext } from './trace-context.ts';
import type { DeployedVersion, VersionHistory } from './versions.ts';

/*
 * Messages between a shard and its executors, packed as frames. An activation is one period during which an
 * executor holds an actor in memory. Activation numbers are unique on a node, so a message about an earlier
 * activation has no effect.
 */

/**
 * The version of these messages. With partitions, they pass between hosts, so raise it with every change. A leader
 * then leaves out the executors of other releases.
 */
export const FRAME_VERSION = 2;

/** A child number that a rolled-back step assigned, and that only its repetition may use. See `ChildNumbers`. */
export type Reservation = readonly [cause: string, path: string, number: number];

/** The cause of a step that only `retry` repeats. The name is stored. */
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
  /** The number of the sending child for each event in the mailbox that has one. */
  readonly senders?: readonly number[] | undefined;
  /** The number of the failed activation, if this load is a supervised restart. */
  readonly previous: number | undefined;
  readonly isObserved: boolean;
  readonly refusal?: Refusal | undefined;
  /** Set if the actor had failed permanently. `input` is the failed operation, if it concerns a timer or a child. */
  readonly retry?: readonly [isSkipping: boolean, input: MachineOperation | undefined];
  /** The trace of the retry. */
  readonly trace?: TraceContext | undefined;
}

/** Names a part of loading that has ended a thread before. An actor that needs this part is unreadable. */
export interface Refusal {
  readonly of: 'decoding' | 'adapting';
  readonly reason: WorkerEnd['reason'];
  /** Whether this actor ended the thread, as opposed to other actors of its machine. */
  readonly isCulprit: boolean;
}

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

/**
 * A unit of work for an executor. Tasks run in order, and a task has no side effects until the journal is
 * durable up to its `sequence`.
 */
export type Task =
  | readonly [kind: 'load', activation: number, sequence: number, load: Load]
  | readonly [
      kind: 'deliver',
      activation: number,
      sequence: number,
      operation: MachineOperation,
      origin: Origin,
      isObserved: boolean,
      /** The timers that were due before this time fire first. */
      afterTimersMs?: number | undefined,
      /** The children that these steps start get numbers above this one. */
      childFloor?: number | undefined,
    ]
  | readonly [kind: 'stop' | 'unload', activation: number, sequence: number]
  /** Grants the permit for the {@link Claim} with this ticket. */
  | readonly [kind: 'permit', activation: number, sequence: number, ticket: string]
  /**
   * Stops the actors of some partitions, out of `count`. Unlike other tasks, it overtakes the queue, whose tasks for
   * these actors are dropped. The executor responds with `released`.
   */
  | readonly [kind: 'release', activation: 0, sequence: 0, count: number, partitions: readonly number[]]
  /** The executor responds with `settled` once each actor that has running promises now has had none. */
  | readonly [kind: 'settle', activation: 0, sequence: 0]
  /**
   * Stops each actor as soon as it has no running promises, and ignores later loads. `withinMs` after this task
   * has arrived, the executor stops all actors and drops its queue. It responds with `drained`.
   */
  | readonly [kind: 'drain', activation: 0, sequence: 0, withinMs: number]
  /** Passes the versions that have run so far. The executor responds with `machines`. */
  | readonly [
      kind: 'describe',
      activation: 0,
      sequence: 0,
      histories: readonly (readonly [machine: string, history: VersionHistory])[],
    ];

/** Describes a machine that an executor has loaded. */
export type MachineSummary = readonly [machine: string, version: DeployedVersion, fingerprint: string];

/**
 * A batch of tasks. A higher `epoch` stops the activations of earlier epochs. It is the epoch of the executor's
 * lease, or else the shard's run.
 */
export type TaskFrame = readonly [epoch: number, durable: number, tasks: readonly Task[]];

/**
 * An attempt of `withRetry` that holds a permit or is waiting for one. The ticket identifies it within its
 * actor, and the pool identifies its logic within the system.
 */
export type Claim = readonly [ticket: string, pool: string, limit: number];

/** The state of an actor after a load or a step. */
export type State = readonly [
  /** Undefined if loading left the snapshot unchanged. */
  snapshot: Uint8Array | undefined,
  /**
   * The time from which the actor must be in memory: 0 while it has running children, otherwise the due time
   * of its next timer, if any.
   */
  dueMs: number | undefined,
  /** Set if the machine has reached a final state. */
  output: Uint8Array | undefined,
  /** Notifications for subscribers, if the actor has any. Undefined data refers to `snapshot` above. */
  notifications: readonly (readonly [kind: 'snapshot' | 'emitted', data: Uint8Array | undefined])[],
  /** The type of the processed event. */
  type: string,
  value: StateText,
  claims?: readonly Claim[] | undefined,
  /** Whether the snapshot lacks values that the actor has in memory. */
  hasLosses?: boolean,
];

/**
 * A message from an executor to its shard. Each `deliver` task yields one of `stepped`, `skipped` and
 * `threw`, until the activation ends or fails.
 */
export type Report =
  /** `fired`: an overdue timer has fired ahead of a delivery. This step has no mailbox entry. */
  | readonly [kind: 'loaded' | 'stepped' | 'fired', activation: number, state: State]
  /** `skipped`: the receiving child does not exist, or the sending child or timer was cancelled. */
  | readonly [kind: 'skipped' | 'stopped', activation: number]
  /** The actor has acquired something between steps that an eviction would lose. */
  | readonly [kind: 'pinned', activation: number]
  /** `threw`: the error occurred during a delivery. `failed`: it occurred at any other time. */
  | readonly [
      kind: 'threw' | 'failed',
      activation: number,
      error: Uint8Array,
      lastChild: number,
      reservations: readonly Reservation[] | undefined,
      /** The overdue timer that was firing. It has no mailbox entry. */
      timer: InputOperation | undefined,
      /** The state before the first event, if the actor has failed there. Matters only if it has no snapshot yet. */
      failedStart: Uint8Array | undefined,
    ]
  | readonly [kind: 'unreadable', activation: number, error: Uint8Array]
  | readonly [kind: 'arrived', activation: number, incarnation: string, operation: InputOperation]
  /** `unsent`: the event could not be packed, so the operation contains only the event type. */
  | readonly [kind: 'sent' | 'unsent', operation: Operation]
  /** The executor is waiting for the journal to become durable up to this sequence number. */
  | readonly [kind: 'waiting', sequence: number]
  | readonly [kind: 'warning', code: `SYNOD_${string}`, message: string]
  | readonly [kind: 'machines', machines: readonly MachineSummary[]]
  /** A snapshot has a version that is older than the history of its machine. */
  | readonly [kind: 'earlierVersion', machine: string, version: string | undefined]
  /** What the executor has counted since its last frame. */
  | readonly [kind: 'totals', totals: readonly Total[]]
  | readonly [kind: 'released', partitions: readonly number[]]
  | readonly [kind: 'settled']
  | readonly [kind: 'drained'];

export type ReportFrame = readonly [epoch: number, reports: readonly Report[]];
