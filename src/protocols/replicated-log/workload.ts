import type { Random } from '../../../actors/core/world.ts';
import { chatOperation, chatroom } from '../../applications/chatroom/application.ts';
import { type KeyValueStore, openKeyValueStore } from '../../applications/key-value-store/client.ts';
import type { Client } from '../../client/client.ts';
import { NoQuorumError, OverloadedError, SessionExpiredError, TimeoutError } from '../../errors.ts';
import type { Process } from '../../tools/checks/history.ts';
import type { Ending, HistoryRecorder, Value } from '../../tools/checks/index.ts';
import { LONG_TIMEOUT_MS } from '../../tools/simulation/experiment-defaults.ts';
import { pick } from '../../tools/simulation/pick.ts';
import { ClientLoop } from '../shared/client-loop.ts';
import type { Author } from './invariants/exactly-once-in-order.ts';
import { ledger } from './ledger.ts';

export interface WorkloadOptions {
  readonly client: Client;
  /** The author name used in all writes. Defaults to the client's name, which is unique in this process. */
  readonly author?: string;
  readonly random: Random;
  readonly recorder: Pick<HistoryRecorder, 'invoke'>;
  readonly pause: (ms: number) => Promise<void>;
  readonly keys: readonly string[];
  readonly timeoutMs: number;
  /** Whether the client only reads. Such a client stays with its node, however far that node lags behind. */
  readonly readsOnly: boolean;
  /**
   * The maximum number of concurrent calls. The workload awaits all calls of a burst before it starts the
   * next burst.
   */
  readonly burstMax: number;
  readonly pauseMsMax: number;
  /** Every other value is padded to this length. Workloads that share keys must agree on it. Defaults to 0. */
  readonly valueLength?: number;
}

/** The numbered entries that a client has written to one application. */
interface Written {
  submitted: number;
  /** The results of the acknowledged entries, by number, in the order of their arrival. */
  readonly results: Map<number, unknown>;
  /** The entries whose calls ended without a result. */
  readonly givenUp: Set<number>;
  /** The entries whose calls the client has rejected because of an overload. */
  readonly refused: Set<number>;
}

function nothingWritten(): Written {
  return { submitted: 0, results: new Map(), givenUp: new Set(), refused: new Set() };
}

/** How much of a workload's calls had been acknowledged at some moment. */
export interface Progress {
  readonly entries: number;
  readonly messages: number;
}

/** A value of the random roll that selects a `get`. */
const GET = 0.5;
const UNKNOWN = Symbol('unknown');
const REFUSED = Symbol('refused');

/**
 * Makes random, concurrent calls from one client: puts, gets, deletes, compare-and-sets, chat messages and
 * ledger entries.
 */
export class Workload extends ClientLoop {
  readonly #options: WorkloadOptions;
  readonly #author: string;
  readonly #store: KeyValueStore;
  readonly #entries = nothingWritten();
  readonly #messages = nothingWritten();
  #hasOutlivedRestore = false;
  /** The number of recorded calls when the client last had nothing in flight. */
  #settledCalls = 0;
  #values = 0;
  #calls = 0;
  /** The last value that this client read or wrote, by key. */
  readonly #known = new Map<string, string | null>();

  constructor(options: WorkloadOptions) {
    super();
    this.#options = options;
    this.#author = options.author ?? options.client.name;
    this.#store = openKeyValueStore(options.client);
  }

