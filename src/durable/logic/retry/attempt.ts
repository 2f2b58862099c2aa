import type { AnyActorScope, EventObject } from 'xstate';
import type { Cancel } from '../../../../actors/core/world.ts';
import { checkOption, type Rule } from '../../../../actors/support/options.ts';
import { announceAction } from '../../../../actors/xstate/actors.ts';
import type { Outcome } from '../../messages/child-events.ts';
import { isLimited } from '../../messages/limiter-messages.ts';
import { AttemptTimeoutError } from '../errors.ts';
import { idempotencyKey } from '../gated-machine.ts';
import type { Refusal } from '../scope.ts';
import { describeThrown, isCausedBy, shortStackOf } from '../thrown.ts';
import {
  ATTEMPT_ENDED,
  ATTEMPT_STARTED,
  type AttemptHost,
  type AttemptTrace,
  type LimitedAttempt,
  type PromiseCreator,
} from './attempt-host.ts';
import type { RetryPolicy } from './policy.ts';

/**
 * Describes the error of a failed attempt. The error itself may be large or impossible to store, which must
 * not fail an actor that is going to try again.
 */
export interface AttemptError {
  readonly message: string;
  readonly name?: string;
  readonly code?: string | number;
  /**
   * The innermost frames of the stack trace, without those of Node.js and Synod. It has at most six frames.
   */
  readonly stack?: string;
}

export type AttemptResult =
  | { readonly kind: 'done'; readonly output: unknown }
  | { readonly kind: 'retry'; readonly lastError: AttemptError; readonly backOffMs?: number }
  | { readonly kind: 'error'; readonly lastError: AttemptError; readonly error: unknown };

/**
 * Reports the result of an attempt. A stored event is addressed by child id, which a later invocation may
 * reuse, so the event also names the invocation by its key.
 */
export interface AttemptEnded extends EventObject {
  readonly type: typeof ATTEMPT_ENDED;
  readonly key: string;
  readonly attempt: number;
  readonly result: AttemptResult;
  /** Set if a step's attempt has failed, but may have taken effect: it has returned or timed out, or has run before a crash. */
  readonly isInDoubt?: true;
  /** See {@link isFatal}. */
  readonly isFatal?: true;
}

/**
 * Returns whether an event is a rejection that fails the actor, unseen by `catch` and `onError`. Such a rejection
 * stands for a result that cannot be stored, whose code has succeeded.
 */
export function isFatal(event: EventObject | undefined): boolean {
  return isRejection(event) && 'isFatal' in event!;
}

/** Returns whether an event reports an attempt that will not be followed by another. */
export function isLastResult(event: EventObject): boolean {
  return event.type === ATTEMPT_ENDED && (event as AttemptEnded).result.kind !== 'retry';
}

/** Returns the error of an event for which {@link isRejection} is true. */
export function errorOfRejection(event: EventObject): unknown {
  return Reflect.get(event.type === ATTEMPT_ENDED ? (event as AttemptEnded).result : event, 'error');
}

/** Returns an event that ends the same promise or attempt as `event`, with an error. */
export function asRejection(event: EventObject, error: unknown): EventObject {
  if (event.type === ATTEMPT_ENDED) {
    const { result } = event as AttemptEnded;
    const lastError = result.kind === 'done' ? describeError(error) : result.lastError;
    return { ...event, result: { kind: 'error', lastError, error } } as AttemptEnded;
  }
  const { actorId } = event as Outcome;
  return { type: `xstate.error.actor.${actorId}`, actorId, error } as Outcome;
}

/** Converts the last result to the event with which a promise without `withRetry` would have ended. */
export function outcomeOfAttempt(event: EventObject, actorId: string): Outcome {
  const { result } = event as AttemptEnded;
  const ending = result.kind === 'done' ? { output: result.output } : { error: Reflect.get(result, 'error') };
  const mark = isFatal(event) && { isFatal: true };
  return { type: `xstate.${result.kind}.actor.${actorId}`, actorId, ...ending, ...mark };
}

