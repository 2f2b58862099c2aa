import { isWellFormedString } from '../../actors/encoding/plain-data.ts';
import {
  abortSignal,
  anything,
  countMax,
  flag,
  having,
  milliseconds,
  oneOf,
  optionsOf,
  type Rule,
  type Rules,
  required,
  whole,
} from '../../actors/support/options.ts';
import type { WatchOptions } from './watches/watch-events.ts';

/** Options for `cluster.client()`. */
export interface ClientOptions {
  /**
   * How long an operation or query waits for a response before it fails. Defaults to 10,000 ms.
   * It does not apply to calls through `openActors`, each of which accepts its own `timeoutMs`.
   */
  readonly timeoutMs?: number;
  /**
   * The maximum number of operations in flight. Further calls fail with `SYNOD_OVERLOADED`. Defaults to
   * 65,536. Queries do not count.
   */
  readonly inFlightMax?: number;
}

/** Options for an operation. */
export interface ExecuteOptions {
  /** Overrides the client's `timeoutMs` for this call. */
  readonly timeoutMs?: number;
  /**
   * Aborting it rejects the call with `SYNOD_GIVEN_UP`. An operation that has not been sent yet never takes effect. One
   * that has been sent is not sent again, but may still take effect. It counts towards `inFlightMax` until the cluster responds. A
   * client normally sends an operation in the current turn of the event loop. `error.cause` is the reason of the signal.
   */
  readonly signal?: AbortSignal | undefined;
  /**
   * Makes the call safe to repeat from any client: the application applies one operation for each key, and repetitions
   * get its result or its error, for the setting `idempotencyKeysMs` (24 hours by default). The key has 1 to 512 bytes in
   * UTF-8. A different operation with the same key is rejected with `SYNOD_IDEMPOTENCY_CONFLICT`. Operations are compared by
   * value, ignoring the order of properties and those that are undefined.
   *
   * A repetition does not extend the key's lifetime. A key can be kept longer, so never reuse one on purpose. If the result
   * exceeds 15 MiB, repetitions reject with `SYNOD_RESULT_TOO_LARGE`.
   */
  readonly idempotencyKey?: string | undefined;
}

/** Options for a query. */
export interface QueryOptions {
  /** Overrides the client's `timeoutMs` for this call. */
  readonly timeoutMs?: number;
  /** Aborting it rejects the call with `SYNOD_GIVEN_UP`. */
  readonly signal?: AbortSignal | undefined;
  /**
   * - `linearizable` (the default): the response reflects every operation, from any client, that completed
   *   before the query.
   * - `stale`: the response reflects the state of a single node, which may be arbitrarily far behind.
   */
  readonly consistency?: 'linearizable' | 'stale';
  /** The node that serves a stale query. */
  readonly node?: number;
}

/** The default of {@link ClientOptions.timeoutMs}. */
export const TIMEOUT_MS = 10_000;

const WAIT_RULES = { timeoutMs: milliseconds(0, Number.POSITIVE_INFINITY) };

/** Validates the options of calls that accept only a timeout. */
export const WAIT_OPTIONS = optionsOf<{ readonly timeoutMs?: number }>(WAIT_RULES);

export const ABORTABLE_WAIT_OPTIONS = optionsOf<Pick<QueryOptions, 'timeoutMs' | 'signal'>>({
  ...WAIT_RULES,
  signal: abortSignal,
});

export const WATCH_OPTIONS = optionsOf<WatchOptions>({ exact: flag, signal: abortSignal });

const IDEMPOTENCY_KEY_BYTES_MAX = 512;

/** Validates the idempotency key of an operation, or of a call to an actor. */
export const IDEMPOTENCY_KEY_RULE: Rule = {
  expected: `a string of 1 to ${IDEMPOTENCY_KEY_BYTES_MAX} bytes in UTF-8`,
  accepts: (value) =>
    isWellFormedString(value) && value !== '' && Buffer.byteLength(value) <= IDEMPOTENCY_KEY_BYTES_MAX,
};

export const EXECUTE_OPTIONS = optionsOf<ExecuteOptions>({
  ...WAIT_RULES,
  signal: abortSignal,
  idempotencyKey: IDEMPOTENCY_KEY_RULE,
});

/** Validates a client argument. */
export const CLIENT = required(having('a client from `cluster.client()`', 'execute', 'query'));

export const CLIENT_RULES: Rules<ClientOptions> = { ...WAIT_RULES, inFlightMax: countMax(1) };
/**
 * Accepts `node` so that the same options work with every protocol. Only the eventually consistent store uses
 * it.
 */
export const CLIENT_OPTIONS = optionsOf({ ...CLIENT_RULES, node: anything });

export const QUERY_RULES: Rules<QueryOptions> = {
  ...WAIT_RULES,
  signal: abortSignal,
  consistency: oneOf(['linearizable', 'stale']),
  node: whole(0),
};
export const QUERY_OPTIONS = optionsOf(QUERY_RULES);
