import { expect } from 'chai';
import { fromMachine, kv, openActors, openKeyValueStore } from 'synod';
import { createSimulatedCluster, type SimulatedClusterOptions } from 'synod/simulation';
import { pause } from '../../../actors/core/world.ts';
import { driverOf } from '../../drive.ts';
import { counters, pendingWork, selves, workers } from './counters.ts';
import { counter } from './machines.ts';

const LIMIT_MS = 60_000;

async function startCluster(options: SimulatedClusterOptions) {
  const { cluster, world } = createSimulatedCluster({ seed: 1, ...options });
  const drive = driverOf(world, LIMIT_MS);
  await drive(cluster.start());
  return { cluster, world, drive };
}

describe('fromMachine', () => {
  for (const protocol of ['raft', 'paxos'] as const) {
    it(`serves actors to several clients alongside other applications, across a failover: ${protocol}`, async () => {
      const { cluster, world, drive } = await startCluster({
        protocol,
        nodes: 3,
        application: [kv, counters, workers],
      });
      const [firstClient, secondClient] = await drive(Promise.all([cluster.client(), cluster.client()]));
      const firstActors = openActors(firstClient, counters);
      const secondActors = openActors(secondClient, counters);
      await drive(openKeyValueStore(firstClient).put('a', 'b'));
      const actor = await drive(firstActors.start({ id: 'a', input: { from: 5 } }));
      await drive(actor.send({ type: 'add' }));
      await drive(secondActors.get('a').send({ type: 'add' }));
      expect((await drive(actor.ask({ type: 'add' }))).context.count).to.equal(8);

      const work = await drive(openActors(secondClient, workers).start({ id: 'a' }));
      const waitForRuns = async (times: number) => {
        while (pendingWork.length < times) await pause(world.clock, 10);
      };
      await drive(waitForRuns(1));
      const { leader } = await drive(cluster.status());
      await drive(cluster.crash(leader!));
      await drive(waitForRuns(2));
      const [firstRun, secondRun] = pendingWork.splice(0);
      expect(secondRun!.key).to.equal(firstRun!.key);
      // The node that started the first run has crashed, so its result must be ignored.
      firstRun!.end('lost');
      secondRun!.end('done');
      expect(await drive(work.output())).to.equal('done');
      expect((await drive(secondActors.get('a').ask({ type: 'add' }))).context.count).to.equal(9);
      expect(await drive(openKeyValueStore(secondClient).get('a'))).to.equal('b');
      const ids: string[] = [];
      await drive(
        (async () => {
          for await (const id of firstActors.list()) ids.push(id);
        })(),
      );
      expect(ids).to.deep.equal(['a']);

      await drive(firstClient[Symbol.asyncDispose]());
      const late = drive(firstActors.get('a').send({ type: 'add' }));
      expect(await late.catch(({ code }: { code: string }) => code)).to.equal('SYNOD_CLOSED');
      await drive(cluster[Symbol.asyncDispose]());
    });
  }

  it("returns snapshots in which the actor's reference to itself accepts events", async () => {
    const { cluster, drive } = await startCluster({ protocol: 'raft', nodes: 1, application: selves });
    const actor = await drive(openActors(await drive(cluster.client()), selves).start({ id: 'a' }));
    (await drive(actor.getSnapshot())).context.me.send({ type: 'add' });
    await drive(actor.waitFor(({ context }) => context.count === 1));
    await drive(cluster[Symbol.asyncDispose]());
  });

  it("limits a call by its own timeout, and not by the client's", async () => {
    const { cluster, world, drive } = await startCluster({
      protocol: 'raft',
      nodes: 1,
      application: counters,
    });
    const actors = openActors(await drive(cluster.client({ timeoutMs: 1_000 })), counters);
    await drive(cluster.crash(0));
    for (const [options, expectedMs] of [
      [{}, 10_000],
      [{ timeoutMs: 3_000 }, 3_000],
    ] as const) {
      const startMs = world.clock.now();
      const start = drive(actors.start({ id: 'a', input: { from: 0 }, ...options }));
      expect(await start.catch(({ code }: { code: string }) => code)).to.equal('SYNOD_TIMEOUT');
      expect(world.clock.now() - startMs).to.be.within(expectedMs, expectedMs + 500);
    }
    await drive(cluster[Symbol.asyncDispose]());
  });

  it('serves the actors of all applications while a closing leader waits for a promise of one', async () => {
    const { cluster, world, drive } = await startCluster({
      protocol: 'raft',
      nodes: 3,
      application: [counters, workers],
    });
    const client = await drive(cluster.client());
    const actor = await drive(openActors(client, counters).start({ id: 'a', input: { from: 0 } }));
    await drive(openActors(client, workers).start({ id: 'a' }));
    await drive(pause(world.clock, 100));
    const drained = world.drain(String((await drive(cluster.status())).leader));
    await drive(pause(world.clock, 100));
    await drive(actor.ask({ type: 'add' }, { timeoutMs: 100 }));
    await drive(drained);
    await drive(cluster[Symbol.asyncDispose]());
    pendingWork.length = 0;
  });

  it('rejects a machine without a valid application name', () => {
    const createWithoutName = () => fromMachine(counter, { module: import.meta.url });
    expect(createWithoutName).to.throw('name').with.property('code', 'SYNOD_BAD_OPTION');
  });
});
