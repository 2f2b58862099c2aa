/* What happens between the attempts of a step, or of `withRetry`. */
import type { AnyActorRef, EventObject, PromiseSnapshot } from 'xstate';
import { gates, idempotencyKey } from '../gated-machine.ts';
import type { AttemptEnded, AttemptError } from './attempt.ts';
import { ATTEMPT_ENDED } from './attempt-host.ts';

/** The progress of a `withRetry` actor. */
export interface RetryProgress {
  /** The number of the current attempt, starting at 1. During a back-off, the number of the next attempt. */
  readonly attempt: number;
  /** Whether the actor is waiting before the next attempt. */
  readonly isBackingOff: boolean;
  /** Describes the error of the last attempt that failed. */
  readonly lastError?: AttemptError;
  /** The wait after that attempt, if the function form of `backOffMs` has returned one. */
  readonly backOffMs?: number;
}

export type Attempts = PromiseSnapshot<unknown, unknown> & {
  readonly retry: RetryProgress;
  /** Set when a failed actor is resumed with the stored result of the last attempt, which must not run again. */
  readonly hasResult?: true;
  /** See `AttemptEnded`. Any attempt so far counts. */
  readonly isInDoubt?: true;
  /** For a step, the number of the attempt that has started, and has not been counted among the `interruptions`. */
  readonly started?: number | undefined;
  readonly interruptions?: number;
};

/** The event that ends a back-off. It is stored with the timer, whose id is its type. */
export const BACK_OFF_ENDED: EventObject = { type: 'synod.retry.due' };

export const NO_ATTEMPTS: Attempts = {
  status: 'active',
  output: undefined,
  error: undefined,
  input: undefined,
  retry: { attempt: 1, isBackingOff: false },
};

/**
 * Returns the snapshot after an event, or the same one if the event does not apply.
 * @param isLast Whether no further attempt may follow.
 */
export function attemptsAfter(
  snapshot: Attempts,
  event: EventObject,
  self: AnyActorRef,
  isLast = false,
): Attempts {
  const { retry } = snapshot;
  if (snapshot.status !== 'active') return snapshot;
  if (event.type === 'xstate.stop') return { ...snapshot, status: 'stopped', input: undefined };
  if (event.type !== (retry.isBackingOff ? BACK_OFF_ENDED.type : ATTEMPT_ENDED)) return snapshot;
  if (retry.isBackingOff) return { ...snapshot, retry: { ...retry, isBackingOff: false } };
  const { attempt, key, result, isInDoubt } = event as AttemptEnded;
  // An older mailbox may hold two results for an attempt: one before a crash, and one from its rerun.
  if (attempt !== retry.attempt || key !== idempotencyKey(self)) return snapshot;
  if (result.kind === 'done') return { ...snapshot, input: undefined, status: 'done', output: result.output };
  const failed = { ...snapshot, ...(isInDoubt && { isInDoubt }) };
  const { kind, ...failure } = result;
  if (kind === 'retry' && !isLast)
    return { ...failed, retry: { attempt: attempt + 1, isBackingOff: true, ...failure } };
  const { lastError } = result;
  const error = result.kind === 'error' ? result.error : lastError;
  return { ...failed, input: undefined, status: 'error', error, retry: { ...retry, lastError } };
}

/** Returns whether the result of the current attempt is stored, but has not been delivered. */
export function hasStoredResult(self: AnyActorRef): boolean {
  return self.getSnapshot().hasResult === true || gates.get(self.system)?.attempts.hasResult(self) === true;
}

/** Returns whether an attempt that becomes due now may have run before a crash. */
export function mayHaveRun(self: AnyActorRef, attempt: number, isRestored: boolean): boolean {
  return gates.get(self.system)?.attempts.mayHaveRun(self, attempt, isRestored) ?? isRestored;
}
