/*
 * The attempt of a step is remote once its shard has moved away from the executor that runs it. That executor is its holder.
 * The holder keeps sending its status, with new outputs once a verdict of the shard has acknowledged the last.
 */

import type { WorkerEnd } from '../../../../actors/core/worker.ts';
import type { ActorKey } from '../addresses.ts';
import { type EmitBatch, PACKED_EMIT } from '../emitted-events.ts';
import { type Encoded, type Format, listOf, mapOf, PLAIN, tupleOf } from '../format.ts';
import type { ChildOperation } from '../operations/input.ts';
import { OPERATION, type Operation, operationFormat } from '../operations.ts';

/** An event that the code of an attempt has sent, or has failed to send. See `SentReport`. */
export interface SentEvent {
  readonly kind: 'sent' | 'unsent';
  readonly operation: Operation;
}

/**
 * Why the code of a loan has not run.
 *
 * - `unavailable`: the borrower is closing, or too slow.
 * - `unfit`: its code cannot continue this job.
 * - `withdrawn`: the job was paused or cancelled first.
 */
export type Decline = 'unavailable' | 'unfit' | 'withdrawn';

/** What an attempt has produced since the previous status. */
export interface AttemptOutput {
  /** Identifies the attempt within its holder. */
  readonly number: number;
  readonly sent: readonly SentEvent[];
  readonly emitted: EmitBatch | undefined;
  readonly result: ChildOperation | undefined;
  /** Set if the holder has aborted the attempt because it is closing. */
  readonly isStopped?: boolean | undefined;
  readonly declined?: Decline | undefined;
  /** The packed error of a loan that has thrown outside of its promise, or has blocked its thread. It fails the job, as on its owner. */
  readonly failure?: Uint8Array | undefined;
  /** Set if the code of a loan has ended its thread. */
  readonly crash?: WorkerEnd['reason'] | undefined;
}

export interface HolderStatus {
  readonly outputs: Encoded<readonly AttemptOutput[]>;
  /** The attempts from which more is to come. Any other attempt without a result is lost. */
  readonly running: readonly number[];
}

export interface Verdict {
  /** The holder aborts all other attempts, and discards their output. */
  readonly wanted: readonly number[];
  /** The attempts whose function is cancelled, and is waiting for their end. */
  readonly interrupted: readonly number[];
}

interface Position {
  /** Numbers the lists of outputs. */
  readonly sequence: number;
  /** Numbers the holder's messages. A verdict on a later message shows whether the outputs of an earlier one were lost. */
  readonly message: number;
}

/** The role in the sender's address is the name of the holder. */
export type AttemptStatus = HolderStatus & Position & { readonly type: 'attemptStatus' };

/** The shard has stored the outputs up to `sequence`. */
export type AttemptVerdict = Verdict & Position & { readonly type: 'attemptVerdict' };

export const ATTEMPT_OUTPUTS: Format<readonly AttemptOutput[]> = listOf(
  tupleOf<AttemptOutput>({
    number: PLAIN,
    sent: listOf(tupleOf<SentEvent>({ kind: PLAIN, operation: OPERATION })),
    emitted: mapOf<EmitBatch>({ events: listOf(PACKED_EMIT) }),
    result: operationFormat<ChildOperation>(),
    isStopped: PLAIN,
    declined: PLAIN,
    failure: PLAIN,
    crash: PLAIN,
  }),
);

/** Returns the name of a holder, which is unique within its shard. */
export function holderOf(run: number, thread: number): string {
  return `${run}.${thread}`;
}

/** Returns the id by which an actor knows a remote attempt. */
export function remoteIdOf(holder: string, number: number): string {
  return `${holder}.${number}`;
}

export function runOfHolder(holder: string): number {
  return Number.parseInt(holder, 10);
}

/** An attempt for which a closing process is waiting. `holder` names that process, unless the shard has only one. */
export type ClosingAttempt = readonly [actor: ActorKey, path: readonly string[], holder?: string];
