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
import { scheduleTimer } from '../../../../actors/xstate/actors.ts';
import type { StepOutcome } from '../actor-errors.ts';
import { gates, idempotencyKey } from '../gated-machine.ts';
import { Attempt, type AttemptEnded, type AttemptError, type AttemptOptions } from './attempt.ts';
import { ATTEMPT_ENDED, type AttemptHost, type PromiseCreator } from './attempt-host.ts';
import { PlainHost } from './plain-host.ts';
import { backOffAfter, type RetryOptions, type RetryPolicy, retryPolicy } from './policy.ts';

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

type Snapshot = RetrySnapshot<unknown, unknown> & {
  readonly retry: RetryProgress;
  /** Set when a failed actor is resumed with the stored result of the last attempt, which must not run again. */
  readonly hasResult?: true;
  /** See `AttemptEnded`. Any attempt so far counts. */
  readonly isInDoubt?: true;
};

/** The type and the timer id of the event that ends a back-off. It is stored with the timer. */
const BACK_OFF_ENDED = 'synod.retry.due';
const FIRST: RetryProgress = { attempt: 1, isBackingOff: false };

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
  const retried = {
    create: logic.config as PromiseCreator,
    policy: retryPolicy(options),
    plainHost: new PlainHost(),
  };
  return retryingLogic(retried.create, (_, use) => use(retried)) as RetryActorLogic<Output, Input, Emitted>;
}

/** The code and the limits of one actor's attempts. */
export interface Retried {
  /** The name of a step. */
  readonly name?: string;
  readonly create: PromiseCreator;
  readonly policy: RetryPolicy;
  readonly plainHost: PlainHost;
  readonly toStored?: AttemptOptions['toStored'];
}

/**
 * Creates the logic of `withRetry`, and of the steps of durable functions.
 * @param config Identifies inline logic after a deploy, with or without the wrapper.
 * @param resolve Calls `use` with the code of an actor, as soon as that is known, unless the actor stops first.
 * @param isInterrupted Returns whether {@link Interruptible.interrupt} was called for an actor. Only steps have it.
 */
