import type { Random } from '../../../actors/core/world.ts';
import type { Value, Write } from '../../../machines/two-phase-commit/transaction.ts';
import { AbortedError } from '../../client/transactions/aborted-error.ts';
import type { TransactionClient } from '../../client/transactions/transaction-client.ts';
import {
  NoFollowerError,
  NoLeaderError,
  OverloadedError,
  TimeoutError,
  UnknownOutcomeError,
} from '../../errors.ts';
import { pick } from '../../tools/simulation/pick.ts';
import { ClientLoop } from '../shared/client-loop.ts';
import type { ClientRecords } from './client-records.ts';
import type { FinalOutcome } from './invariants/outcomes-are-final.ts';
import {
  drawPlan,
  type Keys,
  listIn,
  type Plan,
  planForAll,
  RecordedTransaction,
  stringIn,
} from './recorded-transaction.ts';

export interface TransactionWorkloadOptions {
  readonly client: TransactionClient;
  /** A unique name for the client. */
  readonly name: string;
  readonly random: Random;
  readonly records: ClientRecords;
  /** Called when the client is notified that a transaction does not commit later. */
  readonly onFinal: (writes: readonly Write[], outcome: FinalOutcome) => void;
  readonly pause: (ms: number) => Promise<void>;
  readonly keys: Keys;
  readonly timeoutMs: number;
  /**
   * The maximum number of single calls made concurrently with a transaction. All complete before the next
   * transaction starts.
   */
  readonly burstMax: number;
  readonly pauseMsMax: number;
  /** The maximum pause between two steps of a transaction. */
  readonly stepMsMax: number;
}

/**
 * The outcome of a transaction as seen by its client: committed (`ok`), aborted (`fail`) or unknown (`info`).
 */
export type Ending = 'ok' | 'fail' | 'info';

/**
 * Makes random calls from one client: a sequence of multi-step transactions, with concurrent single calls.
 */
export class TransactionWorkload extends ClientLoop {
  readonly #options: TransactionWorkloadOptions;
  readonly #endings = { ok: 0, fail: 0, info: 0 };
  /**
   * The last value that this client read or wrote, by key. It is used so that some compare-and-sets succeed.
   */
  readonly #known = new Map<string, string | null>();
  #calls = 0;

  constructor(options: TransactionWorkloadOptions) {
    super();
    this.#options = options;
  }

  /** The number of transactions with each outcome, including single puts, deletes and compare-and-sets. */
  get endings(): Readonly<Record<Ending, number>> {
    return this.#endings;
  }

