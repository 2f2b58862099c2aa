import { BadOptionError, isSynodError, SynodError } from '../../../actors/support/errors.ts';
import { describeActor, UnhandledRequestError } from '../logic/actor-errors.ts';
import { keyOf } from '../messages/addresses.ts';
import type { Rejection } from '../messages/client-messages.ts';
import type { Operation } from '../messages/operations.ts';
import { queueOfSemaphore } from '../messages/queues.ts';
import {
  ActorEndedError,
  ActorFailedError,
  CannotRetryError,
  IdempotencyConflictError,
  MailboxFullError,
  NoSuchActorError,
} from './errors.ts';

export { describeActor };

const NAMES: Partial<Record<Operation['kind'], string>> = {
  start: 'the start of',
  stop: 'the stop of',
  erase: 'the erasure of',
  retry: 'the retry of',
  cancel: 'the cancellation of',
  pause: 'the pause of',
  resume: 'the resumption of',
  read: 'a read of',
  subscribe: 'a subscription to',
};

export function describeOperation(operation: Operation): string {
  if (operation.kind === 'steer')
    return `the call of \`${operation.action}\` on the queue '${queueOfSemaphore(operation.id)}'`;
  if (operation.kind === 'probe') return `the call of \`set\` on a schedule for '${operation.machine}'`;
  const fallback = 'data' in operation ? 'an event for' : `the operation '${operation.kind}' on`;
  return `${NAMES[operation.kind] ?? fallback} ${describeActor(keyOf(operation))}`;
}

/**
 * Returns the error for an operation that the shard rejected. If the actor has failed, `cause` is the value
 * it threw.
 */
export function rejectionError(operation: Operation, rejection: Rejection, cause: unknown): Error {
  const actor = describeActor(keyOf(operation));
  switch (rejection) {
    case 'noActor':
      return new NoSuchActorError(actor);
    case 'ended':
    case 'stopped':
      return new ActorEndedError(actor, rejection === 'stopped');
    case 'unhandled':
      return new UnhandledRequestError(actor, operation.kind === 'cancel');
    case 'full':
      return new MailboxFullError(actor);
    case 'failed':
      return isSynodError(cause) ? cause : new ActorFailedError(actor, cause);
    case 'notFailed':
    case 'restarting':
    case 'noSnapshot':
    case 'noInput':
      return new CannotRetryError(actor, rejection);
    case 'tooLong':
      return new BadOptionError(
        'id',
        operation.id,
        "an id that, together with the name of its machine, fits into a journal's key,",
      );
    case 'conflict':
      return new IdempotencyConflictError(actor, operation.kind === 'start' ? 'input' : 'event');
    case 'notRequested':
      return new IdempotencyConflictError(actor, 'request');
    case 'unknownKind':
      return new SynodError(
        'SYNOD_UNSUPPORTED',
        `${describeOperation(operation)} was rejected, because its shard does not know that kind of operation. Run the same release of Synod in all processes`,
      );
    case 'keysFull':
      return new SynodError(
        'SYNOD_OVERLOADED',
        `${describeOperation(operation)} was rejected, because its thread has 1 GiB of idempotency keys and replies in memory. Lower retention.keysMs, or set dataDir`,
      );
    case 'keyExpired':
    case 'forgotten':
      return new SynodError(
        'SYNOD_RESULT_FORGOTTEN',
        `${describeOperation(operation)} was accepted, but its reply was lost and is no longer stored. Read the actor's snapshot to check the result`,
      );
  }
}