/** What all attempts of a step or of an invocation share. */
export interface AttemptCode {
  /** The name of the step, or the id of the invocation. */
  readonly name: string;
  readonly create: PromiseCreator;
  readonly policy: RetryPolicy;
  readonly host: AttemptHost;
  /** See `Claim.isJob`. */
  readonly isJob?: boolean;
  /** Set for a step. Converts its result to the stored form. */
  readonly toStored?: Readonly<Record<'output' | 'error', (value: unknown) => unknown>>;
}

export interface AttemptOptions extends AttemptCode {
  readonly scope: Pick<AnyActorScope, 'self' | 'system' | 'emit'>;
  readonly input: unknown;
  readonly number: number;
  readonly mayHaveRun: boolean;
  /** Called just before the code runs. */
  readonly onStart?: () => void;
}

/** Waits for a permit, runs the promise once, and posts at most one result. */
export class Attempt {
  readonly #options: AttemptOptions;
  /** Undefined while the attempt is waiting for a permit. */
  #controller: AbortController | undefined;
  #release: Cancel | undefined;
  /** Set while the host is storing the start. */
  #cancelStart: Cancel | undefined;
  #cancelTimeout: Cancel | undefined;
  #trace: AttemptTrace | undefined;
  /** Receives the result instead of the actor. */
  #redirect: ((event: AttemptEnded) => void) | undefined;
  #hasEnded = false;
  #isDisposed = false;
  #isLast = false;
  #isInDoubt: boolean;

  constructor(options: AttemptOptions) {
    this.#options = options;
    this.#isInDoubt = options.mayHaveRun;
  }

  get hasStarted(): boolean {
    return this.#controller !== undefined || this.#cancelStart !== undefined;
  }

