import { checkOption, checkOptions, countMax, optionsOf } from '../../../actors/support/options.ts';
import { CONVERT } from '../../client/call-group.ts';
import { Client } from '../../client/client.ts';
import type { ExecuteOptions, QueryOptions } from '../../client/client-options.ts';
import { CLIENT, QUERY_RULES } from '../../client/client-options.ts';
import type { Watch, WatchOptions } from '../../client/watches/watch-events.ts';
import { ClosedError } from '../../errors.ts';
import { type KvOperation, type KvPage, type KvValue, kv, kvOperation, kvQuery } from './application.ts';

/** Options that limit how long a call waits for its response. */
export interface WaitOptions {
  /** Overrides the client's `timeoutMs` for this call. */
  readonly timeoutMs?: number;
}

/**
 * A replicated key-value store. Create one with {@link openKeyValueStore}.
 *
 * Writes are applied exactly once and in call order, and resolve once they are durable on a majority of the
 * nodes. Writes fail like {@link Client.execute}, and reads like {@link Client.query}. In particular, a write
 * that timed out may still be applied.
 */
export interface KeyValueStore {
  /**
   * Returns the value of a key, or undefined if it has none. Linearizable unless `options.consistency` is
   * `'stale'`.
   */
  get(key: string, options?: QueryOptions): Promise<KvValue | undefined>;
  /** Sets a key unconditionally. */
  put(key: string, value: KvValue, options?: ExecuteOptions): Promise<void>;
  /** Deletes a key, and returns whether it existed. */
  delete(key: string, options?: ExecuteOptions): Promise<boolean>;
  /**
   * Sets a key if its current value is `expected`, and returns whether it did. Pass undefined to require that
   * the key has no value.
   */
  compareAndSet(
    key: string,
    expected: KvValue | undefined,
    value: KvValue,
    options?: ExecuteOptions,
  ): Promise<boolean>;
  /**
   * Iterates over the entries whose keys start with `prefix`, ordered by the UTF-8 bytes of the keys. Entries
   * are read in pages of up to 1,000, so a scan that spans several pages may see concurrent writes.
   */
  scan(prefix?: string, options?: ScanOptions): AsyncIterableIterator<[string, KvValue]>;
  /**
   * Yields the entries whose keys start with `prefix`, and then every change to them, in order. With `options.exact`, it
   * watches one key. See {@link Client.watch}.
   */
  watch(prefix?: string, options?: WatchOptions): Watch<KvValue>;
}

/** Options for {@link KeyValueStore.scan}. */
export interface ScanOptions extends QueryOptions {
  /** The maximum number of entries. Unlimited by default. */
  readonly limit?: number;
}

const SCAN_OPTIONS = optionsOf<ScanOptions>({ ...QUERY_RULES, limit: countMax(0) });

const KV_FOR_GET = { ...kv, [CONVERT]: valueFrom };
const KV_FOR_PUT = { ...kv, [CONVERT]: noop };

/**
 * Opens the key-value store of a cluster that runs the {@link kv} application.
 *
 * @example
 * ```ts
 * await using cluster = await createCluster({ protocol: 'raft', nodes: 3, application: kv });
 * const store = openKeyValueStore(await cluster.client());
 * await store.put('user/anna', 'admin');
 * for await (const [key, value] of store.scan('user/')) console.log(key, value);
 * ```
 */
export function openKeyValueStore(client: Client): KeyValueStore {
  checkOption(CLIENT, client, 'client');
  // A substitute for a client, such as a test double, does not support `CONVERT`.
  const converts: boolean = client instanceof Client;
  return {
    get: converts
      ? (key, options) => client.query(KV_FOR_GET, kvQuery.get(key), options) as Promise<KvValue | undefined>
      : (key, options) => client.query(kv, kvQuery.get(key), options).then(valueFrom),
    put: converts
      ? (key, value, options) =>
          client.execute<KvOperation, void>(KV_FOR_PUT, kvOperation.put(key, value), options)
      : (key, value, options) => client.execute(kv, kvOperation.put(key, value), options).then(noop),
    delete: (key, options) => client.execute(kv, kvOperation.delete(key), options),
    compareAndSet: (key, expected, value, options) =>
      client.execute(kv, kvOperation.compareAndSet(key, expected ?? null, value), options),
    watch: (prefix = '', options) => client.watch(kv, prefix, options),
    async *scan(prefix = '', scanOptions = {}) {
      checkOptions(SCAN_OPTIONS, scanOptions);
      const { limit = Number.POSITIVE_INFINITY, ...options } = scanOptions;
      let left = limit;
      for (let from: string | null = prefix; from !== null && left > 0;) {
        const query = kvQuery.scan(prefix, from, ...(left < 1000 ? [left] : []));
        const page: KvPage = pageFrom(await client.query(kv, query, options));
        for (const [key, value] of page.entries) {
          if (client.isClosed) throw new ClosedError('a scan');
          yield [key, value];
        }
        left -= page.entries.length;
        from = page.next;
      }
    },
  };
}

// Only the query determines the type of its response: a `Uint8Array` has an `entries` property, just like a
// page.
function valueFrom(answerToGet: KvValue | KvPage | null): KvValue | undefined {
  return (answerToGet as KvValue | null) ?? undefined;
}

function pageFrom(answerToScan: KvValue | KvPage | null): KvPage {
  return answerToScan as KvPage;
}

function noop(): void {}
