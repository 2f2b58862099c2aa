import { expect } from 'chai';
import { kv, openKeyValueStore } from 'synod';
import { createSimulatedCluster } from 'synod/simulation';
import type { ServerContext } from '../../../../machines/raft/server-context.ts';

type Options = Parameters<typeof createSimulatedCluster>[0];

/** Starts a cluster whose leader is node 0, and commits one write on every node. */
async function started(nodes: number, settings: Options['settings'] = {}) {
  const seen = new Set<string>();
  const { cluster, world } = createSimulatedCluster({
    protocol: 'raft',
    nodes,
    application: kv,
    seed: 1,
    skipIdle: false,
    settings,
    trace: (record) => {
      if (record.event === 'send')
        for (const type of record.messages) seen.add(`${record.from}>${record.to} ${type}`);
    },
  });
  const finish = <T>(promise: Promise<T>): Promise<T> => world.runWhile(promise, 30_000);
  const pass = (ms: number): Promise<void> => world.run(world.clock.now() + ms);
  await finish(cluster.start());
  const store = openKeyValueStore(await finish(cluster.client({ timeoutMs: 20_000 })));
  await finish(store.put('x', 'old'));
  await pass(100);
  return {
    cluster,
    world,
    store,
    finish,
    pass,
    server: (node: number): ServerContext =>
      world.stateOf(`${node}`)!.actors.find(({ address }) => address === `${node}/server`)!.snapshot.context,
    /** Runs until a message such as `0>1 commit` is sent. */
    untilSent: (message: string): Promise<void> => {
      seen.clear();
      return world.runUntil(() => seen.has(message), 5000);
    },
    /** Connects the first node of each list to the others in that list, and cuts all other links between nodes. */
    linkOnly: async (...stars: readonly (readonly number[])[]): Promise<void> => {
      for (const a of cluster.nodes)
        for (const b of cluster.nodes.filter((node) => node > a)) {
          const isLinked = stars.some(
            (star) => [a, b].includes(star[0]!) && star.includes(a) && star.includes(b),
          );
          await (isLinked ? cluster.connect(a, b) : cluster.disconnect(a, b));
        }
    },
  };
}

describe('a Raft cluster on a forced schedule', () => {
  it('elects a leader after the last voter has crashed before the removal of the other was on disk', async () => {
    const { cluster, world, store, finish, pass, server } = await started(2);
    world.delayNext({ from: '1', to: '0', type: 'appended', delayMs: 20, isCopy: false });
    const removal = cluster.removeNode(1);
    await world.runUntil(() => server(1).log.configurations.length > 1, 5000);
    // Node 1 stores this write. Node 0 stores neither the write nor the configuration that follows it.
    world.changePace('0', { flushMsMax: 1e7 });
    const write = store.put('x', 'new');
    await pass(1000);
    await finish(cluster.crash(0));
    world.changePace('0', { flushMsMax: 1 });
    await finish(cluster.restart(0));
    await finish(Promise.all([write, removal]));
    expect(await finish(store.get('x'))).to.equal('new');
    await finish(cluster.close());
  });

  it('keeps a node running whose committed entry conflicts with the log of a deposed leader', async () => {
    const { cluster, world, store, finish, pass, server, untilSent, linkOnly } = await started(7, {
      catchUpBytesMax: 1,
      logKeptBytes: 1000,
      writeBehindMs: 5,
      snapshotIdleMs: 300,
      quorumTimeoutMs: 10_000,
    });
    // Node 5 misses a write and fetches it from node 6. A copy of its request is delayed.
    await linkOnly([0, 1, 2, 3, 4, 6], [5, 6]);
    world.delayNext({ from: '5', to: '6', type: 'fetch', delayMs: 3000, isCopy: true });
    await finish(store.put('y', 'large'.repeat(400)));
    await untilSent('5>6 fetch');
    const arrivalMs = world.clock.now() + 3000;
    await linkOnly(cluster.nodes, [5, 6]);
    await pass(400);

    // Only nodes 0 and 5 get the next write. Node 4 is elected, and appends another entry at the same index.
    await linkOnly([0, 5]);
    for (const node of cluster.nodes.slice(1)) await cluster.disconnect(node, 'clients');
    const write = store.put('x', 'new');
    await pass(20);
    await linkOnly([4, 2, 3, 6]);
    await world.runUntil(() => server(4).leader === '4', 5000);
    await linkOnly();

    // Node 0 is elected again and commits the write. Node 6 gets the write, but not the entry after it.
    await finish(cluster.crash(0));
    await finish(cluster.restart(0));
    await linkOnly([0, 1, 2, 3]);
    await untilSent('0>1 commit');
    await linkOnly([0, 1, 2, 3, 6]);
    await untilSent('6>0 appended');
    world.dropMessages({ types: ['appendEntries'], receiver: '6' });
    await pass(100);
    await linkOnly([0, 1, 2, 3]);

    // The late request gets node 5 a snapshot that ends with the write. Node 5 crashes before its log is compacted.
    world.dropMessages({ types: ['preVoteReply'], receiver: '5' });
    await world.run(arrivalMs - 5);
    await linkOnly([5, 6], [0, 1, 2, 3]);
    const { commitIndex } = server(5).log;
    await world.runUntil(() => server(5).log.commitIndex > commitIndex, 1000);
    await finish(cluster.crash(5));
    await finish(cluster.restart(5));
    expect(server(5).log.commitIndex).to.be.above(server(5).log.base.index);

    await linkOnly([4, 5], [0, 1, 2, 3]);
    await untilSent('4>5 appendEntries');
    await pass(500);
    expect(cluster.isUp(5)).to.equal(true);
    expect(server(5).leader).to.equal('4');

    await linkOnly(cluster.nodes);
    await finish(write);
    await pass(500);
    for (const node of [4, 5]) {
      await cluster.connect(node, 'clients');
      expect(await finish(store.get('x', { consistency: 'stale', node }))).to.equal('new');
    }
    await finish(cluster.close());
  });
});
