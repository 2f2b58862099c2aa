import { expect } from 'chai';
import {
  type Cluster,
  createActorSystem,
  createCluster,
  type EventualCluster,
  kv,
  openKeyValueStore,
} from 'synod';
import { moduleBeside } from '../../files.ts';

const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

/** Resolves when the nodes have sent no messages for 300 ms. */
async function waitUntilIdle(cluster: Cluster | EventualCluster): Promise<void> {
  for (let before = -1; ;) {
    const { messages } = await cluster.tally();
    if (messages === before) return;
    before = messages;
    await pause(300);
  }
}

for (const protocol of ['paxos', 'raft'] as const) {
  describe(`an idle cluster: ${protocol}`, () => {
    it('sends no messages, still serves requests, and replaces a crashed leader', async () => {
      await using cluster = await createCluster({
        protocol,
        nodes: 3,
        application: kv,
        journal: 'memory',
        onNodeEnded: () => {},
        restartsMax: 0,
      });
      const store = openKeyValueStore(await cluster.client());
      await store.put('a', '1');
      await waitUntilIdle(cluster);
      expect(await store.get('a')).to.equal('1');
      const { leader } = await cluster.status();
      await waitUntilIdle(cluster);
      await cluster.crash(leader!);
      await store.put('a', '2');
      expect(await store.get('a')).to.equal('2');
      expect((await cluster.status()).leader).not.to.equal(leader);
    });
  });
}

describe('an idle cluster: eventual', () => {
  it('sends no messages even during a partition, and converges when the partition heals', async () => {
    await using cluster = await createCluster({ protocol: 'eventual', nodes: 3, journal: 'memory' });
    const [alone, other] = await Promise.all([0, 1].map((node) => cluster.client({ node })));
    await waitUntilIdle(cluster);
    for (const node of [1, 2]) await cluster.disconnect(0, node);
    await alone!.put('a', '1');
    await other!.put('b', '2');
    await waitUntilIdle(cluster);
    expect(await other!.get('a')).to.equal(undefined);
    await waitUntilIdle(cluster);
    for (const node of [1, 2]) await cluster.connect(0, node);
    await cluster.stabilize();
    const get = async (node: number, key: string) => (await cluster.client({ node })).get(key);
    expect([await get(0, 'b'), await get(1, 'a'), await get(2, 'a')]).to.deep.equal(['2', '1', '1']);
  });
});

describe('an idle replicated actor system', () => {
  it('sends no messages, even though it checks its executors for hangs', async () => {
    await using system = await createActorSystem<typeof import('../durable/machines.ts')>({
      machines: moduleBeside('../durable/machines', import.meta.url),
      replicate: { protocol: 'raft', nodes: 3 },
      // This is short enough that the cluster would never be idle if the checks used messages.
      hungMs: 2500,
      onNodeEnded: () => {},
    });
    const counter = await system.start('counter', { id: 'a' });
    await waitUntilIdle(system.cluster);
    expect((await counter.ask({ type: 'add' })).context.count).to.equal(1);
  });
});