  begin(): void {
    if (isLimited(this.#options.policy)) {
      this.#acquire();
      return;
    }
    try {
      if (this.#options.policy.limitName) this.#options.host.noteUnlimited(this.#request());
    } catch {
      // Without a limit, an invalid key has no effect.
    }
    const { host, scope, number } = this.#options;
    this.#release = host.hold(scope.self, number, () => this.#run());
    if (this.#release === undefined) this.#run();
  }

  /** Passes the result to `post`, so that the attempt can outlive its actor. */
  redirect(post: (event: AttemptEnded) => void): void {
    this.#redirect = post;
  }

  /** Aborts the promise, but still posts its result. */
  interrupt(reason: unknown): void {
    this.#isLast = true;
    this.#withdrawStart();
    if (!this.#hasEnded) this.#controller?.abort(reason);
  }

  /** Ends a running attempt with a {@link isFatal | fatal} rejection. Returns false if it had already ended. */
  failActor(error: Error): boolean {
    if (!this.#end()) return false;
    this.#controller?.abort(error);
    // The macrostep that has started the attempt may still be running.
    void Promise.resolve().then(() => this.#postFatal(error));
    return true;
  }

  /** Aborts the promise if it is still running, and releases the permit. */
  dispose(): void {
    this.#isDisposed = true;
    this.#withdrawStart();
    if (this.#end()) this.#controller?.abort();
    this.#trace?.end();
    this.#release?.();
  }

  #acquire(): void {
    const { host, scope } = this.#options;
    try {
      this.#release = host.acquire(scope.self, this.#request());
    } catch (error) {
      // Another attempt would have the same input. The actor stays in memory until the result has been posted.
      this.#controller = new AbortController();
      void Promise.resolve().then(() =>
        this.#post({ kind: 'error', lastError: describeError(error), error }, error),
      );
    }
  }

  /** Throws like {@link limitKeyOf}. */
  #request(): LimitedAttempt {
    const { name: step, policy, input, number: attempt, mayHaveRun, isJob } = this.#options;
    const { concurrencyMax, rate, total, limitName, queue } = policy;
    const { host, scope } = this.#options;
    // The functions of a later deploy might reject the input, although their results would not count.
    const hasPlace = queue !== undefined && host.hasPlace(scope.self, attempt, queue);
    const key = hasPlace ? undefined : limitKeyOf(policy, input);
    const priority = hasPlace ? undefined : priorityOf(policy, input);
    const start = (): void => this.#run();
    return {
      step,
      attempt,
      queue,
      limitName,
      key,
      priority,
      concurrencyMax,
      rate,
      total,
      mayHaveRun,
      isJob,
      start,
    };
  }

  #run(): void {
    const { host, scope, number, policy } = this.#options;
    if (Number.isFinite(policy.interruptionsMax) || host.hasUnstoredValues)
      this.#cancelStart = host.storeStart(scope.self, number, () => this.#start());
    else host.noteStart(scope.self, number);
    if (this.#cancelStart === undefined) this.#start();
  }

  #withdrawStart(): void {
    this.#cancelStart?.();
    this.#cancelStart = undefined;
  }

  #start(): void {
    const { host, scope, number, onStart } = this.#options;
    this.#cancelStart = undefined;
    onStart?.();
    this.#trace = host.traceAttempt(scope.self, number);
    if (this.#trace === undefined) this.#call();
    else this.#trace.run(() => this.#call());
  }

  #call(): void {
    const { name, create, policy, host, scope, input, number } = this.#options;
    const { self, system } = scope;
    // The events of an attempt that has timed out would otherwise mix with those of the next one.
    const emit = (event: EventObject): void => {
      if (!this.#hasEnded) scope.emit(event);
    };
    const controller = new AbortController();
    this.#controller = controller;
    announceAction(scope, { type: ATTEMPT_STARTED, params: { attempt: number } });
    // A test system that observes the start may have failed the actor.
    if (this.#hasEnded) return;
    if (policy.timeoutMs !== Number.POSITIVE_INFINITY)
      this.#cancelTimeout = host.after(self, policy.timeoutMs, () => {
        if (!this.#end()) return;
        const error = new AttemptTimeoutError(self.id, number, policy.timeoutMs);
        this.#isInDoubt = true;
        controller.abort(error);
        this.#fail(error);
      });
    const args = { input, self, system, emit, signal: controller.signal, inTrace: this.#trace?.run };
    const refusals: Refusal[] = [];
    const settle = (report: () => void): void => {
      if (!this.#end()) return;
      const unnoticed = refusals.find(({ isNoticed }) => !isNoticed);
      if (unnoticed === undefined) report();
      else this.#fail(unnoticed.error);
    };
    const failActor = (error: Error): boolean => this.failActor(error);
    new Promise((resolve) =>
      resolve(
        host.call(create, args, {
          step: name,
          attempt: number,
          child: self,
          owner: this,
          refusals,
          failActor,
        }),
      ),
    ).then(
      (output) => {
        // The code has taken effect, even if the attempt still fails.
        this.#isInDoubt = true;
        settle(() => this.#succeed(output));
      },
      (error) => settle(() => this.#fail(error)),
    );
  }

  /** Returns false if the attempt had already ended. */
  #end(): boolean {
    if (this.#hasEnded) return false;
    this.#hasEnded = true;
    this.#cancelTimeout?.();
    return true;
  }

  #succeed(result: unknown): void {
    const { toStored } = this.#options;
    let output: unknown;
    try {
      output = toStored === undefined ? result : toStored.output(result);
    } catch (error) {
      this.#postFatal(error);
      return;
    }
    this.#post({ kind: 'done', output });
  }

  #postFatal(thrown: unknown): void {
    const error = this.#options.host.redact(thrown);
    this.#isInDoubt = true;
    this.#trace?.fail(error);
    this.#post({ kind: 'error', lastError: describeError(error), error }, error, { isFatal: true });
  }

  /** Calls `retryIf` and `backOffMs` before the error is stored, because a stored error may lose its class. */
  #fail(error: unknown): void {
    const { policy, number, host } = this.#options;
    const redacted = host.redact(error);
    this.#trace?.fail(redacted);
    const lastError = describeError(redacted);
    const giveUp = (thrown: unknown): void =>
      this.#post({ kind: 'error', lastError, error: thrown }, redacted);
    const decide = (willRetry: boolean): void =>
      willRetry ? this.#post(this.#retryAfter(error, lastError), redacted) : giveUp(redacted);
    let decision: boolean | PromiseLike<boolean>;
    try {
      // Another attempt would only repeat the effects of this one.
      const isFutile = isCausedBy(error, 'SYNOD_BAD_SERVICE_CALL');
      decision = !this.#isLast && !isFutile && number < policy.attemptsMax && policy.retryIf(error, number);
    } catch (thrown) {
      giveUp(thrown);
      return;
    }
    if (typeof decision === 'boolean') decide(decision);
    else Promise.resolve(decision).then(decide, giveUp);
  }

  #retryAfter(error: unknown, lastError: AttemptError): AttemptResult {
    try {
      const backOffMs = this.#options.policy.chooseBackOffMs?.(error, this.#options.number);
      return { kind: 'retry', lastError, ...(backOffMs !== undefined && { backOffMs }) };
    } catch (thrown) {
      return { kind: 'error', lastError, error: thrown };
    }
  }

  #post(result: AttemptResult, error?: unknown, mark?: Pick<AttemptEnded, 'isFatal'>): void {
    this.#trace?.end();
    // The invocation may have been stopped by an abort listener, or while `retryIf` was deciding.
    if (this.#isDisposed) return;
    const { name, host, scope, number, toStored } = this.#options;
    if (result.kind !== 'done' && !(this.#isLast && isAbort(result.lastError)))
      host.noteFailure(error, { step: name, attempt: number, willRetry: result.kind === 'retry' });
    const key = idempotencyKey(scope.self);
    const stored =
      result.kind === 'error' && toStored ? { ...result, error: toStored.error(result.error) } : result;
    const doubt = toStored && this.#isInDoubt && result.kind !== 'done' && { isInDoubt: true };
    const event = {
      type: ATTEMPT_ENDED,
      key,
      attempt: number,
      result: stored,
      ...doubt,
      ...mark,
    } as AttemptEnded;
    if (this.#redirect === undefined) host.post(scope.self, event);
    else this.#redirect(event);
  }
}

/** A step that obeys a cancellation has not failed. */
function isAbort({ name, code }: AttemptError): boolean {
  return code === 'SYNOD_CANCELLED' || name === 'AbortError';
}

export function describeError(error: unknown): AttemptError {
  const message = describeThrown(error);
  const stack = shortStackOf(error);
  try {
    const { name, code } = Object(error) as { readonly name?: unknown; readonly code?: unknown };
    return {
      message,
      ...(typeof name === 'string' && { name: describeThrown(name) }),
      ...(typeof code === 'string' ? { code: describeThrown(code) } : typeof code === 'number' && { code }),
      ...(stack !== undefined && { stack }),
    };
  } catch {
    return { message };
  }
}

/** Returns whether an event reports that a promise, or the last attempt of `withRetry`, has rejected. */
export function isRejection(event: EventObject | undefined): boolean {
  if (event === undefined) return false;
  if (isLastResult(event)) return (event as AttemptEnded).result.kind === 'error';
  return event.type.startsWith('xstate.error.actor.');
}

const KEY: Rule = {
  expected: 'the function to return a string or a finite number',
  isRequired: true,
  accepts: (value) => typeof value === 'string' || Number.isFinite(value),
};

/**
 * Returns the key to which the limits of an invocation apply, or undefined if they apply to the whole logic.
 * @throws BadOptionError if the `key` function returns an invalid value. Also throws what that function throws.
 */
export function limitKeyOf({ key }: RetryPolicy, input: unknown): string | undefined {
  if (key === undefined) return undefined;
  const value = key({ input });
  checkOption(KEY, value, 'key');
  return String(value);
}

const PRIORITY: Rule = {
  expected: 'the function to return a finite number',
  isRequired: true,
  accepts: Number.isFinite,
};

/** Throws like {@link limitKeyOf}. */
export function priorityOf({ priority }: RetryPolicy, input: unknown): number | undefined {
  if (typeof priority !== 'function') return priority;
  const value = priority({ input });
  checkOption(PRIORITY, value, 'priority');
  return value;
}