  protected async round(): Promise<void> {
    const { client, random, pause, burstMax, pauseMsMax } = this.#options;
    await Promise.all(Array.from({ length: random.integer(1, burstMax) }, () => this.#makeRandomCall()));
    if (client.inFlight === 0) this.#settledCalls = this.#calls;
    await pause(random.next() * pauseMsMax);
  }

  get entries(): Author {
    return { ...this.#authorOf(this.#entries), positions: this.#entries.results };
  }

  get messages(): Author {
    return this.#authorOf(this.#messages);
  }

  get progress(): Progress {
    return { entries: this.#entries.results.size, messages: this.#messages.results.size };
  }

  /** The recorded calls that the client will not send again. */
  get settledCalls(): Process[] {
    return Array.from({ length: this.#settledCalls }, (_, index) => this.#processOf(index + 1));
  }

  /**
   * Forgets the later acknowledgements, because the cluster was restored from a copy. From now on, the client's session
   * may expire.
   * @param progress By default, the copy is older than the client.
   */
  goBack(progress: Progress = { entries: 0, messages: 0 }): void {
    this.#hasOutlivedRestore = true;
    keepFirst(this.#entries.results, progress.entries);
    keepFirst(this.#messages.results, progress.messages);
  }

  #authorOf({ submitted, results, givenUp, refused }: Written): Author {
    return {
      name: this.#author,
      asked: submitted,
      acknowledged: new Set(results.keys()),
      givenUp,
      refused,
      mayHaveGaps: this.#hasOutlivedRestore,
    };
  }

  #processOf(call: number): Process {
    return `${this.#author}.${call}`;
  }

  #makeRandomCall(): Promise<void> {
    const { random, readsOnly } = this.#options;
    const roll = readsOnly ? GET : random.next();
    if (roll < 0.25) return this.#write();
    if (roll < 0.35) return this.#sendMessage();
    return this.#callRegister(pick(random, this.#options.keys), roll);
  }

  #write(): Promise<void> {
    const { client, timeoutMs } = this.#options;
    return this.#submit(this.#entries, (number) =>
      client.execute(ledger, [this.#author, number], { timeoutMs }),
    );
  }

  #sendMessage(): Promise<void> {
    const { client, timeoutMs } = this.#options;
    return this.#submit(this.#messages, (number) =>
      client.execute(chatroom, chatOperation.send(this.#author, String(number)), { timeoutMs }),
    );
  }

  async #submit(written: Written, execute: (number: number) => Promise<unknown>): Promise<void> {
    written.submitted += 1;
    const number = written.submitted;
    const result = await this.#resultOrUnknown(execute(number));
    if (result === UNKNOWN) written.givenUp.add(number);
    else if (result === REFUSED) written.refused.add(number);
    else written.results.set(number, result);
  }

  async #callRegister(key: string, roll: number): Promise<void> {
    const { timeoutMs, random } = this.#options;
    const limit = { timeoutMs };
    const value = `${this.#author}.${++this.#values}`;
    if (roll < 0.65) {
      const result = await this.#record('get', key, null, () => this.#store.get(key, limit), toRead);
      if (result !== UNKNOWN && result !== REFUSED) this.#known.set(key, toRead(result).value);
    } else if (roll < 0.85) {
      await this.#record(
        'put',
        key,
        value,
        () => this.#store.put(key, this.#padded(value), limit),
        () => ({}),
      );
      this.#known.set(key, value);
    } else if (roll < 0.9) {
      await this.#record('delete', key, null, () => this.#store.delete(key, limit), toApplied);
    } else {
      const expected = this.#expectedValue(key, random);
      const call = () =>
        this.#store.compareAndSet(
          key,
          expected === null ? undefined : this.#padded(expected),
          this.#padded(value),
          limit,
        );
      await this.#record('cas', key, [expected, value], call, toApplied);
      this.#known.set(key, value);
    }
  }

  /** Returns a value as it is stored. Sizes must differ, so that a large value can pass a limit behind a small one. */
  #padded(value: string): string {
    const isLarge = Number(value.at(-1)) % 2 === 0;
    return isLarge ? value.padEnd(this.#options.valueLength ?? 0) : value;
  }

  /**
   * Makes a call and records it. Each call is a separate process in the history, because a client makes
   * concurrent calls.
   */
  async #record(
    f: string,
    key: string,
    value: Value,
    call: () => Promise<unknown>,
    endingOf: (result: unknown) => Ending,
  ): Promise<unknown> {
    const { recorder } = this.#options;
    const end = recorder.invoke({ process: this.#processOf(++this.#calls), f, key, value });
    const result = await this.#resultOrUnknown(call());
    if (result === UNKNOWN) end('info');
    else if (result === REFUSED) end('fail');
    else end('ok', endingOf(result));
    return result;
  }

  /** Returns the result of a call, `REFUSED` if it must have no effect, or `UNKNOWN` if it may have had one or still may. */
  async #resultOrUnknown(result: Promise<unknown>): Promise<unknown> {
    try {
      return await result;
    } catch (error) {
      if (error instanceof TimeoutError || error instanceof NoQuorumError) return UNKNOWN;
      if (error instanceof OverloadedError && this.#options.timeoutMs < LONG_TIMEOUT_MS) return REFUSED;
      if (error instanceof SessionExpiredError && this.#hasOutlivedRestore) return UNKNOWN;
      throw error;
    }
  }

  /** Usually returns the last value that this client read or wrote, so that some compare-and-sets succeed. */
  #expectedValue(key: string, random: Random): string | null {
    return random.next() < 0.1 ? null : (this.#known.get(key) ?? null);
  }
}

function toRead(result: unknown): { readonly value: string | null } {
  return { value: (result as string | undefined)?.trimEnd() ?? null };
}

function toApplied(applied: unknown): Ending {
  return { applied: applied as boolean };
}

function keepFirst(results: Map<number, unknown>, count: number): void {
  for (const number of [...results.keys()].slice(count)) results.delete(number);
}
