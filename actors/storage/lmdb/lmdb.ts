import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { RangeOptions, RootDatabase, RootDatabaseOptions, Transaction } from 'lmdb';
import { withinGate } from '../../platform/exit-gate.ts';

/**
 * Options shared by the writer and the readers of an environment: binary keys and values, and one flush per
 * commit.
 */
export const ENVIRONMENT: RootDatabaseOptions = {
  encoding: 'binary',
  keyEncoding: 'binary',
  // Otherwise the binding treats a folder name that contains a dot as a file name.
  noSubdir: false,
  overlappingSync: false,
  // Zero the unused parts of pages. Otherwise leftover process memory would be written to disk.
  noMemInit: false,
};

let binding: typeof import('lmdb') | undefined;

/**
 * Loads LMDB's CommonJS build, which a starting thread loads in half the time of the ES modules. Importing
 * Synod does not load it, because the importing thread may have no gate.
 */
export function loadLmdb(): typeof import('lmdb') {
  binding ??= withinGate(() => {
    const require = createRequire(import.meta.url);
    const file = require.resolve('lmdb');
    // That build makes a URL of its path without escaping it, and then misses the native code.
    return require(/[#%?]/.test(file) ? join(file, '../../node-index.js') : file) as typeof import('lmdb');
  });
  return binding;
}

/**
 * A handle to an LMDB environment, and the only access to the binding. Every call runs {@link withinGate}:
 * even a read may create, renew or abort a transaction or a cursor. The binding's own timer, which resets the
 * read transaction, and its finalizers use only calls that are safe during termination.
 */
export class Database {
  readonly #db: RootDatabase<Buffer, Uint8Array>;

  /** @throws raw LMDB errors, as do all methods. */
  constructor(folder: string, options: Pick<RootDatabaseOptions, 'mapSize' | 'readOnly'>) {
    this.#db = withinGate(() => loadLmdb().open<Buffer, Uint8Array>(folder, { ...ENVIRONMENT, ...options }));
  }

  get(key: Uint8Array, options?: { readonly transaction?: Transaction }): Buffer | undefined {
    return withinGate(() => this.#db.get(key, options));
  }

  /** Like {@link get}, but the result is valid only until the next read. */
  getBorrowed(key: Uint8Array): Buffer | undefined {
    return withinGate(() => this.#db.getBinaryFast(key));
  }

  keys(options: RangeOptions): Uint8Array[] {
    return withinGate(() => [...this.#db.getKeys(options)]);
  }

  range(options: RangeOptions): Iterable<{ readonly key: Uint8Array; readonly value: Buffer }> {
    const entries = withinGate(() => this.#db.getRange(options)[Symbol.iterator]());
    return {
      [Symbol.iterator]: () => ({
        next: () => withinGate(() => entries.next()),
        return: () => withinGate(() => entries.return?.()) ?? { done: true, value: undefined },
      }),
    };
  }

  stats(): unknown {
    return withinGate(() => this.#db.getStats());
  }

  /** Makes later reads see the latest commit, instead of the state first seen in this turn of the event loop. */
  refresh(): void {
    withinGate(() => this.#db.resetReadTxn());
  }

  /** Begins a read transaction, which lasts until it is passed to {@link endRead}. */
  beginRead(): Transaction {
    return withinGate(() => this.#db.useReadTransaction());
  }

  endRead(transaction: Transaction): void {
    withinGate(() => transaction.done());
  }

  /** Calls `write` with the id of a new transaction, and blocks until the transaction is on disk. */
  transact(write: (id: number) => void): void {
    withinGate(() => this.#db.transactionSync(() => write(this.#db.getWriteTxnId())));
  }

  /** Puts a record, or deletes it if `record` is undefined. Must be called during {@link transact}. */
  write(key: Uint8Array, record: Uint8Array | undefined): void {
    if (record === undefined) this.#db.removeSync(key);
    else this.#db.putSync(key, record as Buffer);
  }

  /** The binding closes the environment before it returns, because no write is asynchronous. */
  close(): Promise<void> {
    return withinGate(() => this.#db.close());
  }
}
