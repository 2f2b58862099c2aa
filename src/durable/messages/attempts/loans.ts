/*
 * A loan is a remote attempt from its beginning: the shard of a job lets another process, the borrower, run it.
 *
 * 1. The coordinator's permit names the borrower. The shard loads the job with the attempt marked as remote, and does not wait
 *    for that load, because a job of its own may be blocking the executor.
 * 2. The shard sends a `LoanOffer`. Nothing is stored yet, so an offer without a response has no effect.
 * 3. The borrower accepts with its first status, and the shard stores the attempt as remote and as started.
 * 4. The verdict on that status lets the borrower run the code. All further messages are those of any remote attempt.
 */

import type { ProcessLimits } from '../../settings.ts';
import type { Load } from '../executor-messages.ts';
import type { Encoded } from '../format.ts';
import type { QueueList } from '../queues.ts';
import type { AttemptOutput, HolderStatus } from './remote-attempts.ts';
import { ATTEMPT_OUTPUTS } from './remote-attempts.ts';

/** Each loan has a holder of its own, whose only attempt has this number. */
export const LOAN_NUMBER = 1;

/** Both sides give up a loan that has not started after this part of a lease. */
export const LOAN_START_PART = 0.5;

/** The role in the receiver's address is the name of the holder. */
export type LoanOffer = {
  readonly type: 'loanOffer';
  /** The id of the attempt. */
  readonly ticket: string;
  readonly queue: string;
  /** Whether a rate must learn when the code starts. */
  readonly hasRate: boolean;
  /** The borrower restores its own copy of the actor, which stops once the attempt has started. */
  readonly load: Encoded<Load>;
};

/** What a process says about itself to the others. It never changes. */
export interface WorkerProfile {
  readonly perProcess: ProcessLimits;
  readonly queues: QueueList;
  /** The exported jobs that have a declared queue. */
  readonly jobs: readonly (readonly [machine: string, queue: string])[];
}

/** Returns the name for the holder of a loan. No holder of `holderOf` has such a name. */
export function loanHolderOf(run: number, loan: number): string {
  return `${run}.loan${loan}`;
}

/** Why a loan has no result. */
export type LossCause = Pick<AttemptOutput, 'isStopped' | 'declined' | 'failure' | 'crash'>;

/** Returns the last status of a loan that has no result. */
export function statusOfLoss(cause: LossCause): HolderStatus {
  const output = { number: LOAN_NUMBER, sent: [], emitted: undefined, result: undefined, ...cause };
  return { running: [], outputs: ATTEMPT_OUTPUTS.encode([output]) };
}
