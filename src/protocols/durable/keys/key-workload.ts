import { pause } from '../../../../actors/core/world.ts';
import { TABLES } from '../../../durable/data/records.ts';
import type { Actors } from '../../../durable/references/actors.ts';
import { pick } from '../../../tools/simulation/pick.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import { assertInvariants } from '../invariants/invariant.ts';
import { ignoring, NO_TIMEOUT, OptionalWorkload } from '../optional-workload.ts';
import { SimulatedTransaction } from '../postgres/simulated-transaction.ts';
import { callError } from '../recorder/history.ts';
import type { ActorClient } from '../recorder/sender.ts';
import { KEYS_MS } from '../settings.ts';
import type { PostgresWorld } from '../worlds/postgres-world.ts';
import { KEY_INVARIANTS, type KeyUse } from './invariants.ts';
import { HANDLINGS, type Sale, type till } from './key-machines.ts';

type KeyClient = Pick<Actors<{ readonly till: typeof till }>, 'start' | 'get'>;

interface Purpose extends Pick<Sale, 'type' | 'key'> {
  readonly actor: string;
  calls: KeyUse['calls'][number][];
  /** When the first call began, and when the last one ended. */
  firstMs: number;
  lastMs: number;
}

const TILLS: readonly string[] = ['till-0', 'till-1', 'till-2'];
const KEYS = 24;
/** The first calls of the keys are spread over this time, and so are the repetitions of each. */
const SPREAD_MS = 1200;
/** A request that has no reply by then is repeated, and has lost its reply if all attempts time out. */
const REQUEST = { timeoutMs: 10_000, attemptsMax: 6 };

/** A restore ends the client. */
const ignoreClosed = ignoring('SYNOD_CLOSED');

/** Repeats calls with idempotency keys from several processes, sometimes concurrently or with a different event. */
export class KeyWorkload extends OptionalWorkload<KeyClient> {
  readonly #purposes = Array.from({ length: KEYS }, (_, index): Purpose => {
    const [actor, type] = [pick(this.random, TILLS), pick(this.random, HANDLINGS)];
    return { actor, type, key: `key-${index}`, calls: [], firstMs: Number.POSITIVE_INFINITY, lastMs: 0 };
  });

  get counts(): Readonly<Record<string, number>> {
    const calls = this.#purposes.flatMap((purpose) => (mayHaveExpired(purpose) ? [] : purpose.calls));
    return {
      keyedCalls: calls.length,
      conflicts: calls.filter(({ outcome }) => outcome === 'conflict').length,
    };
  }

  async run(processes: readonly ActorClient[]): Promise<void> {
    const { clock, random } = this;
    for (const id of TILLS) await this.client.start('till', { id, ...NO_TIMEOUT });
    const calls = this.#purposes.flatMap((purpose) => {
      const firstMs = random.next() * SPREAD_MS;
      return Array.from({ length: random.integer(2, 4) }, async () => {
        await pause(clock, firstMs + (random.next() < 0.5 ? 0 : random.next() * SPREAD_MS));
        await this.#call(purpose, pick(random, processes) as unknown as KeyClient).catch(ignoreClosed);
      });
    });
    await Promise.all(calls);
  }

  /** Takes a backup during the calls, restores it, and repeats all of them. */
  async runWithRestore(): Promise<void> {
    const { world, clock, random } = this;
    const abandoned = world.violations.watch(this.run([world.owner]).catch(ignoreClosed));
    await pause(clock, random.integer(0, SPREAD_MS));
    await world.restore(await world.backUp(), () => {});
    await abandoned;
    // The restore may have undone these outcomes.
    for (const purpose of this.#purposes) purpose.calls = [];
    await this.run([world.owner]);
  }

  /** @throws Violation if an invariant does not hold. */
  async check(patienceMs: number): Promise<void> {
    for (const id of TILLS) {
      const { log } = (await this.client.get('till', id).getSnapshot(NO_TIMEOUT)).context;
      for (const purpose of this.#purposes.filter(({ actor }) => actor === id))
        assertInvariants(KEY_INVARIANTS, { ...purpose, log, mayHaveExpired: mayHaveExpired(purpose) });
    }
    await this.eventually(patienceMs + KEYS_MS, async () => {
      for (const { journal } of this.world.storedOn())
        for (const table of [TABLES.key, TABLES.keyTime, TABLES.watcher])
          for (const [key] of journal.range([table]))
            throw new Violation('Expired keys leave nothing', `the record ${key.join('/')} is still stored`);
    });
  }

  async #call(purpose: Purpose, client: KeyClient): Promise<void> {
    const { clock, random, world } = this;
    const { actor, type, key } = purpose;
    const { mode, restores } = world.settings;
    const event = { type, key, variant: random.next() < 0.15 ? 1 : 0 };
    purpose.firstMs = Math.min(purpose.firstMs, clock.now());
    if (type === 'sent' && mode === 'postgres' && !restores && random.next() < 0.5) {
      const { server } = world as PostgresWorld;
      const transaction = new SimulatedTransaction(server);
      await this.client.get('till', actor).send(event, { idempotencyKey: key, transaction });
      if (!transaction.commit()) return this.#call(purpose, client);
      while (server.tables.inbox.length > 0) await pause(clock, 100);
    } else {
      purpose.calls.push({ variant: event.variant, outcome: await this.#outcomeOf(client, actor, event) });
    }
    purpose.lastMs = clock.now();
  }

  async #outcomeOf(client: KeyClient, id: string, event: Sale): Promise<Purpose['calls'][number]['outcome']> {
    const actor = client.get('till', id);
    for (let attempt = 0; attempt < REQUEST.attemptsMax; attempt++) {
      // Some first callers give up, so that a reply arrives while no caller waits for it.
      const timeoutMs = attempt === 0 && this.random.next() < 0.3 ? 50 : REQUEST.timeoutMs;
      const options = { idempotencyKey: event.key, timeoutMs };
      try {
        if (event.type !== 'sent') return await actor.request<number>(event, options);
        await actor.send(event, options);
        return 'sent';
      } catch (error) {
        if (typeof error === 'number') return error;
        if (callError(error).code === 'SYNOD_IDEMPOTENCY_CONFLICT') return 'conflict';
        ignoring('SYNOD_TIMEOUT', 'SYNOD_RESULT_FORGOTTEN')(error);
        await pause(this.clock, this.random.next() * 400);
      }
    }
    throw new Violation('A repeated call gets the first outcome', `${event.key} has received no outcome`);
  }
}

function mayHaveExpired({ firstMs, lastMs }: Purpose): boolean {
  return lastMs - firstMs >= KEYS_MS - 1;
}
