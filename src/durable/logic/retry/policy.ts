import { BadOptionError } from '../../../../actors/support/errors.ts';
import {
  callback,
  checkOption,
  checkOptions,
  countMax,
  milliseconds,
  optionsOf,
  type Rule,
  text,
  withDefaults,
} from '../../../../actors/support/options.ts';
import { isLimited, type Limits } from '../../messages/limiter-messages.ts';
import type { Rate } from '../../messages/queues.ts';
import { LIMIT_RULES, limitsOf, QUEUE_NAME } from './limits.ts';

type BackOffFunction = (error: unknown, attempt: number) => number | undefined;

/** Options for `withRetry`. `Input` is the input of the promise, and matters only for `key` and `priority`. */
export interface RetryOptions<Input = unknown> {
  /** The maximum number of attempts, including the first. Can be `Infinity`. Defaults to 5. */
  readonly attemptsMax?: number | undefined;
  /**
   * The back-off after the first failed attempt. It doubles after each further one. The actual wait is between
   * half of the back-off and all of it. Defaults to 1,000 ms.
   *
   * A function returns the exact wait before the next attempt, such as that of a `Retry-After` header, or `undefined`
   * for the default back-off. Only an explicit `backOffMsMax` limits its result. If it throws, the invocation fails
   * with that error. The invocation also fails if the function returns `NaN`, or any other value that is neither a
   * finite number nor `undefined`.
   */
  readonly backOffMs?: number | BackOffFunction | undefined;
  /** The limit for the back-off. Defaults to 60,000 ms, or to `backOffMs` if that is larger. */
  readonly backOffMsMax?: number | undefined;
  /**
   * Aborts an attempt that has run for this long, and fails it with `SYNOD_ATTEMPT_TIMEOUT`. Defaults to
   * `Infinity`.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * How many crashes and other unplanned interruptions the attempts may have. After one more, the actor fails with
   * `SYNOD_TOO_MANY_INTERRUPTIONS`, which no `catch`, `onError` or supervision handles. Before the actor fails, it
   * processes the stored results of its other steps.
   *
   * With 0, a close or a move counts too, so an attempt starts at most once, except after a `retry` or a restore. With
   * a bound, each attempt waits until its start is stored. Defaults to `Infinity`. Under plain XState, it has no
   * effect.
   *
   * Interruptions add up over all attempts. A crash just after the start was stored counts, although the code has not
   * run. Without a bound, the start is stored only after a second, so the counts can miss an earlier interruption. A
   * paused actor shows its interruption only after it is resumed.
   *
   * If a cancellation is already queued, the actor is cancelled instead of failing, and the step's outcome is `unknown`.
   * After `retry({ skip: true })`, a statechart stays in its state without the invocation, so send it an event.
   */
  readonly interruptionsMax?: number | undefined;
  /**
   * Returns whether to try again after an attempt has failed or timed out. It can be asynchronous. If it throws
   * or rejects, the invocation fails with that error. By default, every error is retried.
   *
   * `timeoutMs` does not limit how long this function takes. Until the function has finished, the failed
   * attempt keeps its permit, and so still counts against the concurrency limit.
   */
  readonly retryIf?: ((error: unknown, attempt: number) => boolean | PromiseLike<boolean>) | undefined;
  /**
   * Makes each attempt wait in a queue that the machines module declares in its export `queues`. It cannot be combined with
   * `concurrencyMax`, `rate`, `total` or `limitName`. Under plain XState, it limits nothing.
   *
   * The wait counts against neither `timeoutMs` nor `attemptsMax`. An attempt that is cancelled while it waits does not
   * count against the rate. If the running code lacks the queue, as on an old worker during a deploy, the actor is stranded
   * once its other running steps and promises have finished.
   */
  readonly queue?: string | undefined;
  /**
   * The maximum number of attempts of this logic, or of each `key`, that run at the same time in the whole actor
   * system. Defaults to `Infinity`.
   */
  readonly concurrencyMax?: number | undefined;
  /**
   * Starts at most `count` attempts of this logic, or of each `key`, in any period of `perMs` in the whole actor
   * system. By default, there is no such limit.
   */
  readonly rate?: Rate | undefined;
  /**
   * Returns the key to which `concurrencyMax` and `rate` apply, such as a tenant. `7` and `'7'` are the same key.
   *
   * If the function throws, the invocation fails with that error. If it returns neither a string nor a number, the
   * invocation fails with `SYNOD_BAD_OPTION`. In both cases, no attempt starts.
   *
   * On PostgreSQL, the process that owns the job calls the function. While its thread is blocked, its new jobs do not start.
   */
  readonly key?: ((args: { readonly input: Input }) => string | number) | undefined;
  /** Limits the attempts of all keys together. Among equal priorities, the keys take turns. */
  readonly total?: Pick<RetryOptions, 'concurrencyMax' | 'rate'> | undefined;
  /**
   * Orders the attempts that wait for a permit, lowest first, or returns that number. Defaults to 0. It needs
   * `queue`, `concurrencyMax`, `rate` or `total`.
   */
  readonly priority?: number | ((args: { readonly input: Input }) => number) | undefined;
  /**
   * Identifies the limits across deploys. A deploy can change the default name. For a step, that name has the form
   * `function.step`. For `withRetry`, it is the location of the logic in its machine. If several exported machines
   * contain that logic, Synod uses the machine whose export name is alphabetically first.
   *
   * In an actor system, attempts with the same name share their permits, provided that all or none of them have a
   * `total`. Synod warns with `SYNOD_LIMITS_DIFFER` if two attempts with the same name on one thread have different
   * limits for the same key, or different `total` options.
   *
   * Changed inline limits reach the waiting attempts gradually, because Synod must load each of their actors.
   */
  readonly limitName?: string | undefined;
}

