import {
  anything,
  countMax,
  having,
  milliseconds,
  oneOf,
  optionsOf,
  type Rules,
  required,
  whole,
} from '../../actors/support/options.ts';

/** Options for `cluster.client()`. */
export interface ClientOptions {
  /**
   * How long an operation or query waits for a response before it fails. Defaults to 10,000 ms.
   * It does not apply to calls through `openActors`, each of which accepts its own `timeoutMs`.
   */
  readonly timeoutMs?: number;
  /**
   * The maximum number of operations in flight. Further calls fail with `SYNOD_OVERLOADED`. Defaults to
   * 65,536.
   */
  readonly inFlightMax?: number;
}

/** Options for a query. */
export interface QueryOptions {
  /** Overrides the client's `timeoutMs` for this call. */
  readonly timeoutMs?: number;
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
  consistency: oneOf(['linearizable', 'stale']),
  node: whole(0),
};
export const QUERY_OPTIONS = optionsOf(QUERY_RULES);
