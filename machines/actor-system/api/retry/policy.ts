import { derivedRandom } from '../../../../actors/hosts/simulated/seed.ts';
import {
  callback,
  checkOptions,
  countMax,
  milliseconds,
  optionsOf,
  withDefaults,
} from '../../../../actors/support/options.ts';

/** Options for `withRetry`. */
export interface RetryOptions {
  /** The maximum number of attempts, including the first. Can be `Infinity`. Defaults to 5. */
  readonly attemptsMax?: number | undefined;
  /**
   * The back-off after the first failed attempt. It doubles after each further one. The actual wait is between
   * half of the back-off and all of it. Defaults to 1,000.
   */
  readonly backOffMs?: number | undefined;
  /** The limit for the back-off. Defaults to 60,000, or to `backOffMs` if that is larger. */
  readonly backOffMsMax?: number | undefined;
  /**
   * Aborts an attempt that has run for this long, and fails it with `SYNOD_ATTEMPT_TIMEOUT`. Defaults to
   * `Infinity`.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Returns whether to try again after an attempt has failed or timed out. It can be asynchronous. If it throws
   * or rejects, the invocation fails with that error. By default, every error is retried.
   */
  readonly retryIf?: ((error: unknown, attempt: number) => boolean | PromiseLike<boolean>) | undefined;
  /**
   * The maximum number of attempts of this logic that run at the same time in the whole actor system.
   * Defaults to `Infinity`.
   */
  readonly concurrencyMax?: number | undefined;
}

export type RetryPolicy = { readonly [Name in keyof RetryOptions]-?: NonNullable<RetryOptions[Name]> };

const DEFAULTS: RetryPolicy = {
  attemptsMax: 5,
  backOffMs: 1000,
  backOffMsMax: 60_000,
  timeoutMs: Number.POSITIVE_INFINITY,
  retryIf: () => true,
  concurrencyMax: Number.POSITIVE_INFINITY,
};

const RETRY_OPTIONS = optionsOf<RetryPolicy>(
  {
    attemptsMax: countMax(1),
    backOffMs: milliseconds(0),
    backOffMsMax: milliseconds(0),
    timeoutMs: milliseconds(1, Number.POSITIVE_INFINITY),
    retryIf: callback,
    concurrencyMax: countMax(1),
  },
  {
    defaults: DEFAULTS,
    orders: [{ less: 'backOffMs', than: 'backOffMsMax', mayBeEqual: true, isOfGiven: true }],
  },
);

/**
 * Returns the options with defaults applied.
 * @throws BadOptionError if an option is invalid.
 */
export function retryPolicy(options: RetryOptions | undefined): RetryPolicy {
  checkOptions(RETRY_OPTIONS, options);
  const backOffMsMax = Math.max(DEFAULTS.backOffMsMax, options?.backOffMs ?? 0);
  return withDefaults({ ...DEFAULTS, backOffMsMax }, options as Partial<RetryPolicy> | undefined);
}

/**
 * Returns the wait after a failed attempt. The jitter is derived from the idempotency key, so that it differs
 * between invocations, and a seeded simulation stays deterministic.
 */
export function backOffAfter({ backOffMs, backOffMsMax }: RetryPolicy, key: string, attempt: number): number {
  // The doubling overflows after 1,024 attempts, and 0 times Infinity is NaN.
  const fullMs = backOffMs === 0 ? 0 : Math.min(backOffMs * 2 ** (attempt - 1), backOffMsMax);
  return (fullMs * (1 + derivedRandom(attempt, key).next())) / 2;
}
