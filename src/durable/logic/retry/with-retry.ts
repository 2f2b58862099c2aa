import type {
  ActorLogic,
  AnyActorLogic,
  AnyActorRef,
  AnyActorScope,
  EventObject,
  PromiseActorLogic,
  PromiseSnapshot,
} from 'xstate';
import { checkOption, type Rule } from '../../../../actors/support/options.ts';
import { gates } from '../gated-machine.ts';
import { Attempt } from './attempt.ts';
import type { AttemptHost, PromiseCreator } from './attempt-host.ts';
import { beginBackOff } from './back-off.ts';
import { PlainHost } from './plain-host.ts';
import { type RetryOptions, type RetryPolicy, retryPolicy } from './policy.ts';
import {
  type Attempts,
  attemptsAfter,
  BACK_OFF_ENDED,
  hasStoredResult,
  mayHaveRun,
  NO_ATTEMPTS,
  type RetryProgress,
} from './progress.ts';

export type { RetryProgress };

/**
 * The snapshot of a `withRetry` actor. It extends the snapshot of a promise, so a deploy can add or remove the
 * wrapper while an invocation is running. `retry` is optional so that each logic is assignable to the other.
 */
export type RetrySnapshot<Output, Input> = PromiseSnapshot<Output, Input> & {
  readonly retry?: RetryProgress;
};

/** The logic that `withRetry` returns. It can be used wherever the promise logic can. */
export type RetryActorLogic<Output, Input = unknown, Emitted extends EventObject = EventObject> = ActorLogic<
  RetrySnapshot<Output, Input>,
  { type: string; [name: string]: unknown },
  Input,
  AnyActorScope['system'],
  Emitted
>;

const PROMISE_LOGIC: Rule = {
  expected: 'the result of fromPromise',
  isRequired: true,
  accepts(value) {
    const { config, start } = Object(value) as { readonly config?: unknown; readonly start?: unknown };
    // XState does not label its logic. Of the kinds that wrap a function, only promises have an abort signal.
    return typeof config === 'function' && String(start).includes('AbortController');
  },
};

/**
 * Wraps promise logic so that it is retried with exponential back-off. All attempts have the same
 * `idempotencyKey(self)`. When no attempts are left, or `retryIf` returns false, the invocation fails with the
 * error of the last attempt.
 *
 * In a durable system, the attempt number and the back-off survive restarts, and the actor can be evicted while
 * it waits. An attempt that a crash interrupts runs again with the same number.
 *
 * @throws BadOptionError if `logic` was not created by `fromPromise`, or if an option is invalid.
 *
 * @example
 * const charge = withRetry(
 *   fromPromise<string, number>(({ input, self, signal }) => payments.charge(input, idempotencyKey(self), signal)),
 *   { attemptsMax: 10, timeoutMs: 5000, concurrencyMax: 50 },
 * );
 * export const payment = setup({ actors: { charge } }).createMachine({ invoke: { src: 'charge', input: 900 } });
 */
export function withRetry<Output, Input, Emitted extends EventObject = EventObject>(
  logic: PromiseActorLogic<Output, Input, Emitted>,
  options?: RetryOptions<NoInfer<Input>>,
): RetryActorLogic<Output, Input, Emitted> {
  checkOption(PROMISE_LOGIC, logic, 'logic');
  return retryingLogic(logic.config as PromiseCreator, retryPolicy(options)) as RetryActorLogic<
    Output,
    Input,
    Emitted
  >;
}

function retryingLogic(create: PromiseCreator, policy: RetryPolicy): AnyActorLogic {
  const attempts = new WeakMap<AnyActorRef, Attempt>();
  const restored = new WeakSet<Attempts>();
  const plainHost = new PlainHost();
  const hostOf = ({ system }: AnyActorScope): AttemptHost => gates.get(system)?.attempts ?? plainHost;

  const beginAttempt = (snapshot: Attempts, scope: AnyActorScope): void => {
    const { self } = scope;
    const { input } = snapshot;
    const number = snapshot.retry.attempt;
    const isInDoubt = mayHaveRun(self, number, restored.has(snapshot));
    const { interruptionsMax } = policy;
    hostOf(scope).countInterruptions(self, { step: self.id, attempt: number, interruptionsMax });
    const attempt = new Attempt({
      name: self.id,
      create,
      policy,
      host: hostOf(scope),
      scope,
      input,
      number,
      mayHaveRun: isInDoubt,
    });
    attempts.set(self, attempt);
    attempt.begin();
  };

  const retrying = {
    /** Identifies inline logic after a deploy, with or without the wrapper. */
    config: create,
    /** Lets a load find a missing queue before any child starts. */
    queue: policy.queue,
    getInitialSnapshot: (_scope: AnyActorScope, input: unknown): Attempts => ({ ...NO_ATTEMPTS, input }),
    getPersistedSnapshot: (snapshot: Attempts): Attempts => snapshot,
    // The snapshot has no progress if it was saved before the promise was wrapped.
    restoreSnapshot(saved: RetrySnapshot<unknown, unknown>): Attempts {
      const snapshot = { retry: NO_ATTEMPTS.retry, ...saved };
      restored.add(snapshot);
      return snapshot;
    },

    start(snapshot: Attempts, scope: AnyActorScope): void {
      const { self } = scope;
      const { status, retry } = snapshot;
      if (status !== 'active' || hasStoredResult(self)) return;
      if (retry.isBackingOff)
        hostOf(scope).resumeBackOff(self, () => beginBackOff(self, retry, policy), BACK_OFF_ENDED);
      else beginAttempt(snapshot, scope);
    },

    transition(snapshot: Attempts, event: EventObject, scope: AnyActorScope): Attempts {
      const { self } = scope;
      const next = attemptsAfter(snapshot, event, self);
      if (next === snapshot) return next;
      attempts.get(self)?.dispose();
      attempts.delete(self);
      if (next.status !== 'active') return next;
      if (next.retry.isBackingOff) beginBackOff(self, next.retry, policy);
      // The promise may read the snapshot, so it starts after XState has stored it.
      else scope.defer(() => beginAttempt(next, scope));
      return next;
    },

    /** Returns whether the actor is only waiting, and can therefore be evicted. */
    isIdle: (self: AnyActorRef): boolean => attempts.get(self)?.hasStarted !== true,
  };
  return retrying as unknown as AnyActorLogic;
}
