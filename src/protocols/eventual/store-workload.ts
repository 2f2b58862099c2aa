import type { Random } from '../../../actors/core/world.ts';
import type { EventualClient } from '../../client/eventual/eventual-client.ts';
import type { StoreValue } from '../../client/eventual/steps.ts';
import {
  DependencyError,
  RefusedError,
  TimeoutError,
  UnknownOutcomeError,
  UnreachableError,
} from '../../errors.ts';
import { History, type HistoryEvent, type Outcome } from '../../tools/checks/index.ts';
import { pick } from '../../tools/simulation/pick.ts';
import { Violation } from '../../tools/simulation/violation.ts';
import { ClientLoop } from '../shared/client-loop.ts';
import { SessionPast } from './invariants/session-guarantees.ts';
import type { WriteHistory } from './write-history.ts';

/**
 * A key that clients use. `isDeleted` means that clients may delete it. Its calls are then not recorded, because a history
 * has no deletes, and only {@link SessionPast} checks them.
 */
export interface Key {
  readonly name: string;
  readonly isDeleted: boolean;
}

export interface StoreWorkloadOptions {
  readonly client: EventualClient;
  readonly random: Random;
  readonly recorder: SessionRecorder;
  readonly history: WriteHistory;
  readonly pause: (ms: number) => Promise<void>;
  readonly keys: readonly Key[];
  /** Returns the current servers. */
  readonly servers: () => readonly string[];
  /** Returns whether a server has ever lost its files, or was restored from a copy. */
  readonly hasLostData: (server: string) => boolean;
  /** Maximum number of calls in one burst. The client awaits all of them before the next burst. */
  readonly burstMax: number;
  readonly pauseMsMax: number;
  /** The probability that the client moves to another server after a burst. */
  readonly moves: number;
}

const VALUE_BYTES_MAX = 60;

/**
 * Makes random calls in one session: bursts of concurrent puts and deletes, gets, and moves to other servers.
 */
export class StoreWorkload extends ClientLoop {
  readonly #options: StoreWorkloadOptions;
  readonly #past: SessionPast;
  #values = 0;
  readonly counts = { puts: 0, deletes: 0, gets: 0, behind: 0, moves: 0 };

  constructor(options: StoreWorkloadOptions) {
    super();
    this.#options = options;
    this.#past = new SessionPast(options.client.name, options.history);
  }

  protected async round(): Promise<void> {
    const { random, pause, burstMax, pauseMsMax, moves } = this.#options;
    const calls = random.integer(1, burstMax);
    if (random.next() < 0.5) await this.#write(calls);
    else for (let call = 0; call < calls; call++) await this.get(this.#randomKey());
    if (random.next() < moves) await this.#move();
    await pause(random.next() * pauseMsMax);
  }

  /** Disconnects the client from its server. */
  leave(): Promise<void> {
    return this.#options.client.leave();
  }

  /**
   * Moves to a server and gets all keys. Returns false if a get fails, for example because the server lacks
   * the session's dependencies.
   */
  async readAllAt(node: string): Promise<boolean> {
    const { client, keys } = this.#options;
    this.counts.moves += 1;
    await client.moveTo(Number(node));
    for (const key of keys) if (!(await this.get(key))) return false;
    return true;
  }

  /** Gets a key and checks the result. Returns false if the get failed. */
  async get({ name, isDeleted }: Key): Promise<boolean> {
    const { client, recorder, history } = this.#options;
    let value: StoreValue | undefined;
    try {
      value = await client.get(name);
    } catch (error) {
      if (error instanceof DependencyError) this.#noteBehind(name);
      else if (!(error instanceof UnreachableError || error instanceof TimeoutError)) throw error;
      return false;
    }
    this.counts.gets += 1;
    if (value === undefined) {
      this.#past.foundNothing(name);
      if (!isDeleted) recorder.got(client.name, name, null);
      return true;
    }
    if (!isDeleted) recorder.got(client.name, name, String(value));
    const write = history.putOf(value);
    if (write?.key !== name)
      throw new Violation(
        'reads return written values',
        `${client.name} read ${value} from ${name}, but no client put that value there`,
      );
    this.#past.read(write);
    return true;
  }

  #noteBehind(key: string): void {
    const { client, hasLostData } = this.#options;
    this.counts.behind += 1;
    if (this.counts.moves > 0 || hasLostData(String(client.node))) return;
    const details = `${client.name} has never left server ${client.node}, but cannot read ${key} there`;
    throw new Violation('sticky sessions can read', details);
  }

