import { isBinary } from '../../../actors/encoding/plain-data.ts';
import { checkOptions } from '../../../actors/support/options.ts';
import { isSameValue } from '../../../machines/shared/same-value.ts';
import type { TransactionId } from '../../../machines/shared/transaction-id.ts';
import type { AbortReason } from '../../../machines/two-phase-commit/client-messages.ts';
import { type Value, valueChecksum } from '../../../machines/two-phase-commit/transaction.ts';
import { encodeTransaction } from '../../../machines/two-phase-commit/transaction-bytes.ts';
import { UnknownTransactionError } from '../../errors.ts';
import { WAIT_OPTIONS } from '../client-options.ts';
import { keyProblemOf, valueProblemOf } from '../limits.ts';
import { AbortedError } from './aborted-error.ts';
import type { Committed } from './commit-session.ts';

/** Options for a read or a commit. */
export interface TransactionOptions {
  /** Overrides the client's `timeoutMs` for this call. */
  readonly timeoutMs?: number;
}

/** The value of a key and the transaction that wrote it. `[0, null]` means that the key has no value. */
export type VersionedValue = readonly [version: TransactionId, value: Value | null];

/** The reason why a transaction was aborted. */
export type { AbortReason };

/** What the client provides to a transaction. */
export interface TransactionDependencies {
  read(key: string, options: TransactionOptions): Promise<VersionedValue>;
  commit(transaction: Uint8Array, options: TransactionOptions): Promise<Committed>;
  /** @throws ClosedError if the client or its cluster is closed. */
  assertOpen(what: string): void;
  /** Called when the transaction is submitted for commit or aborted. */
  ended(): void;
}

/** The name of the store in error messages. */
const STORE = '2pc';

/**
 * A group of reads and writes that commits atomically. Create one with `client.begin()`.
 *
 * Writes are buffered in the client until the commit, and the transaction's own reads see them. After
 * `commit` or `abort`, every method fails with `SYNOD_UNKNOWN_TRANSACTION`.
 *
 * @example
 * ```ts
 * await using cluster = await createCluster({ protocol: '2pc', nodes: 3 });
 * const transaction = (await cluster.client()).begin();
 * const visits = Number((await transaction.get('visits')) ?? 0);
 * transaction.put('visits', String(visits + 1));
 * await transaction.commit(); // Rejects if another client has changed `visits` since the read.
 * ```
 */
export class Transaction {
  readonly #dependencies: TransactionDependencies;
  readonly #reads = new Map<string, VersionedValue>();
  readonly #conditions = new Map<string, Value | null>();
  readonly #writes = new Map<string, Value | null>();
  /** Set when a `compareAndSet` fails against a value that this transaction itself has written. */
  #contradictsItself = false;
  #isOpen = true;

  /** Use `client.begin()`. */
  constructor(dependencies: TransactionDependencies) {
    this.#dependencies = dependencies;
  }

  /** True until the transaction is committed or aborted. */
  get isOpen(): boolean {
    return this.#isOpen;
  }

  /**
   * Returns the value of a key, or undefined if it has none. This is the value that the transaction has
   * written, or else the committed value as of the transaction's first read of that key.
   *
   * Reads of different keys may see different points in time. In that case the commit aborts, so the reads of
   * a committed transaction are always consistent.
   *
   * @throws TimeoutError or NoFollowerError if no follower responds in time. The transaction stays open.
   */
  async get(key: string, options: TransactionOptions = {}): Promise<Value | undefined> {
    this.#assertOpen('a read');
    checkKey(key);
    const written = this.#writes.get(key);
    if (written !== undefined) return copyOf(written) ?? undefined;
    const [, value] = this.#reads.get(key) ?? (await this.#read(key, options));
    return copyOf(value) ?? undefined;
  }

  /** Sets a key unconditionally. */
  put(key: string, value: Value): void {
    this.#assertOpen('a put');
    checkKey(key);
    checkValue(value);
    this.#writes.set(key, copyOf(value));
  }

