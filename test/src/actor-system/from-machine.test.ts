import { expect } from 'chai';
import { fromMachine, kv, openActors, openKeyValueStore } from 'synod';
import { createSimulatedCluster } from 'synod/simulation';
import { pause } from '../../../actors/core/world.ts';
import { counters, pendingWork, selves, workers } from './counters.ts';
import { counter } from './machines.ts';

const LIMIT_MS = 60_000;

describe('fromMachine', () => {
  for (const protocol of ['raft', 'paxos'] as const) {
    it(`serves actors to several clients alongside other applications, across a failover: ${protocol}`, async () => {
      const { cluster, world } = createSimulatedCluster({
        protocol,
        nodes: 3,
        seed: 1,
        application: [kv, counters, workers],
      });
      const until = <Value>(work: Promise<Value>) => world.runWhile(work, LIMIT_MS);
      await until(cluster.start());
      const [firstClient, secondClient] = await until(Promise.all([cluster.client(), cluster.client()]));
      const firstActors = openActors(firstClient, counters);
      const secondActors = openActors(secondClient, counters);
      await until(openKeyValueStore(firstClient).put('a', 'b'));
      const actor = await until(firstActors.start({ id: 'a', input: { from: 5 } }));
      await until(actor.send({ type: 'add' }));
      await until(secondActors.get('a').send({ type: 'add' }));
      expect((await until(actor.ask({ type: 'add' }))).context.count).to.equal(8);

      const work = await until(openActors(secondClient, workers).start({ id: 'a' }));
      const waitForRuns = async (times: number) => {
        while (pendingWork.length < times) await pause(world.clock, 10);
      };
      await until(waitForRuns(1));
      const { leader } = await until(cluster.status());
      await until(cluster.crash(leader!));
      await until(waitForRuns(2));
      const [firstRun, secondRun] = pendingWork.splice(0);
      expect(secondRun!.key).to.equal(firstRun!.key);
      // The node that started the first run has crashed, so its result must be ignored.
      firstRun!.end('lost');
      secondRun!.end('done');
      expect(await until(work.output())).to.equal('done');
      expect((await until(secondActors.get('a').ask({ type: 'add' }))).context.count).to.equal(9);
      expect(await until(openKeyValueStore(secondClient).get('a'))).to.equal('b');
      const ids: string[] = [];
      await until(
        (async () => {
          for await (const id of firstActors.list()) ids.push(id);
        })(),
      );
      expect(ids).to.deep.equal(['a']);

      await until(firstClient[Symbol.asyncDispose]());
      const late = until(firstActors.get('a').send({ type: 'add' }));
      expect(await late.catch(({ code }: { code: string }) => code)).to.equal('SYNOD_CLOSED');
      await until(cluster[Symbol.asyncDispose]());
    });
  }

  it("returns snapshots in which the actor's reference to itself accepts events", async () => {
    const { cluster, world } = createSimulatedCluster({
      protocol: 'raft',
      nodes: 1,
      seed: 1,
      application: selves,
    });
    const until = <Value>(work: Promise<Value>) => world.runWhile(work, LIMIT_MS);
    await until(cluster.start());
    const actor = await until(openActors(await until(cluster.client()), selves).start({ id: 'a' }));
    (await until(actor.getSnapshot())).context.me.send({ type: 'add' });
    await until(actor.waitFor(({ context }) => context.count === 1));
    await until(cluster[Symbol.asyncDispose]());
  });

  it('serves the actors of all applications while a closing leader waits for a promise of one', async () => {
    const { cluster, world } = createSimulatedCluster({
      protocol: 'raft',
      nodes: 3,
      seed: 1,
      application: [counters, workers],
    });
    const until = <Value>(work: Promise<Value>) => world.runWhile(work, LIMIT_MS);
    await until(cluster.start());
    const client = await until(cluster.client());
    const actor = await until(openActors(client, counters).start({ id: 'a', input: { from: 0 } }));
    await until(openActors(client, workers).start({ id: 'a' }));
    await until(pause(world.clock, 100));
    const drained = world.drain(String((await until(cluster.status())).leader));
    await until(pause(world.clock, 100));
    await until(actor.ask({ type: 'add' }, { timeoutMs: 100 }));
    await until(drained);
    await until(cluster[Symbol.asyncDispose]());
    pendingWork.length = 0;
  });

  it('rejects a machine without a valid application name', () => {
    const createWithoutName = () => fromMachine(counter, { module: import.meta.url });
    expect(createWithoutName).to.throw('name').with.property('code', 'SYNOD_BAD_OPTION');
  });
});