  /** Makes `count` concurrent puts and deletes. */
  async #write(count: number): Promise<void> {
    const { client, random, recorder, history } = this.#options;
    const calls = Array.from({ length: count }, async () => {
      const { name, isDeleted } = this.#randomKey();
      const value = this.#nextValue();
      const isDelete = isDeleted && random.next() < 0.4;
      const end = isDeleted ? () => {} : recorder.put(client.name, name, value);
      const outcome = await outcomeOf(isDelete ? client.delete(name) : client.put(name, value));
      end(outcome);
      if (outcome === 'ok') this.counts[isDelete ? 'deletes' : 'puts'] += 1;
      return { name, value, isDelete, outcome };
    });
    for (const { name, value, isDelete, outcome } of await Promise.all(calls)) {
      if (outcome !== 'ok') continue;
      if (isDelete) {
        this.#past.deleted(name);
        continue;
      }
      const write = history.putOf(value);
      if (write === undefined)
        throw new Violation(
          'acknowledged writes are durable',
          `the put of ${value} was acknowledged, but is on no disk`,
        );
      this.#past.put(write);
    }
  }

  async #move(): Promise<void> {
    const { client, random, servers } = this.#options;
    this.counts.moves += 1;
    const names = servers();
    // Occasionally the client stays disconnected for a while.
    if (random.next() < 0.05) await client.leave();
    else await client.moveTo(Number(pick(random, names)));
  }

  #randomKey(): Key {
    const { keys, random } = this.#options;
    return pick(random, keys);
  }

  #nextValue(): string {
    const { client, random } = this.#options;
    const padding = '.'.repeat(random.integer(0, VALUE_BYTES_MAX));
    return `${client.name}#${++this.#values}${padding}`;
  }
}

/**
 * Returns the outcome of a write. After a timeout it is unknown (`info`), because the write may have been
 * applied or may still be.
 */
async function outcomeOf(call: Promise<void>): Promise<Outcome> {
  try {
    await call;
    return 'ok';
  } catch (error) {
    if (error instanceof UnknownOutcomeError || error instanceof TimeoutError) return 'info';
    if (error instanceof UnreachableError) return 'fail';
    // The session refers to members or to writes that the server does not know yet.
    if (error instanceof RefusedError && ['SYNOD_UNKNOWN_MEMBER', 'SYNOD_DEPENDENCY'].includes(error.code))
      return 'fail';
    throw error;
  }
}

/** Records the outcome of a put. Until this is called, the outcome is unknown. */
export type EndPut = (outcome: Outcome) => void;

/**
 * Records the history of all sessions. A session's concurrent puts take effect in call order, so each is
 * recorded as if it had completed before the next one started.
 */
export class SessionRecorder {
  readonly #events: HistoryEvent[] = [];
  readonly #onEvent: (() => void) | undefined;

  /** @param onEvent Called for each event that is added to the history. */
  constructor(onEvent?: () => void) {
    this.#onEvent = onEvent;
  }

  put(session: string, key: string, value: string): EndPut {
    const call = { process: session, f: 'put', key, value };
    this.#add({ ...call, type: 'invoke' });
    const index = this.#events.length;
    this.#add({ ...call, type: 'info' });
    return (outcome) => {
      this.#events[index] = { ...call, type: outcome };
    };
  }

  /** Records a get. A value of `null` means that the key was missing. */
  got(session: string, key: string, value: string | null): void {
    const call = { process: session, f: 'get', key };
    this.#add({ ...call, type: 'invoke', value: null });
    this.#add({ ...call, type: 'ok', value });
  }

  #add(event: HistoryEvent): void {
    this.#events.push(event);
    this.#onEvent?.();
  }

  get history(): History {
    return new History(this.#events);
  }
}