export function retryingLogic(
  config: PromiseCreator,
  resolve: (scope: AnyActorScope, use: (retried: Retried) => void) => void,
  isInterrupted?: (self: AnyActorRef) => boolean,
): AnyActorLogic {
  const attempts = new WeakMap<AnyActorRef, Attempt>();
  const restored = new WeakSet<Snapshot>();
  const hostOf = ({ system }: AnyActorScope, { plainHost }: Retried): AttemptHost =>
    gates.get(system)?.attempts ?? plainHost;

  const beginAttempt = (snapshot: Snapshot, scope: AnyActorScope): void =>
    resolve(scope, (retried) => {
      const { input, retry } = snapshot;
      const { name = scope.self.id, create, policy, toStored } = retried;
      const [host, isRestored] = [hostOf(scope, retried), restored.has(snapshot)];
      const attempt = new Attempt({
        name,
        create,
        policy,
        toStored,
        host,
        scope,
        input,
        number: retry.attempt,
        isRepeat: host.isRepeat?.(scope.self, retry.attempt, isRestored) ?? isRestored,
        reportsDoubt: isInterrupted !== undefined,
      });
      attempts.set(scope.self, attempt);
      attempt.begin();
    });

  const endAttempt = ({ self }: AnyActorScope): void => {
    attempts.get(self)?.dispose();
    attempts.delete(self);
  };

  const beginBackOff = ({ attempt, backOffMs }: RetryProgress, scope: AnyActorScope): void =>
    resolve(scope, ({ policy }) => {
      const delayMs = backOffMs ?? backOffAfter(policy, idempotencyKey(scope.self), attempt - 1);
      scheduleTimer(scope.self, scope.self, { type: BACK_OFF_ENDED }, delayMs, BACK_OFF_ENDED);
    });

  const afterAttempt = (snapshot: Snapshot, event: AttemptEnded, scope: AnyActorScope): Snapshot => {
    const { retry } = snapshot;
    // An earlier release may have stored two results for an attempt: one before a crash, and one from its rerun.
    if (event.attempt !== retry.attempt || event.key !== idempotencyKey(scope.self)) return snapshot;
    endAttempt(scope);
    const { result, isInDoubt } = event;
    const doubt = isInDoubt && { isInDoubt };
    const ended = { ...snapshot, ...doubt, input: undefined };
    if (result.kind === 'done') return { ...ended, status: 'done', output: result.output } as Snapshot;
    const { lastError } = result;
    const error = result.kind === 'error' ? result.error : lastError;
    if (result.kind === 'error' || isInterrupted?.(scope.self))
      return { ...ended, status: 'error', error, retry: { ...retry, lastError } } as Snapshot;
    const { kind: _, ...failure } = result;
    const next = { attempt: retry.attempt + 1, isBackingOff: true, ...failure };
    beginBackOff(next, scope);
    return { ...snapshot, ...doubt, retry: next };
  };

  const retrying = {
    config,
    getInitialSnapshot: (_scope: AnyActorScope, input: unknown): Snapshot => ({
      status: 'active',
      output: undefined,
      error: undefined,
      input,
      retry: FIRST,
    }),
    getPersistedSnapshot: (snapshot: Snapshot): Snapshot => snapshot,
    // The snapshot has no progress if it was saved before the promise was wrapped.
    restoreSnapshot(saved: RetrySnapshot<unknown, unknown>): Snapshot {
      const snapshot = { retry: FIRST, ...saved };
      restored.add(snapshot);
      return snapshot;
    },

    start(snapshot: Snapshot, scope: AnyActorScope): void {
      const { self, system } = scope;
      if (snapshot.status !== 'active' || snapshot.hasResult || gates.get(system)?.attempts.hasResult?.(self))
        return;
      const schedule = (): void => beginBackOff(snapshot.retry, scope);
      if (!snapshot.retry.isBackingOff) beginAttempt(snapshot, scope);
      else
        resolve(scope, (retried) =>
          hostOf(scope, retried).resumeBackOff(self, schedule, { type: BACK_OFF_ENDED }),
        );
    },

    transition(snapshot: Snapshot, event: EventObject, scope: AnyActorScope): Snapshot {
      if (snapshot.status !== 'active') return snapshot;
      if (event.type === 'xstate.stop') {
        endAttempt(scope);
        return { ...snapshot, status: 'stopped', input: undefined } as Snapshot;
      }
      if (!snapshot.retry.isBackingOff)
        return event.type === ATTEMPT_ENDED ? afterAttempt(snapshot, event as AttemptEnded, scope) : snapshot;
      if (event.type !== BACK_OFF_ENDED) return snapshot;
      const next = { ...snapshot, retry: { ...snapshot.retry, isBackingOff: false } };
      // The promise may read the snapshot, so it starts after XState has stored it.
      scope.defer(() => beginAttempt(next, scope));
      return next;
    },

    interrupt(self: AnyActorRef, reason: unknown): StepOutcome | undefined {
      const attempt = attempts.get(self);
      const { retry, isInDoubt, hasResult }: Snapshot = self.getSnapshot();
      attempt?.interrupt(reason);
      if (attempt?.hasStarted || hasResult || gates.get(self.system)?.attempts.hasResult?.(self))
        return undefined;
      const mayHaveRun =
        attempt?.isInDoubt ?? gates.get(self.system)?.attempts.isRepeat?.(self, retry.attempt, true) ?? true;
      if (isInDoubt || (!retry.isBackingOff && mayHaveRun)) return 'unknown';
      return retry.attempt > 1 ? 'failed' : 'notStarted';
    },

    /** Returns whether the actor is only waiting, and can therefore be evicted. */
    isIdle: (self: AnyActorRef): boolean => attempts.get(self)?.hasStarted !== true,
  };
  return retrying as unknown as AnyActorLogic;
}

/** The method by which a function cancels a step. */
export interface Interruptible {
  /** Aborts the running attempt. If no result is going to follow, returns the outcome, and the caller must stop the actor. */
  interrupt(self: AnyActorRef, reason: unknown): StepOutcome | undefined;
}

/**
 * Returns the number of the current attempt, starting at 1, or 1 if the promise is not wrapped in `withRetry`.
 * Call it before the first `await`: the code of an attempt that has timed out would see the next number.
 *
 * @param self The `self` argument of the promise.
 *
 * @example
 * const ping = withRetry(
 *   fromPromise(async ({ self, signal }) => {
 *     const url = attemptOf(self) > 3 ? 'https://backup.example.com' : 'https://primary.example.com';
 *     return (await fetch(url, { signal })).status;
 *   }),
 * );
 */
export function attemptOf(self: AnyActorRef): number {
  return (self.getSnapshot() as RetrySnapshot<unknown, unknown>).retry?.attempt ?? 1;
}
