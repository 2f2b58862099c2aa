import type { ApplicationState } from '../../machines/replication/application/application.ts';

/**
 * The `state` of a query of `defineApplication`. `Values` maps each key, or each pattern of keys, to the type of its
 * value. The types are not checked at run time.
 *
 * @example
 * ```ts
 * interface Values {
 *   total: number;
 *   [key: `account/${string}`]: { balance: number };
 * }
 * ```
 */
export interface ReadableTypedState<Values = Record<string, unknown>> {
  /** Returns the value of a key, or undefined if it has none. */
  get<Key extends keyof Values & string>(key: Key): Values[Key] | undefined;
  /**
   * Iterates in key order over the entries whose keys start with `prefix`. If `from` is given, starts at that
   * key (inclusive).
   */
  scan<Prefix extends string>(
    prefix: Prefix,
    from?: string,
  ): IterableIterator<EntryOf<Values, KeysWith<keyof Values & string, Prefix>>>;
}

/** The `state` of an operation of `defineApplication`. See {@link ReadableTypedState} for `Values`. */
export interface TypedState<Values = Record<string, unknown>>
  extends ReadableTypedState<Values>,
    Pick<ApplicationState, 'position' | 'restoreFloor' | 'elapsedMs'> {
  /**
   * Sets the value of a key, or deletes the key if the value is undefined. Throws if the value is not plain data
   * or exceeds 16 MiB. The write is discarded if the operation throws.
   */
  put<Key extends keyof Values & string>(key: Key, value: Values[Key] | undefined): void;
  /** Deletes a key. Has no effect if the key has no value. */
  delete(key: keyof Values & string): void;
}

type EntryOf<Values, Key> = Key extends keyof Values ? readonly [key: Key, value: Values[Key]] : never;

/** The keys and patterns of keys that may start with `Prefix`. */
type KeysWith<Key, Prefix> = Key extends unknown
  ? true extends MayStartWith<Key, Prefix>
    ? Key
    : never
  : never;

/** Compares character by character, up to the first placeholder of either side, which may match anything. */
type MayStartWith<Key, Prefix> = Prefix extends `${infer Wanted}${infer PrefixRest}`
  ? Key extends `${infer Found}${infer KeyRest}`
    ? Record<never, never> extends Record<Wanted, true> | Record<Found, true>
      ? true
      : Wanted extends Found
        ? MayStartWith<KeyRest, PrefixRest>
        : false
    : Key extends ''
      ? Record<never, never> extends Record<Wanted, true>
        ? true
        : false
      : true
  : true;
