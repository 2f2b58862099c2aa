import { expect } from 'chai';
import { pause } from '../../../../actors/core/world.ts';
import { TopicWarnings } from '../../../../machines/shared/topic-warnings.ts';
import { bucketOf } from '../../../../src/durable/data/queues/queue-buckets.ts';
import { uniqueName } from '../../../../src/durable/messages/addresses.ts';
import { StoredWaiters } from '../../../../src/durable/shard/limiter/stored-waiters.ts';
import { UnloadedMailboxes } from '../../../../src/durable/shard/state/unloaded-mailboxes.ts';
import { WakeUps } from '../../../../src/durable/shard/timers/wake-ups.ts';
import type { ActorSystem } from '../../../../src/index.ts';
import { SimulatedTransaction } from '../../../../src/protocols/durable/postgres/simulated-transaction.ts';
import type { ActorWorld } from '../../../../src/protocols/durable/worlds/actor-world.ts';
import type { PostgresWorld } from '../../../../src/protocols/durable/worlds/postgres-world.ts';
import { moduleBeside } from '../../../files.ts';
import { patch } from '../../tools/simulation/support/actor-bugs.ts';
import { type Mode, useMachines, worldOf } from '../combinations/worlds.ts';
import { bulkJob, tally, urgentJob } from './backlog-machines.ts';

const { warnOnce } = TopicWarnings.prototype;
const STALLED = [bucketOf('bulk')];
const WAIT = { timeoutMs: 60_000 };

async function simulate(
  mode: Mode,
  script: (world: ActorWorld, system: ActorSystem) => Promise<void>,
): Promise<void> {
  await using world = worldOf({
    ...{ mode, seed: 1, nodes: mode === 'postgres' ? ['0'] : ['0', '1'], shards: 4, leaseMs: 5000, lagMs: 0 },
    ...{ notifications: true, retention: false, inMemoryMax: 20_000, idleMs: 600_000 },
    machines: String(moduleBeside('./backlog-machines', import.meta.url)),
    release: () => 1,
  });
  const run = async (): Promise<void> => {
    await world.start();
    await script(world, world.owner as unknown as ActorSystem);
  };
  await world.host.runWhile(run(), 300_000);
  world.violations.throwFirst();
}

const jobsOf = (length: number) => Array.from({ length }, (_, id) => ({ id: `${id}` }));

/** Keeps the restarted shards from finding the jobs of the queue `bulk`, as if those were countless. */
function stallBulkJobs(): Disposable {
  const { scan } = StoredWaiters.prototype;
  return patch(StoredWaiters.prototype, {
    scan(this: StoredWaiters, ...listeners) {
      const unlisted = scan.apply(this, listeners);
      return unlisted?.length === 0 ? STALLED : unlisted;
    },
  });
}

describe('the backlog of a queue', () => {
  useMachines({ bulkJob, tally, urgentJob });

  for (const mode of ['postgres', 'durable'] as const)
    it(`holds up no other queue after a restart: ${mode}`, () =>
      simulate(mode, async (world, system) => {
        const wait = (ms: number) => pause(world.host.clock, ms);
        for (const name of ['bulk', 'urgent']) await system.queue(name).pause(WAIT);
        await system.enqueue('bulkJob', jobsOf(40), WAIT);
        const urgent = await system.enqueue('urgentJob', jobsOf(4), WAIT);
        await wait(1000);
        const done = async (machine: string) => (await system.count({ machine, status: 'done' }, WAIT)).total;
        {
          using _stall = stallBulkJobs();
          for (const node of world.host.nodes) await world.group.crash(Number(node));
          for (const node of world.host.nodes) await world.restart(node);
          for (const name of ['bulk', 'urgent']) await system.queue(name).resume(WAIT);
          await wait(2000);
          expect([await done('bulkJob'), await done('urgentJob')]).to.deep.equal([0, urgent.length]);
          expect(await system.queue('bulk').describe(WAIT)).to.include({ isIncomplete: true });
        }
        await system.queues(WAIT);
        await wait(2000);
        expect([await done('bulkJob'), await done('urgentJob')]).to.deep.equal([40, urgent.length]);
      }));

  it('causes one warning if it stays unread for a minute, and holds up no ordered queue meanwhile', () =>
    simulate('postgres', async (world, system) => {
      const { server } = world as PostgresWorld;
      server.rowsMax = 3;
      const warnings: string[] = [];
      using _warn = patch(TopicWarnings.prototype, {
        warnOnce(this: TopicWarnings, topic, warning) {
          warnOnce.call(this, topic, () => {
            warnings.push(warning().message);
            return warning();
          });
        },
      });
      using _busy = patch(WakeUps.prototype, { isBusyWith: (machine) => machine === 'bulkJob' });
      const transaction = new SimulatedTransaction(server);
      await system.enqueue('bulkJob', jobsOf(100), { transaction });
      const [urgent] = await system.enqueue('urgentJob', jobsOf(1), { transaction });
      transaction.commit();
      expect(await urgent!.output(WAIT)).to.equal('done');
      await pause(world.host.clock, 55_000);
      expect(warnings).to.deep.equal([]);
      await pause(world.host.clock, 10_000);
      expect(warnings).to.have.length(1);
      expect(warnings[0]).to.include("jobs of the queue 'bulk' have waited unread");
    }));

  it('takes turns with other machines while its starts wait for room', () => {
    const unloaded = new UnloadedMailboxes();
    for (const [sequence, name] of ['mail/1', 'mail/2', 'mail/3', 'cart/1', 'cart/2'].entries()) {
      const [machine, id] = name.split('/') as [string, string];
      unloaded.add({ operation: { kind: 'stop', machine, id } } as never, sequence);
    }
    const loaded: string[] = [];
    // There is room for only one at a time.
    for (let [next] = unloaded.inTurn(() => true); next !== undefined; [next] = unloaded.inTurn(() => true)) {
      loaded.push(next.key.join('/'));
      unloaded.delete(uniqueName(next.key));
    }
    expect(loaded).to.deep.equal(['mail/1', 'cart/1', 'mail/2', 'cart/2', 'mail/3']);
  });
});
