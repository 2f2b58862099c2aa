import { pause } from '../../../../actors/core/world.ts';
import type { ActorKey } from '../../../durable/messages/addresses.ts';
import { placeAmong } from '../../../durable/messages/placement.ts';
import type { Actors } from '../../../durable/references/actors.ts';
import { pick } from '../../../tools/simulation/pick.ts';
import { assertInvariants } from '../invariants/invariant.ts';
import {
  type AppTransaction,
  INBOX_INVARIANTS,
  type OfferEvent,
  type OvertakenBacklog,
} from '../invariants/postgres/database.ts';
import { ignoring, NO_TIMEOUT, OptionalWorkload } from '../optional-workload.ts';
import type { ActorClient } from '../recorder/sender.ts';
import { OWNER } from '../worlds/actor-world.ts';
import type { PostgresWorld } from '../worlds/postgres-world.ts';
import type { Offer } from './offer-machine.ts';
import { SimulatedTransaction } from './simulated-transaction.ts';

const LEDGERS: readonly string[] = ['ledger-0', 'ledger-1'];
const TRANSACTIONS_MAX = 12;
const EVENTS_MAX = 4;
const PAUSE_MS_MAX = 250;
/** Long enough for a shard to read the rows of a later transaction first. */
const OPEN_MS_MAX = 700;
const ROLLBACK_PROBABILITY = 0.2;
/** The share of the transactions whose rows lack labels, as the rows in an older inbox do. */
const UNLABELLED_PROBABILITY = 0.1;
/** With a larger page, a backlog of several pages would slow down the simulation. */
const BACKLOG = { pages: 3, pageRowsMax: 3 };
/** The events of an offer are written at up to twice its delay. */
const OFFERS = { count: 2, events: 6, delayMsMax: 1500, openMsMax: 100 };

/** Starts actors and sends events to them in overlapping transactions of the application. */
export class InboxWorkload extends OptionalWorkload<ActorClient> {
  readonly #transactions: AppTransaction[] = [];
  readonly #backlogs: OvertakenBacklog[] = [];
  readonly #offers = new Map<string, OfferEvent[]>();
  #hasUnlabelled = false;

  get counts(): Readonly<Record<string, number>> {
    const commits = this.#transactions.flatMap(({ committed }) => committed ?? []);
    return {
      committedTransactions: commits.length,
      overtakenBacklogs: this.#backlogs.length,
      abortedTransactions: this.#transactions.length - commits.length,
      overtakingTransactions: commits.filter((order, index) => order < (commits[index - 1] ?? 0)).length,
    };
  }

