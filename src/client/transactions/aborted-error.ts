import { SynodError } from '../../../actors/support/errors.ts';
import type { AbortReason } from '../../../machines/two-phase-commit/client-messages.ts';

const REASONS: Readonly<Record<AbortReason, string>> = {
  condition: 'a condition did not hold',
  conflict: 'a value that it read has changed; retry the transaction',
  vote: 'a follower voted no',
  timeout: 'a follower did not vote in time; restart or connect it',
  malformed: 'the transaction exceeds a limit',
};

/** The transaction of a client's `put` or `delete` was aborted. Nothing was changed, so it is safe to retry. */
export class AbortedError extends SynodError {
  readonly reason: AbortReason | undefined;

  constructor(reason: AbortReason | undefined) {
    super('SYNOD_ABORTED', `nothing was changed: ${describeAbort(reason)}`);
    this.reason = reason;
  }
}

export function describeAbort(reason: AbortReason | undefined): string {
  return reason === undefined ? 'the reason is unknown' : REASONS[reason];
}
