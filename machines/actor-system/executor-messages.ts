import type { ActorKey, InputOperation, MachineOperation, Operation } from './operations.ts';

/*
 * Messages between a shard and its executors, packed as frames. An activation is one period in which an executor has an actor in
 * memory. Its number is unique on the node, so a message about an earlier activation has no effect.
 */

export interface Load {
  readonly key: ActorKey;
  readonly incarnation: string;
  /** Undefined for an actor that has not started: its `start` operation follows. */
  readonly snapshot: Uint8Array | undefined;
  /** Child numbers up to this one are used, though the snapshot may not show them. */
  readonly lastChild: number;
  /** The activation that has failed, if this is a supervised restart. */
  readonly previous: number | undefined;
  readonly isObserved: boolean;
}

/**
 * `stored`: the operation carries its data. `live`: the activation has produced the operation and still holds the original.
 * `format4`: as `stored`, from a journal of format 4.
 */
export type Origin = 'stored' | 'live' | 'format4';

/** An executor runs tasks in order. A task has no side effects until the journal is durable up to its `sequence`. */
export type Task =
  | readonly [kind: 'load', activation: number, sequence: number, load: Load]
  | readonly [
      kind: 'deliver',
      activation: number,
      sequence: number,
      operation: MachineOperation,
      origin: Origin,
      isObserved: boolean,
    ]
  | readonly [kind: 'stop' | 'unload', activation: number, sequence: number];

/** `drainMs` asks the executor to stop all activations within this time. A higher `run` stops those of earlier runs. */
export type TaskFrame = readonly [run: number, durable: number, tasks: readonly Task[], drainMs?: number];

/** An actor after it was loaded, or after a step. */
export type State = readonly [
  /** Undefined if loading has not changed it. */
  snapshot: Uint8Array | undefined,
  /** When the actor must be in memory: 0 while it has running children, else at its next timer, if any. */
  dueMs: number | undefined,
  /** Defined if the machine has reached a final state. */
  output: Uint8Array | undefined,
  /** For subscribers, if the actor is observed. Undefined data stands for `snapshot`. */
  notifications: readonly (readonly [kind: 'snapshot' | 'emitted', data: Uint8Array | undefined])[],
  /** The type of the event, for traces. */
  type: string,
];

/** An executor sends one of `stepped`, `skipped` and `threw` for each `deliver`, until the activation has ended or failed. */
export type Report =
  | readonly [kind: 'loaded' | 'stepped', activation: number, state: State]
  /** The receiving child does not exist, or the sending child or timer was cancelled. */
  | readonly [kind: 'skipped' | 'stopped', activation: number]
  /** `failed`: outside of any delivery. */
  | readonly [kind: 'threw' | 'failed', activation: number, error: Uint8Array, lastChild: number]
  | readonly [kind: 'unreadable', activation: number, error: Uint8Array]
  | readonly [kind: 'arrived', activation: number, incarnation: string, operation: InputOperation]
  /** `unsent`: the event cannot be packed; the operation has only its type. */
  | readonly [kind: 'sent' | 'unsent', operation: Operation]
  /** The executor waits until the journal is durable up to this sequence number. */
  | readonly [kind: 'waiting', sequence: number]
  | readonly [kind: 'warning', code: `SYNOD_${string}`, message: string]
  | readonly [kind: 'drained'];

export type ReportFrame = readonly [run: number, reports: readonly Report[]];