  /** Runs transactions until {@link stop} is called. Resolves when all have ended. */
  async run(): Promise<void> {
    const running: Promise<void>[] = [];
    this.#commitBacklog();
    // The clocks of a sick fleet are wrong, so its deadlines cannot be compared with the database's time.
    for (let number = 0; number < OFFERS.count && !this.world.settings.fleet; number++)
      running.push(this.world.violations.watch(this.#offer(`offer-${number}`)));
    for (let number = 0; !this.isStopped && number < TRANSACTIONS_MAX; number++) {
      running.push(this.world.violations.watch(this.#transact(`transaction-${number}`)));
      await pause(this.clock, this.random.next() * PAUSE_MS_MAX);
    }
    await Promise.all(running);
  }

  /** @throws Violation if an invariant still does not hold after `patienceMs`. */
  check(patienceMs: number): Promise<void> {
    return this.eventually(patienceMs, async () => {
      const logs = new Map<string, readonly string[]>();
      for (const id of LEDGERS) {
        const read = this.client.get('recorder', id).getSnapshot(NO_TIMEOUT);
        logs.set(id, (await read.catch(ignoring('SYNOD_NO_SUCH_ACTOR')))?.context.log ?? []);
      }
      const offers = [];
      for (const [id, events] of this.#offers)
        offers.push({
          ...(await this.#offerClient.get('offer', id).getSnapshot(NO_TIMEOUT)).context,
          events,
        });
      const { deadLetters } = this.world.history.reports.get(OWNER)!;
      assertInvariants(INBOX_INVARIANTS, {
        transactions: this.#transactions,
        backlogs: this.#backlogs,
        logs,
        offers,
        deadLetters,
      });
    });
  }

  get #offerClient(): Pick<Actors<{ readonly offer: Offer }>, 'get'> {
    return this.client as never;
  }

  /** Commits a backlog for one machine and then a row for another in the same shard, and notes how long that row waits. */
  #commitBacklog(): void {
    const { server } = this.world as PostgresWorld;
    const { rowsMax } = server;
    if (rowsMax > BACKLOG.pageRowsMax) return;
    const run = this.runName;
    const ledger: ActorKey = ['recorder', LEDGERS[0]!];
    const shardOf = (key: ActorKey): number => placeAmong(key, server.tables.shards.length);
    let offer: ActorKey = ['offer', 'urgent'];
    for (let number = 0; shardOf(offer) !== shardOf(ledger); number++) offer = ['offer', `urgent-${number}`];
    const transaction = new SimulatedTransaction(server);
    const size = BACKLOG.pages * rowsMax;
    // Repeated starts have no effect that other invariants would see.
    for (let count = 0; count < size; count++)
      transaction.call('start', ledger, { run, incarnation: ledger[1] });
    transaction.call('start', offer, { run, delayMs: 1 });
    if (!transaction.commit()) return;
    const ids = transaction.ids;
    const noteDelivery = (): void => {
      const { inbox } = server.tables;
      if (inbox.some(({ id }) => id === ids.at(-1))) return;
      server.deliveryListeners.delete(noteDelivery);
      // An unlabelled row may belong to any actor, so its inbox is read in order.
      if (this.#hasUnlabelled || server.rowsMax !== rowsMax) return;
      this.#backlogs.push({
        size,
        pageSize: rowsMax,
        left: inbox.filter(({ id }) => ids.includes(id)).length,
      });
    };
    server.deliveryListeners.add(noteDelivery);
  }

  /** Starts an actor with a deadline, and sends it events around that time. Direct ones must not disturb their order. */
  async #offer(id: string): Promise<void> {
    const { clock, random, runName } = this;
    const { server } = this.world as PostgresWorld;
    const delayMs = random.integer(1, OFFERS.delayMsMax);
    const starting = new SimulatedTransaction(server);
    starting.call('start', ['offer', id], { run: runName, delayMs });
    if (!starting.commit()) return;
    const events: OfferEvent[] = [];
    this.#offers.set(id, events);
    const send = async (name: string): Promise<void> => {
      const event = { type: 'note', id: name } as const;
      await pause(clock, 2 * random.next() * delayMs);
      if (this.isStopped) return;
      if (random.next() < 0.3) {
        // Whether a direct event arrives is the subject of other workloads.
        await this.#offerClient
          .get('offer', id)
          .send(event, NO_TIMEOUT)
          .catch(() => {});
        return;
      }
      const [transaction, writtenMs] = [new SimulatedTransaction(server), server.timeMs];
      transaction.call('send', ['offer', id], event);
      await pause(clock, random.next() ** 2 * OFFERS.openMsMax);
      if (transaction.commit()) events.push({ id: name, writtenMs, committedMs: server.timeMs });
    };
    await Promise.all(Array.from({ length: OFFERS.events }, (_, number) => send(`${id}.${number}`)));
  }

  async #transact(name: string): Promise<void> {
    const { client, clock, random, runName } = this;
    const { server, history } = this.world as PostgresWorld;
    const isLabelled = random.next() >= UNLABELLED_PROBABILITY;
    this.#hasUnlabelled ||= !isLabelled;
    const transaction = new SimulatedTransaction(server, isLabelled);
    const record: AppTransaction = { began: history.now().order, events: [] };
    this.#transactions.push(record);
    for (let left = random.integer(1, EVENTS_MAX); left > 0; left--) {
      const id = pick(random, LEDGERS);
      const input = { run: runName, incarnation: id };
      const event = { type: pick(random, ['note', 'count'] as const), id: `${name}.${record.events.length}` };
      const mustStart = record.events.every(({ actor }) => actor !== id);
      record.events.push({ actor: id, id: event.id });
      if (random.next() < 0.3) {
        if (mustStart) transaction.call('start', ['recorder', id], input);
        transaction.call('send', ['recorder', id], event);
      } else {
        if (mustStart) await client.start('recorder', { id, input, transaction });
        await client.get('recorder', id).send(event, { transaction });
      }
      if (random.next() < 0.3) await pause(clock, random.next() ** 2 * OPEN_MS_MAX);
    }
    if (random.next() < ROLLBACK_PROBABILITY || !transaction.commit()) return;
    record.committed = history.now().order;
    const read = client.get('recorder', record.events[0]!.actor).getSnapshot(NO_TIMEOUT);
    record.wasMissing = (await read.catch(ignoring('SYNOD_NO_SUCH_ACTOR'))) === undefined;
  }
}
