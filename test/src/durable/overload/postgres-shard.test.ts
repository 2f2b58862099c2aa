import { expect } from 'chai';
import { pause } from '../../../../actors/core/world.ts';
import { placeAmong } from '../../../../src/durable/messages/placement.ts';
import { Loads } from '../../../../src/durable/shard/activations/loads.ts';
import { Senders } from '../../../../src/durable/shard/delivery/senders.ts';
import { paceOf } from '../../../../src/durable/shard/pace.ts';
import { Transaction } from '../../../../src/durable/shard/storage/transaction.ts';
import type { ActorSystem } from '../../../../src/index.ts';
import { SimulatedDatabase } from '../../../../src/protocols/durable/postgres/simulated-database.ts';
import { SimulatedTransaction } from '../../../../src/protocols/durable/postgres/simulated-transaction.ts';
import { Tables } from '../../../../src/protocols/durable/postgres/tables.ts';
import type { ActorExperimentSettings } from '../../../../src/protocols/durable/settings.ts';
import type { PostgresWorld } from '../../../../src/protocols/durable/worlds/postgres-world.ts';
import { rejectionOf } from '../../../errors.ts';
import { moduleBeside } from '../../../files.ts';
import { patch } from '../../tools/simulation/support/actor-bugs.ts';
import { useMachines, worldOf } from '../combinations/worlds.ts';
import { queued, reminder, tally } from './backlog-machines.ts';

/** By then, a new shard has finished the writes that follow its start. */
const IDLE_MS = 12_000;

interface Tools {
  readonly world: PostgresWorld;
  readonly system: ActorSystem;
  wait(ms: number): Promise<void>;
}

async function simulate(
  settings: Partial<ActorExperimentSettings>,
  script: (tools: Tools) => Promise<void>,
): Promise<void> {
  await using world = worldOf({
    ...{ seed: 1, nodes: ['0'], shards: 1, leaseMs: 5000, lagMs: 0, notifications: true },
    ...{ retention: false, inMemoryMax: 20_000, idleMs: 600_000 },
    ...settings,
    mode: 'postgres',
    machines: String(moduleBeside('./backlog-machines', import.meta.url)),
    release: () => 1,
  }) as PostgresWorld;
  const wait = (ms: number) => pause(world.host.clock, ms);
  const run = async (): Promise<void> => {
    await world.start();
    await script({ world, system: world.owner as unknown as ActorSystem, wait });
  };
  await world.host.runWhile(run(), 120_000);
  world.violations.throwFirst();
}

const jobsOf = (length: number) => Array.from({ length }, (_, id) => ({ id: `${id}`, input: 0 }));