  protected async round(): Promise<void> {
    const { random, pause, burstMax, pauseMsMax, keys } = this.#options;
    const singles = Array.from({ length: random.integer(0, burstMax) }, () => this.#makeRandomCall());
    await Promise.all([...singles, this.#transact(drawPlan(random, keys))]);
    await pause(random.next() * pauseMsMax);
  }

  /**
   * Runs a transaction on all keys. Returns the reason why it did not commit, or undefined if it committed.
   */
  async touchAll(): Promise<string | undefined> {
    return this.#transact(planForAll(this.#options.keys));
  }

  async #transact(plan: Plan): Promise<string | undefined> {
    const { client, random, records, pause, stepMsMax, timeoutMs } = this.#options;
    const transaction = client.begin();
    const recorded = new RecordedTransaction(transaction, this.#nextName(), plan, records);
    try {
      await recorded.perform(
        { timeoutMs },
        () => pause(random.next() * stepMsMax),
        (key) => this.#known.get(key) ?? null,
      );
    } catch (error) {
      if (!(error instanceof TimeoutError || error instanceof NoFollowerError)) throw error;
      transaction.abort();
      recorded.end('fail');
      return error.code;
    }
    if (plan.aborts) {
      transaction.abort();
      recorded.end('fail');
      return 'aborted by the client';
    }
    const committing = transaction.commit({ timeoutMs });
    let abortReason: string | undefined;
    committing.catch((error: unknown) => {
      if (error instanceof AbortedError) abortReason = error.reason;
    });
    const ending = await this.#recordOutcome(committing, recorded.writes);
    recorded.end(ending);
    return ending === 'ok' ? undefined : (abortReason ?? ending);
  }

  async #makeRandomCall(): Promise<void> {
    const { random, keys } = this.#options;
    const all = [...keys.lists, ...keys.registers, ...keys.singles, ...keys.singles];
    const key = pick(random, all);
    if (keys.singles.includes(key)) await this.#callSingle(key, random.next());
    else if (keys.registers.includes(key) && random.next() < 0.5) await this.writeRegister(key);
    else await this.#readOne(key);
  }

  /** Reads one key. Single reads and puts are also recorded as transactions. */
  async #readOne(key: string): Promise<void> {
    const { client, records, keys, timeoutMs } = this.#options;
    const { transactions } = records;
    const end = transactions.invoke({ process: this.#nextName(), f: 'txn', value: [['r', key, null]] });
    const value = await readOrUnread(client.get(key, { timeoutMs }));
    if (value === UNREAD) end('fail');
    else end('ok', { value: [['r', key, keys.lists.includes(key) ? listIn(value) : stringIn(value)]] });
  }

  /** Writes a register without reading it, so that no other transaction can make the write abort. */
  async writeRegister(key: string, padding = ''): Promise<Ending> {
    const { client, records, timeoutMs } = this.#options;
    const name = this.#nextName();
    const value = name + padding;
    const end = records.transactions.invoke({ process: name, f: 'txn', value: [['w', key, value]] });
    const ending = await this.#recordOutcome(client.put(key, value, { timeoutMs }), [[key, value]]);
    end(ending);
    return ending;
  }

  async #callSingle(key: string, roll: number): Promise<void> {
    const { client, records, timeoutMs } = this.#options;
    const { singles } = records;
    const limit = { timeoutMs };
    const name = this.#nextName();
    const call = { process: name, key };
    if (roll < 0.4) {
      const end = singles.invoke({ ...call, f: 'get' });
      const value = await readOrUnread(client.get(key, limit));
      if (value === UNREAD) end('fail');
      else {
        end('ok', { value: stringIn(value) });
        this.#known.set(key, stringIn(value));
      }
    } else if (roll < 0.65) {
      const end = singles.invoke({ ...call, f: 'put', value: name });
      end(await this.#recordOutcome(client.put(key, name, limit), [[key, name]]));
      this.#known.set(key, name);
    } else if (roll < 0.75) {
      const end = singles.invoke({ ...call, f: 'delete' });
      end(await this.#recordOutcome(client.delete(key, limit), [[key, null]]));
    } else {
      const expected = this.#known.get(key) ?? null;
      const end = singles.invoke({ ...call, f: 'cas', value: [expected, name] });
      const set = client.compareAndSet(key, expected ?? undefined, name, limit);
      const ending = await this.#recordOutcome(set, [[key, name]]);
      end(ending, ending === 'ok' ? { applied: true } : {});
      this.#known.set(key, name);
    }
  }

  /** Records the outcome of a commit. */
  async #recordOutcome(outcome: Promise<'committed' | boolean>, writes: readonly Write[]): Promise<Ending> {
    const reported = await outcomeOf(outcome);
    const { records, onFinal } = this.#options;
    if (reported === 'aborted' || reported === 'unknown') onFinal(writes, reported);
    records.attempts.push({ writes, outcome: reported === 'unknown' ? undefined : reported });
    const ending = reported === 'committed' ? 'ok' : reported === 'aborted' ? 'fail' : 'info';
    this.#endings[ending] += 1;
    return ending;
  }

  #nextName(): string {
    this.#calls += 1;
    return `${this.#options.name}.${this.#calls}`;
  }
}

const UNREAD = Symbol('unread');

async function readOrUnread(reading: Promise<Value | undefined>): Promise<Value | undefined | typeof UNREAD> {
  try {
    return await reading;
  } catch (error) {
    if (error instanceof TimeoutError || error instanceof NoFollowerError) return UNREAD;
    throw error;
  }
}

/**
 * Returns the outcome reported to the client, or undefined after a timeout. A transaction that no leader received counts
 * as aborted.
 */
async function outcomeOf(
  outcome: Promise<'committed' | boolean>,
): Promise<'committed' | FinalOutcome | undefined> {
  try {
    return (await outcome) ? 'committed' : 'aborted';
  } catch (error) {
    if (error instanceof AbortedError || error instanceof NoLeaderError) return 'aborted';
    if (error instanceof OverloadedError) return 'aborted';
    if (error instanceof UnknownOutcomeError) return 'unknown';
    if (error instanceof TimeoutError) return undefined;
    throw error;
  }
}
