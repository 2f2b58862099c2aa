import { SynodError } from '../../../actors/support/errors.ts';
import type { AbortReason } from '../../../machines/two-phase-commit/client-messages.ts';

const REASONS: Readonly<Record<AbortReason, string>> = {
  condition: 'a condition did not hold',
  conflict: 'a value that it read has changed; retry the transaction',
  vote: 'a follower voted no',
  timeout: 'a follower did not vote in time; restart or connect it',
  malformed: 'the transaction exceeds a limit',
};

/** A transaction was aborted. Nothing was changed, so it is safe to retry. */
export class AbortedError extends SynodError {
  /** After `'conflict'` or `'timeout'`, the same work may commit in a new transaction. */
  readonly reason: AbortReason;

  constructor(reason: AbortReason) {
    super('SYNOD_ABORTED', `nothing was changed: ${describeAbort(reason)}`);
    this.reason = reason;
  }
}

export function describeAbort(reason: AbortReason): string {
  return REASONS[reason];
}