describe('a shard on the simulated PostgreSQL', () => {
  useMachines({ queued, reminder, tally });

  it('responds to the polls of an idle subscriber without a commit', () =>
    simulate({}, async ({ world: { server }, system, wait }) => {
      const subscription = (await system.start('tally', { id: 'a' })).subscribe(() => {});
      await wait(IDLE_MS);
      const counts = { polls: 0, commits: 0 };
      const { poll } = Senders.prototype;
      using _ = patch(Senders.prototype, {
        poll(this: Senders, message) {
          counts.polls += 1;
          poll.call(this, message);
        },
      });
      const commit = server.commit.bind(server);
      server.commit = (batches, finish) => {
        counts.commits += 1;
        commit(batches, finish);
      };
      await wait(10_000);
      expect(counts.polls).to.be.above(0);
      expect(counts.commits).to.equal(0);
      subscription.unsubscribe();
    }));

  it('reads the inbox for a start while it loads the records of the actor', () =>
    simulate({}, async ({ world, system, wait }) => {
      await system.start('tally', { id: 'first' });
      await wait(IDLE_MS);
      const order: string[] = [];
      const { load, exchange } = SimulatedDatabase.prototype;
      using _ = patch(SimulatedDatabase.prototype, {
        load(this: SimulatedDatabase, loads, respond) {
          world.host.clock.after(10, () => {
            order.push('records');
            load.call(this, loads, respond);
          });
        },
        exchange(this: SimulatedDatabase, request, respond) {
          if (request.inboxes.length > 0) order.push('inbox');
          exchange.call(this, request, respond);
        },
      });
      // A periodic read of the inbox may coincide with one start, but not with each.
      for (const id of ['a', 'b', 'c']) {
        order.length = 0;
        await system.start('tally', { id });
        expect([...new Set(order)]).to.deep.equal(['inbox', 'records']);
      }
    }));

  it('loads the actors for a burst of inbox rows no faster than other stored work', () =>
    simulate({}, async ({ world: { server }, system, wait }) => {
      const jobs = jobsOf(200);
      // The simulated server would return too few rows at a time to crowd the shard.
      const { readInbox } = Tables.prototype;
      using _pages = patch(Tables.prototype, {
        readInbox(this: Tables, request) {
          return readInbox.call(this, { ...request, countMax: jobs.length });
        },
      });
      let peak = 0;
      const { add } = Loads.prototype;
      using _loads = patch(Loads.prototype, {
        add(this: Loads, ...given) {
          add.apply(this, given);
          peak = Math.max(peak, this.count);
        },
      });
      const transaction = new SimulatedTransaction(server);
      await system.enqueue('reminder', jobs, { transaction });
      transaction.commit();
      await wait(2000);
      const pace = paceOf(() => 1)();
      expect(peak).to.be.within(pace / 2, pace);
      expect((await system.count({ machine: 'reminder', matches: 'waiting' })).total).to.equal(jobs.length);
    }));

  it('counts and lists all earlier jobs of the inbox, or rejects, while later ones keep arriving', () =>
    simulate({}, async ({ world: { server, host }, system }) => {
      const { exchange } = SimulatedDatabase.prototype;
      using _delay = patch(SimulatedDatabase.prototype, {
        exchange(this: SimulatedDatabase, request, respond) {
          host.clock.after(100, () => exchange.call(this, request, respond));
        },
      });
      const { readInbox } = Tables.prototype;
      using _pages = patch(Tables.prototype, {
        readInbox(this: Tables, request) {
          return readInbox.call(this, { ...request, countMax: 1 });
        },
      });
      const enqueue = async (jobs: ReturnType<typeof jobsOf>): Promise<void> => {
        const transaction = new SimulatedTransaction(server);
        await system.enqueue('reminder', jobs, { transaction });
        transaction.commit();
      };
      const jobs = jobsOf(240);
      await enqueue(jobs.slice(0, 40));
      const filter = { machine: 'reminder' };
      const [counted, listed, impatient, done] = [
        system.count(filter, { timeoutMs: 20_000 }),
        Array.fromAsync(system.list(filter, { timeoutMs: 20_000 })),
        rejectionOf(system.count(filter, { timeoutMs: 1500 })),
        system.count({ ...filter, status: 'done' }, { timeoutMs: 1500 }),
      ];
      expect((await impatient).message).to.include('would lack jobs');
      expect((await done).total).to.equal(0);
      await enqueue(jobs.slice(40));
      expect((await counted).total).to.be.within(40, 100);
      expect((await listed).length).to.be.within(40, 100);
    }));

  it('announces its stored waiters after a restart without repeating them in each turn', () =>
    simulate({ shards: 16, leaseMs: 1200 }, async ({ world, system, wait }) => {
      // One of many shards reads its waiters in small pages. Another shard grants their permits.
      const jobs = jobsOf(5000).filter(({ id }) => placeAmong(['queued', id], 16) === 1);
      await system.enqueue('queued', jobs);
      await wait(2000);
      await world.group.crash(0);
      let notes = 0;
      const { send } = Transaction.prototype;
      using _ = patch(Transaction.prototype, {
        send(this: Transaction, to, message) {
          if ('notes' in message) notes += (message.notes as unknown[]).length;
          send.call(this, to, message);
        },
      });
      // Several pages arrive before each acknowledgement.
      const commit = world.server.commit.bind(world.server);
      world.server.commit = (batches, finish) =>
        void world.host.clock.after(2, () => commit(batches, finish));
      await world.restart('0');
      await wait(4000);
      expect(await system.queue('single').describe()).to.include({ waiting: jobs.length - 1 });
      // Only the messages after the last page repeat the unacknowledged notes.
      expect(notes).to.be.within(jobs.length, 3 * jobs.length);
    }));
});
