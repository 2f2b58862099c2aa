import { SynodError } from '../../../actors/support/errors.ts';

export {
  ActorEndedError,
  ActorFailedError,
  CannotRetryError,
  NoSuchActorError,
} from '../../../machines/actor-system/api/actor-errors.ts';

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
