import { SynodError } from '../../actors/support/errors.ts';
import type { RetryRejection } from '../../machines/actor-system/messages.ts';

export {
  ActorEndedError,
  ActorFailedError,
  NoSuchActorError,
} from '../../machines/actor-system/actor-errors.ts';

/**
 * The event was rejected because the actor already has `mailboxMax` unprocessed events. It is safe to send it
 * again.
 */
export class MailboxFullError extends SynodError {
  constructor(actor: string) {
    super(
      'SYNOD_MAILBOX_FULL',
      `${actor} already has mailboxMax unprocessed events: send fewer at a time, or raise mailboxMax`,
    );
  }
}

const WHY_NO_RETRY: Readonly<Record<RetryRejection, string>> = {
  notFailed: 'has not failed, so there is nothing to retry. Use describe() to see what it is waiting for',
  noSnapshot:
    'failed while it initialized, so it has no state from which to continue. Retry it without skip, or stop it',
  noInput:
    'failed under a release that did not store what a safe retry needs, such as its input or the idempotency keys of its children. Read its state with describe(), stop it, and start it again',
};

/** `retry` was rejected, and the actor is unchanged. */
export class CannotRetryError extends SynodError {
  constructor(actor: string, reason: RetryRejection) {
    super('SYNOD_CANNOT_RETRY', `${actor} ${WHY_NO_RETRY[reason]}`);
  }
}

/** A method of a snapshot needs a state that the caller's version of the machine does not have. */
export class StateUnknownError extends SynodError {
  constructor(method: string, value: unknown) {
    super(
      'SYNOD_STATE_UNKNOWN',
      `${method}() needs the state ${JSON.stringify(value)}, which the caller's version of the machine does not have. ` +
        'Use matches, or deploy the code that runs the actor to this process (docs/versioning.md)',
    );
  }
}
