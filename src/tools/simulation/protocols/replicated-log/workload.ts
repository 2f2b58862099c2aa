import type { Random } from '../../../../../actors/core/world.ts';
import { chatOperation, chatroom } from '../../../../applications/chatroom/application.ts';
import { type KeyValueStore, openKeyValueStore } from '../../../../applications/key-value-store/client.ts';
import type { Client } from '../../../../client/client.ts';
import { NoQuorumError, TimeoutError } from '../../../../errors.ts';
import type { Ending, HistoryRecorder, Value } from '../../../checks/index.ts';
import type { Author } from '../../invariants/replicated-log/exactly-once-in-order.ts';
import { pick } from '../../pick.ts';
import { ClientLoop } from '../client-loop.ts';
import { ledger } from './ledger.ts';

export interface WorkloadOptions {
  readonly client: Client;
  /** The author name used in all writes. Defaults to the client's name, which is unique in this process. */
  readonly author?: string;
  readonly random: Random;
  readonly recorder: HistoryRecorder;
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
}

/** A value of the random roll that selects a `get`. */
const GET = 0.5;
const UNKNOWN = Symbol('unknown');

/**
 * Makes random, concurrent calls from one client: puts, gets, deletes, compare-and-sets, chat messages and
 * ledger entries.
 */
export class Workload extends ClientLoop {
  readonly #options: WorkloadOptions;
  readonly #author: string;
  readonly #store: KeyValueStore;
  readonly #acknowledged = { ledger: new Set<number>(), chat: new Set<number>() };
  readonly #submitted = { ledger: 0, chat: 0 };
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
    const { random, pause, burstMax, pauseMsMax } = this.#options;
    await Promise.all(Array.from({ length: random.integer(1, burstMax) }, () => this.#makeRandomCall()));
    await pause(random.next() * pauseMsMax);
  }

  get entries(): Author {
    return {
      name: this.#author,
      asked: this.#submitted.ledger,
      acknowledged: this.#acknowledged.ledger,
    };
  }

  get messages(): Author {
    return {
      name: this.#author,
      asked: this.#submitted.chat,
      acknowledged: this.#acknowledged.chat,
    };
  }

  #makeRandomCall(): Promise<void> {
    const { random, readsOnly } = this.#options;
    const roll = readsOnly ? GET : random.next();
    if (roll < 0.25) return this.#write();
    if (roll < 0.35) return this.#sendMessage();
    return this.#callRegister(pick(random, this.#options.keys), roll);
  }

  async #write(): Promise<void> {
    const { client, timeoutMs } = this.#options;
    this.#submitted.ledger += 1;
    const number = this.#submitted.ledger;
    if ((await resultOrUnknown(client.execute(ledger, [this.#author, number], { timeoutMs }))) !== UNKNOWN)
      this.#acknowledged.ledger.add(number);
  }

  async #sendMessage(): Promise<void> {
    const { client, timeoutMs } = this.#options;
    this.#submitted.chat += 1;
    const number = this.#submitted.chat;
    const operation = chatOperation.send(this.#author, String(number));
    if ((await resultOrUnknown(client.execute(chatroom, operation, { timeoutMs }))) !== UNKNOWN)
      this.#acknowledged.chat.add(number);
  }

  async #callRegister(key: string, roll: number): Promise<void> {
    const { timeoutMs, random } = this.#options;
    const limit = { timeoutMs };
    const value = `${this.#author}.${++this.#values}`;
    if (roll < 0.65) {
      const result = await this.#record('get', key, null, () => this.#store.get(key, limit), toRead);
      if (result !== UNKNOWN) this.#known.set(key, toRead(result).value);
    } else if (roll < 0.85) {
      await this.#record(
        'put',
        key,
        value,
        () => this.#store.put(key, value, limit),
        () => ({}),
      );
      this.#known.set(key, value);
    } else if (roll < 0.9) {
      await this.#record('delete', key, null, () => this.#store.delete(key, limit), toApplied);
    } else {
      const expected = this.#expectedValue(key, random);
      const call = () => this.#store.compareAndSet(key, expected ?? undefined, value, limit);
      await this.#record('cas', key, [expected, value], call, toApplied);
      this.#known.set(key, value);
    }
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
    const end = recorder.invoke({ process: `${this.#author}.${++this.#calls}`, f, key, value });
    const result = await resultOrUnknown(call());
    if (result === UNKNOWN) end('info');
    else end('ok', endingOf(result));
    return result;
  }

  /** Usually returns the last value that this client read or wrote, so that some compare-and-sets succeed. */
  #expectedValue(key: string, random: Random): string | null {
    return random.next() < 0.1 ? null : (this.#known.get(key) ?? null);
  }
}

function toRead(result: unknown): { readonly value: string | null } {
  return { value: (result as string | undefined) ?? null };
}

function toApplied(applied: unknown): Ending {
  return { applied: applied as boolean };
}

/**
 * Returns the result of a call, or `UNKNOWN` after a timeout, when the operation may have been executed or
 * may still be.
 */
async function resultOrUnknown(result: Promise<unknown>): Promise<unknown> {
  try {
    return await result;
  } catch (error) {
    if (error instanceof TimeoutError || error instanceof NoQuorumError) return UNKNOWN;
    throw error;
  }
}
