import { SynodError } from '../../../actors/support/errors.ts';
import { describeThrown } from '../logic/thrown.ts';

export { type DataIssue, InvalidDataError } from '../executor/module/validation.ts';
export {
  ActorEndedError,
  ActorFailedError,
  CancelledError,
  CannotRetryError,
  IdempotencyConflictError,
  NoSuchActorError,
} from '../logic/actor-errors.ts';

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

/** The events that follow a reader's offset are not kept, so its stream cannot continue without a gap. */
export class EventsGoneError extends SynodError {
  constructor(actor: string, after: number) {
    super(
      'SYNOD_EVENTS_GONE',
      `${actor} does not have the events after offset ${after}: newer events have displaced them, or the offset is from ` +
        'before a deletion or a restore. Read the snapshot and call events() without `after`, or raise emitted.eventsMax',
    );
  }
}

/** A method of a snapshot needs a state that the caller's version of the machine does not have. */
export class StateUnknownError extends SynodError {
  constructor(method: string, value: unknown) {
    super(
      'SYNOD_STATE_UNKNOWN',
      `${method}() needs the state ${JSON.stringify(value)}, which the caller's version of the machine does not have. ` +
        'Use matches, or deploy the code that runs the actor to this process (docs/actors/versioning.md)',
    );
  }
}

/**
 * A warning that an event from outside the system was rejected, and that no caller or callback has learned of it. The event
 * was not stored. Synod warns once for each machine and cause.
 */
export class EventDroppedError extends SynodError {
  constructor(actor: string, cause: unknown) {
    super(
      'SYNOD_EVENT_DROPPED',
      `an event that XState has sent to ${actor} was dropped: ${describeThrown(cause)}. To learn of every such event, pass \`onDeadLetter\`, or await the reference's \`send\``,
      { cause },
    );
  }
}

/**
 * A warning of a lost event, of which neither its sender nor a callback learns. Synod warns once for each machine and reason.
 */
export class DeadLetterError extends SynodError {
  constructor(actor: string, reason: string) {
    super(
      'SYNOD_DEAD_LETTER',
      `an event for ${actor} was not processed (${reason}), and its sender got no error. Read it with \`system.deadLetters()\`, and pass \`onDeadLetter\` in this process to learn of further ones (docs/actors/failures.md#dead-letters)`,
    );
  }
}