type Optional = 'rate' | 'key' | 'priority' | 'limitName' | 'queue';

export type RetryPolicy = Pick<RetryOptions, Optional> & {
  readonly total?: Limits | undefined;
  readonly backOffMs: number;
  /** Calls the function form of `backOffMs`, and checks and limits its result. */
  readonly chooseBackOffMs?: BackOffFunction;
} & {
  readonly [Name in Exclude<keyof RetryOptions, Optional | 'total' | 'backOffMs'>]: NonNullable<
    RetryOptions[Name]
  >;
};

const DEFAULTS: RetryPolicy = {
  attemptsMax: 5,
  backOffMs: 1000,
  backOffMsMax: 60_000,
  timeoutMs: Number.POSITIVE_INFINITY,
  interruptionsMax: Number.POSITIVE_INFINITY,
  retryIf: () => true,
  concurrencyMax: Number.POSITIVE_INFINITY,
};

const DELAY = milliseconds(0);
const CHOSEN_DELAY: Rule = {
  expected: 'the function to return a finite number of milliseconds, or undefined',
  accepts: Number.isFinite,
};

const INLINE_OPTIONS = ['concurrencyMax', 'rate', 'total', 'limitName'] as const;

export const RETRY_RULES: Readonly<Record<keyof RetryOptions, Rule>> = {
  attemptsMax: countMax(1),
  backOffMs: {
    expected: `${DELAY.expected}, or a function`,
    accepts: (value) => typeof value === 'function' || DELAY.accepts(value),
  },
  backOffMsMax: DELAY,
  timeoutMs: milliseconds(1, Number.POSITIVE_INFINITY),
  interruptionsMax: countMax(0),
  retryIf: callback,
  ...LIMIT_RULES,
  total: optionsOf<Limits>(LIMIT_RULES),
  priority: {
    expected: 'a finite number, or a function that returns one',
    accepts: (value) => typeof value === 'function' || Number.isFinite(value),
  },
  key: callback,
  limitName: text,
  queue: QUEUE_NAME,
};

const RETRY_OPTIONS = optionsOf<RetryOptions>(RETRY_RULES, {
  defaults: DEFAULTS,
  orders: [
    {
      less: 'backOffMs',
      than: 'backOffMsMax',
      mayBeEqual: true,
      isOfGiven: true,
      when: ({ backOffMs }) => typeof backOffMs === 'number',
    },
  ],
});

/**
 * Returns the options with defaults applied.
 * @throws BadOptionError if an option is invalid.
 */
export function retryPolicy(options: RetryOptions<never> | undefined): RetryPolicy {
  checkOptions(RETRY_OPTIONS, options);
  const inline = options?.queue && INLINE_OPTIONS.find((name) => options[name] !== undefined);
  if (inline)
    throw new BadOptionError(
      inline,
      options[inline],
      'no value, because `queue` is set and the export `queues` has its limits',
    );
  const policy = {
    ...withDefaults(DEFAULTS, options as Partial<RetryPolicy> | undefined),
    ...backOffOf(options),
  };
  const total = policy.total && limitsOf(policy.total);
  const complete = { ...policy, ...limitsOf(policy), total: total && isLimited(total) ? total : undefined };
  if (complete.priority !== undefined && !isLimited(complete))
    throw new BadOptionError(
      'priority',
      complete.priority,
      '',
      'priority: has no effect without a limit, because no attempt waits. Add queue, concurrencyMax, rate or total',
    );
  return complete;
}

function backOffOf({ backOffMs = 0, backOffMsMax }: RetryOptions<never> = {}): Partial<RetryPolicy> {
  if (typeof backOffMs === 'number')
    return { backOffMsMax: backOffMsMax ?? Math.max(DEFAULTS.backOffMsMax, backOffMs) };
  return {
    backOffMs: DEFAULTS.backOffMs,
    chooseBackOffMs(error, attempt) {
      const chosenMs = backOffMs(error, attempt);
      if (chosenMs === undefined) return undefined;
      // The rejection of an async function would be unhandled.
      Promise.resolve(chosenMs).catch(() => {});
      checkOption(CHOSEN_DELAY, chosenMs, 'backOffMs');
      // The date in a `Retry-After` header may have passed.
      return Math.min(Math.max(0, chosenMs), backOffMsMax ?? Number.MAX_SAFE_INTEGER);
    },
  };
}
