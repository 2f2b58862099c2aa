import { SynodError } from '../../../actors/support/errors.ts';
import { inert } from '../../../actors/support/inert.ts';
import type { ActorKey } from '../messages/addresses.ts';
import type { RetryRejection } from '../messages/client-messages.ts';
import { SCHEDULE_MACHINE } from '../messages/schedules.ts';
import { describeFailure, stackOf } from './thrown.ts';

// The errors that both callers and machines receive from an actor.

export function describeActor([machine, id]: ActorKey): string {
  return `${machine === SCHEDULE_MACHINE ? 'the schedule' : machine} '${inert(id)}'`;
}

const CONFLICTS = {
  event:
    'has accepted a different event with this idempotency key: repeat that event unchanged. Use a new key only if both events should take effect',
  request:
    'has accepted the event with this idempotency key from `send`, so there is no reply: use `request` for every call with the key',
  input:
    'was started with a different input, so this input does not run. Give other work another id, or delete the actor first. ' +
    'If the existing actor should stand in for it, as when the input has a timestamp, pass `keepExisting: true`',
  batch:
    'occurs twice among the jobs, with different inputs, so no job was started. Give each job its own id, or pass `keepExisting: true` to run only the first',
} as const;

/** The call was rejected because its idempotency key, or the id of its function, belongs to a different call. It had no effect. */
export class IdempotencyConflictError extends SynodError {
  /** @param difference How the calls differ. `request`: only in that the first was not a request. */
  constructor(actor: string, difference: keyof typeof CONFLICTS) {
    super('SYNOD_IDEMPOTENCY_CONFLICT', `${actor} ${CONFLICTS[difference]}`);
  }
}

/** The actor does not exist: it was never started, or it was stopped. */
export class NoSuchActorError extends SynodError {
  constructor(actor: string, remedy = 'start it with `system.start`') {
    super('SYNOD_NO_SUCH_ACTOR', `${actor} does not exist: ${remedy}`);
  }
}

/** The actor has reached a final state, or was stopped. */
export class ActorEndedError extends SynodError {
  constructor(actor: string, wasStopped = false) {
    super(
      'SYNOD_ACTOR_ENDED',
      wasStopped
        ? `${actor} was stopped and its data was removed; \`system.start\` starts a new actor with this id`
        : `${actor} has ended; \`output()\` returns its output, and \`delete()\` removes it`,
    );
  }
}

/**
 * How far a step had come when its function was cancelled. It is `unknown` if the code may have run before a crash, a
 * restart, a pause or a move, if an attempt has timed out, if the callee continues to run, or if the result cannot be
 * stored. On PostgreSQL, a step that keeps running in its old process during a move reports its real outcome.
 */
export type StepOutcome = 'notStarted' | 'failed' | 'succeeded' | 'unknown';

/**
 * A durable function was cancelled. For a step that has failed, `cause` is its error. If the step was already
 * waiting for its next attempt, `cause` is only a description of the error of its last attempt.
 */
export class CancelledError extends SynodError {
  /** Set if the error rejects a call that a cancelled function was waiting for. */
  declare readonly outcome?: StepOutcome;
  /** The result of a call that has `succeeded`. */
  declare readonly output?: unknown;

  constructor(
    subject: string,
    step?: { readonly outcome?: StepOutcome; readonly output?: unknown; readonly error?: unknown },
  ) {
    super(
      'SYNOD_CANCELLED',
      `${subject} was cancelled`,
      step?.error === undefined ? undefined : { cause: step.error },
    );
    if (step !== undefined) Object.assign(this, { outcome: step.outcome, output: step.output });
  }
}

/** The actor's machine threw. `cause` is the thrown value. */
export class ActorFailedError extends SynodError {
  /** The stack trace of `cause`. Node.js prints this property below the message of a process warning. */
  readonly detail: string | undefined;

  constructor(actor: string, cause: unknown) {
    const remedy = '. Fix the machine, and call retry() unless `supervision` restarts the actor';
    // The cause may be the failure of a callee, which has the same remedy.
    const failure = describeFailure(cause).replace(remedy, '');
    super('SYNOD_ACTOR_FAILED', `${actor} has failed: ${failure}${remedy}`, { cause });
    this.detail = stackOf(cause);
  }
}

/** Returns the error of the first actor in a chain of callers that have failed because their callees did. */
export function firstFailureOf(thrown: unknown): unknown {
  const wrappers = new Set<unknown>();
  let cause = thrown;
  while (Object(cause).code === 'SYNOD_ACTOR_FAILED' && 'cause' in Object(cause) && !wrappers.has(cause)) {
    wrappers.add(cause);
    cause = Object(cause).cause;
  }
  return cause;
}

/** The codes of these failures. An error of a getter or a codec has no code, but the name `PackError`. */
const UNSTORED: readonly unknown[] = [
  'SYNOD_DATA_LOSS',
  'SYNOD_RECORD_TOO_LARGE',
  'SYNOD_BAD_SERVICE_CALL',
  'PackError',
];

/**
 * Returns whether an actor, or one that it waited for, has failed because of a value or a missing service, or because a
 * function would have dropped a step or an event. Its work may have succeeded.
 */
export function isFailureToStore(thrown: unknown): boolean {
  const { code, name } = Object(firstFailureOf(thrown));
  return UNSTORED.includes(code ?? name) || name === 'DroppedWorkError';
}

/** The receiver of a request has no transition for the event in its current state, so it will never reply. */
export class UnhandledRequestError extends SynodError {
  constructor(actor: string, isCancel = false) {
    super(
      'SYNOD_UNHANDLED_REQUEST',
      isCancel
        ? `${actor} has no transition for 'synod.cancel' in its current state: add one, or delete the actor`
        : `${actor} has no transition for the request in its current state: add one that calls \`reply\`, or send the request again later`,
    );
  }
}

const WHY_NO_RETRY: Readonly<Record<RetryRejection, string>> = {
  notFailed:
    'has not failed, so there is nothing to retry. If it has finished or was cancelled, delete it and start it again. Use describe() to see its status',
  restarting: 'is waiting for a supervised restart, which resumes it without a retry',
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
