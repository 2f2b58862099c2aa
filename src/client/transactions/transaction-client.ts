import { checkOptions } from '../../../actors/support/options.ts';
import { PARTICIPANT, type Read, type Values } from '../../../machines/two-phase-commit/client-messages.ts';
import type { Value } from '../../../machines/two-phase-commit/transaction.ts';
import { transactionBytes } from '../../../machines/two-phase-commit/transaction-bytes.ts';
import { NoFollowerError, TimeoutError, TransactionOpenError } from '../../errors.ts';
import { BaseClient, type BaseClientDependencies } from '../base-client.ts';
import { type ClientOptions, WAIT_OPTIONS } from '../client-options.ts';
import type { Gateway } from '../gateway.ts';
import { Requests } from '../requests.ts';
import { AbortedError } from './aborted-error.ts';
import { Commits, type Coordinators } from './commits.ts';
import {
  checkKey,
  checkValue,
  Transaction,
  type TransactionOptions,
  type VersionedValue,
} from './transaction.ts';

/** What the cluster provides to a client. */
export interface TransactionClientDependencies extends BaseClientDependencies, Coordinators {
  /** Returns the followers that are up. */
  followers(): readonly string[];
}

/**
 * A client of a transactional store. Create one with `cluster.client()`.
 *
 * Use {@link begin} to group reads and writes. The client's own `put`, `delete` and `compareAndSet` each run
 * as a separate transaction, and can be called concurrently.
 *
 * @example
 * ```ts
 * await using cluster = await createCluster({ protocol: '2pc', nodes: 3 });
 * await using client = await cluster.client();
 * console.log(await client.put('colour', 'blue')); // committed
 * console.log(await client.compareAndSet('colour', 'red', 'green')); // false
 * ```
 */
export class TransactionClient extends BaseClient {
  readonly #gateway: Gateway;
  readonly #commits: Commits;
  readonly #reads: Requests<Values>;
  readonly #followers: () => readonly string[];
  #open: Transaction | undefined;

  /** Use `cluster.client()`. */
  constructor(name: string, gateway: Gateway, options: ClientOptions & TransactionClientDependencies) {
    super(name, gateway, options);
    this.#gateway = gateway;
    this.#commits = new Commits(name, gateway, options, this.inFlightMax);
    this.#reads = new Requests(gateway, name);
    this.#followers = options.followers;
    gateway.join(name, this.#commits, this.#reads);
    this.#commits.open();
  }

  /** The number of commits that have not received a response. */
  get inFlight(): number {
    return this.#commits.inFlight;
  }

  /** The open transaction, if any. */
  get open(): Transaction | undefined {
    return this.#open;
  }

  /**
   * Begins a transaction. A client can have only one open transaction at a time.
   *
   * @throws TransactionOpenError if a transaction is already open.
   * @throws ClosedError if the client is closed.
   */
  begin(): Transaction {
    this.assertOpen('a transaction');
    if (this.#open !== undefined) throw new TransactionOpenError();
    const transaction = this.#makeTransaction(() => {
      this.#open = undefined;
    });
    this.#open = transaction;
    return transaction;
  }

  /**
   * Returns the committed value of a key, or undefined if it has none. Waits for undecided transactions on
   * that key.
   *
   * @throws TimeoutError or NoFollowerError if no follower responds in time. The read is safe to retry.
   */
  async get(key: string, options: TransactionOptions = {}): Promise<Value | undefined> {
    this.assertOpen('a get');
    checkKey(key);
    const [, value] = await this.#read(key, options);
    return value ?? undefined;
  }

  /**
   * Sets a key in a transaction of its own. Fails in the same ways as {@link Transaction.commit}.
   * @throws AbortedError if the transaction aborts, as it does while a follower is down.
   */
  put(key: string, value: Value, options?: TransactionOptions): Promise<'committed'> {
    // Avoid `async` and `Transaction` here: their promises and maps would dominate the client's cost per put.
    try {
      this.assertOpen('a transaction');
      checkKey(key);
      checkValue(value);
      checkOptions(WAIT_OPTIONS, options);
      const transaction = transactionBytes({ reads: [], conditions: [], writes: [[key, value]] });
      return this.#commits.commit(transaction, options?.timeoutMs ?? this.timeoutMs).then((result) => {
        if (result.outcome === 'aborted') throw new AbortedError(result.reason);
        return result.outcome;
      });
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /** Deletes a key, if it exists, in a transaction of its own. Fails in the same ways as {@link put}. */
  async delete(key: string, options?: TransactionOptions): Promise<'committed'> {
    const transaction = this.#separateTransaction();
    transaction.delete(key);
    return transaction.commit(options);
  }

  /**
   * Sets a key in a transaction of its own, provided that its value is `expected`. Pass undefined to require
   * that the key has no value. Fails in the same ways as {@link put}.
   *
   * @returns true if the key was set, and false if it had another value.
   * @throws AbortedError if the transaction aborts for any other reason, as it does while a follower is down.
   */
  async compareAndSet(
    key: string,
    expected: Value | undefined,
    value: Value,
    options?: TransactionOptions,
  ): Promise<boolean> {
    const transaction = this.#separateTransaction();
    transaction.compareAndSet(key, expected, value);
    try {
      await transaction.commit(options);
      return true;
    } catch (error) {
      if (error instanceof AbortedError && error.reason === 'condition') return false;
      throw error;
    }
  }

  protected endCalls(): void {
    this.#commits.close();
    this.#reads.close();
  }

  /** Returns a transaction that does not count as the client's open one. */
  #separateTransaction(): Transaction {
    this.assertOpen('a transaction');
    return this.#makeTransaction(() => {});
  }

  #makeTransaction(ended: () => void): Transaction {
    return new Transaction({
      read: (key, options) => this.#read(key, options),
      commit: (transaction, { timeoutMs = this.timeoutMs }) => this.#commits.commit(transaction, timeoutMs),
      assertOpen: (what) => this.assertOpen(what),
      ended,
    });
  }

  /** Reads the committed value of a key from a follower. */
  async #read(key: string, options: TransactionOptions): Promise<VersionedValue> {
    checkOptions(WAIT_OPTIONS, options);
    const { timeoutMs = this.timeoutMs } = options;
    const found = await this.#reads.ask(
      (last) => this.#nextFollower(last),
      (id): Read => ({ type: 'read', id, keys: [key] }),
      'values',
      timeoutMs,
      PARTICIPANT,
    );
    this.assertOpen('a read');
    if (found !== undefined) return found.values[0]!;
    if (this.#followers().length > 0) throw new TimeoutError('a read', timeoutMs);
    throw this.#gateway.outages.explain(new NoFollowerError('a read'), timeoutMs, this.#gateway.nodes);
  }

  /**
   * Picks a random follower, avoiding the one tried last. A follower does not respond while it has an
   * undecided transaction on the key, so any follower that responds has the committed value.
   */
  #nextFollower(last: string | undefined): string | undefined {
    const up = this.#followers();
    const others = up.filter((node) => node !== last);
    const candidates = others.length > 0 ? others : up;
    return candidates[candidates.length > 1 ? this.#gateway.random.integer(0, candidates.length - 1) : 0];
  }
}