  /** Deletes a key if it exists. */
  delete(key: string): void {
    this.#assertOpen('a delete');
    checkKey(key);
    this.#writes.set(key, null);
  }

  /**
   * Sets a key, provided that its value is `expected` at commit time. Otherwise {@link commit} rejects.
   * Pass undefined to require that the key has no value.
   */
  compareAndSet(key: string, expected: Value | undefined, value: Value): void {
    this.#assertOpen('a compare-and-set');
    checkKey(key);
    if (expected !== undefined) checkValue(expected);
    checkValue(value);
    const written = this.#writes.get(key);
    if (written === undefined) this.#conditions.set(key, copyOf(expected ?? null));
    else if (!isSameValue(written, expected ?? null)) this.#contradictsItself = true;
    this.#writes.set(key, copyOf(value));
  }

  /**
   * Commits all changes atomically, provided that the values read are still current and all conditions hold.
   * Resolves only if the transaction has committed.
   *
   * The client resends the commit as needed, and the cluster executes it at most once. To retry after an
   * abort, begin a new transaction.
   *
   * @throws AbortedError if the transaction was aborted, and so has changed nothing. Its `reason` says why.
   * @throws UnknownOutcomeError if the transaction has either been committed or never will be. Read the keys
   * before retrying.
   * @throws TimeoutError if no response arrives in time. The transaction may have been committed, or may
   * still be.
   * @throws NoLeaderError or OverloadedError if the transaction was not sent. It is safe to retry in a new
   * transaction.
   * @throws BadTransactionError if the transaction is too large. It stays open.
   */
  async commit(options: TransactionOptions = {}): Promise<'committed'> {
    this.#assertOpen('a commit');
    checkOptions(WAIT_OPTIONS, options);
    const transaction = encodeTransaction({
      reads: [...this.#reads].map(([key, [version]]) => [key, version]),
      conditions: [...this.#conditions],
      writes: [...this.#writes],
      checksums: [...this.#reads].flatMap(([key, [, value]]) =>
        value === null ? [] : [[key, valueChecksum(value)] as const],
      ),
    });
    this.#end();
    const committed = await this.#decide(transaction, options);
    if (committed.outcome === 'aborted') throw new AbortedError(committed.reason);
    return committed.outcome;
  }

  /** Discards all changes. This contacts no node, so it also works after the client is closed. */
  abort(): void {
    if (!this.#isOpen) throw new UnknownTransactionError('an abort');
    this.#end();
  }

  async #read(key: string, options: TransactionOptions): Promise<VersionedValue> {
    const found = await this.#dependencies.read(key, options);
    this.#assertOpen('a read');
    // If a key is read twice concurrently, both reads return the first response.
    const known = this.#reads.get(key);
    if (known !== undefined) return known;
    this.#reads.set(key, found);
    return found;
  }

  async #decide(transaction: Uint8Array, options: TransactionOptions): Promise<Committed> {
    if (this.#contradictsItself) return { outcome: 'aborted', reason: 'condition' };
    const isEmpty = this.#reads.size === 0 && this.#writes.size === 0;
    return isEmpty ? { outcome: 'committed' } : this.#dependencies.commit(transaction, options);
  }

  #end(): void {
    this.#isOpen = false;
    this.#dependencies.ended();
  }

  #assertOpen(what: string): void {
    if (!this.#isOpen) throw new UnknownTransactionError(what);
    this.#dependencies.assertOpen(what);
  }
}

/**
 * Validates a key.
 * @throws BadOperationError or KeyTooLargeError
 */
export function checkKey(key: unknown): void {
  const problem = keyProblemOf(STORE, key);
  if (problem !== undefined) throw problem;
}

/**
 * Validates a value.
 * @throws BadOperationError or ValueTooLargeError
 */
export function checkValue(value: unknown): void {
  const problem = valueProblemOf(STORE, value);
  if (problem !== undefined) throw problem;
}

/** Copies a binary value, so that later changes by the caller do not affect the transaction. */
function copyOf<V extends Value | null>(value: V): V | Uint8Array {
  return isBinary(value) ? new Uint8Array(value) : value;
}
