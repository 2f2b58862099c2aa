import { expect } from 'chai';
import { assign, createMachine } from 'xstate';
import type { SimulatedHost } from '../../../actors/hosts/simulated/simulated-host.ts';
import { PROTOCOL_NAMES, type ProtocolName } from '../../../src/cluster/protocols.ts';
import { TestWorld } from '../../../src/durable/testing/test-world.ts';
import type { TestSystem } from '../../../src/durable/testing/types.ts';
import { kv, openKeyValueStore } from '../../../src/index.ts';
import { createSimulatedCluster } from '../../../src/simulation.ts';

/** Copies the disks of all nodes. Returns a function that puts the copies back. */
function copyDisks(host: SimulatedHost): () => void {
  const disks = host.nodes.flatMap((node) => [host.diskOf(node), host.storeDiskOf(node)]);
  const copies = disks.map(({ records }) => [...records.from('')]);
  return () => {
    for (const [index, disk] of disks.entries()) {
      disk.erase();
      for (const record of copies[index]!) disk.records.put(record);
    }
  };
}

async function startCluster(protocol: ProtocolName) {
  const { cluster, world } = createSimulatedCluster({ protocol, nodes: 3, application: kv, seed: 1 });
  const finish = <Value>(promise: Promise<Value>) => world.runWhile(promise, 60_000);
  async function whileStopped<Value>(work: () => Value): Promise<Value> {
    for (const node of [0, 1, 2]) await finish(cluster.crash(node));
    const value = work();
    await finish(Promise.all([0, 1, 2].map((node) => cluster.restart(node))));
    return value;
  }
  await finish(cluster.start());
  return {
    cluster,
    finish,
    connect: async () => openKeyValueStore(await finish(cluster.client())),
    /** Resolves with a function that restores the copy. */
    async copy() {
      const restore = await whileStopped(() => copyDisks(world));
      return () => whileStopped(restore);
    },
    [Symbol.asyncDispose]: () => finish(cluster.close()),
  };
}

const resultOrCode = (call: Promise<unknown>) => call.catch(({ code }) => code);

describe('a client that stays connected while the disks are restored from a copy', () => {
  for (const protocol of PROTOCOL_NAMES) {
    it(`does not share its session with a new client of ${protocol}`, async () => {
      await using running = await startCluster(protocol);
      const { connect, copy, finish } = running;
      const restore = await copy();
      const earlier = await connect();
      await finish(earlier.put('before', '1'));
      await restore();
      const later = await connect();
      await finish(later.put('lock', 'free'));
      const attempt = resultOrCode(earlier.compareAndSet('lock', 'free', 'earlier'));
      expect(await finish(attempt)).to.equal('SYNOD_SESSION_EXPIRED');
      expect(await finish(later.compareAndSet('lock', 'free', 'later'))).to.equal(true);
      expect(await finish(earlier.compareAndSet('lock', 'free', 'earlier'))).to.equal(false);
    });

    it(`gets a new session from ${protocol} if the copy lacks its latest operations`, async () => {
      await using running = await startCluster(protocol);
      const { connect, copy, finish } = running;
      const store = await connect();
      await finish(store.put('key', 'copied'));
      const restore = await copy();
      await finish(store.put('key', 'lost'));
      await restore();
      expect(await finish(resultOrCode(store.put('key', 'expired')))).to.equal('SYNOD_SESSION_EXPIRED');
      expect(await finish(store.compareAndSet('key', 'copied', 'new'))).to.equal(true);
    });

    it(`reaches the actors that ${protocol} replicates, although it has seen later runs`, async () => {
      const machine = createMachine({
        context: { count: 0 },
        on: { add: { actions: assign({ count: ({ context }) => context.count + 1 }) } },
      });
      const world = new TestWorld({ machines: { machine }, replicate: { protocol, nodes: 3 } });
      await using system = (await world.open()) as TestSystem;
      const actor = await system.start('machine', { id: 'a' });
      await system.advance(10_000);
      const restore = copyDisks(world.host);
      for (let run = 0; run < 3; run++) await system.crash();
      await actor.send({ type: 'add' });
      await world.crash(restore);
      await actor.send({ type: 'add' });
      expect((await actor.getSnapshot()).context).to.deep.equal({ count: 1 });
    });
  }

  it('changes the leader, although it has seen later terms', async () => {
    await using running = await startCluster('raft');
    const { cluster, copy, finish } = running;
    const restore = await copy();
    for (const node of [0, 1, 2, 0, 1, 2]) await finish(cluster.transferLeadership(node));
    await restore();
    await finish(cluster.transferLeadership(1));
    expect((await finish(cluster.status())).leader).to.equal(1);
  });
});
