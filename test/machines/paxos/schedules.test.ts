import { expect } from 'chai';
import type { PaxosSettings } from '../../../machines/paxos/settings.ts';
import { kv, openKeyValueStore } from '../../../src/index.ts';
import { createSimulatedCluster } from '../../../src/simulation.ts';

/** Starts a cluster in which every node has stored the value `old` of the key `a`. */
async function startedCluster(nodes: number, settings: Partial<PaxosSettings> = {}) {
  const options = { nodes, application: kv, seed: 1, settings, skipIdle: false, onWarning() {} };
  const { cluster, world } = createSimulatedCluster({ protocol: 'paxos', ...options });
  const finish = <Value>(promise: Promise<Value>) => world.runWhile(promise, 60_000);
  const pass = (ms: number) => world.run(world.clock.now() + ms);
  const sent = new Set<string>();
  world.trace((entry) => {
    if (entry.event === 'send')
      for (const type of entry.messages) sent.add(`${type} ${entry.from}>${entry.to}`);
  });
  await finish(cluster.start());
  const store = openKeyValueStore(await finish(cluster.client()));
  await finish(store.put('a', 'old'));
  await pass(500);
  return {
    cluster,
    world,
    store,
    finish,
    pass,
    /** Runs until a message such as `p2a 2>1` is sent. */
    untilSent(message: string) {
      sent.clear();
      return world.runUntil(() => sent.has(message), 3000);
    },
    cut(node: number, ...others: number[]): void {
      for (const other of others) {
        world.linkOneWay(`${node}`, `${other}`, false);
        world.linkOneWay(`${other}`, `${node}`, false);
      }
    },
    [Symbol.asyncDispose]: () => finish(cluster.close()),
  };
}

describe('a Multi-Paxos cluster', () => {
  it('accepts writes after the floor has passed slots that a new leader has yet to propose again', async () => {
    await using run = await startedCluster(3, { acceptedBytesMax: 1024 * 1024 });
    const { cluster, world, store, finish, pass } = run;
    // Node 2 misses more slots than fit in the window. The last one fills the leader's half of the log.
    world.dropMessages({ types: ['p2a', 'decisions', 'snapshotOffer'], receiver: '2' });
    for (let count = 0; count < 70; count++) await finish(store.put('a', `${count}`));
    await finish(store.put('large', '.'.repeat(600_000)));
    world.dropMessages({ types: ['progress', 'decisions', 'snapshotOffer'] });
    await pass(20);
    await finish(cluster.crash(0));
    await pass(2);
    world.dropMessages({ types: ['canvass', 'decisions', 'snapshotOffer'], receiver: '2' });
    await run.untilSent('p2a 2>1');
    // The replicas catch up and raise the floor while the first window waits for its votes.
    world.dropMessages({ types: ['p2b'], receiver: '2' });
    await finish(cluster.restart(0));
    await pass(400);
    world.dropMessages({ types: [] });
    await pass(500);
    await finish(store.put('a', 'new'));
    expect(await finish(store.get('a'))).to.equal('new');
  });

  it('accepts writes if its majority includes two nodes for which the third has recorded higher incarnations', async () => {
    await using run = await startedCluster(5);
    const { cluster, world, store, finish, pass, cut } = run;
    for (const node of [3, 4]) {
      const other = node === 3 ? 4 : 3;
      await finish(cluster.crash(node));
      world.forget(`${node}`);
      // Only node 2 records the incarnations of two interrupted recoveries.
      for (let attempt = 0; attempt < 2; attempt++) {
        world.mendLinks();
        cut(2, 0, 1, other);
        cut(node, 1);
        world.dropMessages({ types: ['readmit'] });
        await finish(cluster.restart(node));
        await pass(30);
        cut(node, 0, other);
        world.dropMessages({ types: [] });
        await pass(100);
        await finish(cluster.crash(node));
      }
      world.mendLinks();
      cut(2, 0, 1, 3, 4);
      await finish(cluster.restart(node));
      await pass(1000);
    }
    for (const node of [0, 1]) await finish(cluster.crash(node));
    world.mendLinks();
    await finish(store.put('a', 'new'));
    expect(await finish(store.get('a'))).to.equal('new');
  });

  it('accepts writes if the followers in its majority reach only the leader', async () => {
    await using run = await startedCluster(5, { acceptedBytesMax: 1024 * 1024 });
    const { cluster, store, finish, cut } = run;
    for (const node of [3, 4]) await finish(cluster.crash(node));
    cut(1, 2);
    for (let count = 0; count < 15; count++) await finish(store.put('large', '.'.repeat(100_000)));
    await finish(store.put('a', 'new'));
    expect(await finish(store.get('a'))).to.equal('new');
  });

  it('answers a read with the slots that were decided during an abandoned snapshot transfer', async () => {
    await using run = await startedCluster(3, { decisionBytesMax: 0 });
    const { cluster, world, store, finish, pass } = run;
    // Only node 0 learns the slot, and the other nodes wait for its snapshot.
    world.dropMessages({ types: ['decision', 'decisions', 'snapshotPiece'] });
    await finish(store.put('a', 'new'));
    await pass(200);
    await finish(cluster.crash(0));
    await pass(2);
    world.dropMessages({ types: [] });
    expect(await finish(store.get('a'))).to.equal('new');
  });

  for (const knowsFloor of [true, false]) {
    const floor = knowsFloor ? 'its own floor' : "only its peers' floor";
    it(`can lose a node once a node without its store is ready, if ${floor} rests on that store`, async () => {
      await using run = await startedCluster(3);
      const { cluster, world, store, finish, pass } = run;
      world.dropMessages({ types: ['p2a', 'decisions', 'snapshotOffer'], receiver: '2' });
      await finish(store.put('a', 'new'));
      await pass(30);
      if (!knowsFloor) for (const node of ['0', '2']) world.linkOneWay(node, '1', false);
      await pass(200);
      await finish(cluster.crash(1));
      world.mendLinks();
      world.rot('1', 'store', 0);
      await finish(cluster.restart(1));
      while (!(await finish(cluster.status())).nodes[1]!.ready) await pass(2);

      for (const node of [0, 1, 2]) await finish(cluster.crash(node));
      world.forget('0');
      world.dropMessages({ types: [] });
      for (const node of [1, 2, 0]) await finish(cluster.restart(node));
      expect(await finish(store.get('a'))).to.equal('new');
    });
  }

  it('can lose a node once a node without its store is ready, if a floor rises later on its old progress', async () => {
    // The node catches up one slot at a time.
    await using run = await startedCluster(3, { catchUpBytesMax: 1 });
    const { cluster, world, store, finish, pass, cut } = run;
    const statusOf1 = async () => (await finish(cluster.status())).nodes[1]!;
    const keep2Behind = () =>
      world.dropMessages({ types: ['decision', 'decisions', 'snapshotOffer'], receiver: '2' });
    // Nodes 0 and 2 accept the slot. Nodes 0 and 1 store it, and only node 2 hears of it, from node 1.
    world.linkOneWay('0', '1', false);
    keep2Behind();
    await finish(store.put('a', 'new'));
    world.mendLinks();
    await pass(70);
    world.dropMessages({ types: ['progress', 'decisions', 'snapshotOffer'] });
    const { applied } = await statusOf1();
    while ((await statusOf1()).durable !== applied) await pass(2);
    keep2Behind();
    cut(0, 1);
    world.linkOneWay('0', '2', false);
    await pass(42);

    await finish(cluster.crash(1));
    world.rot('1', 'store', 0);
    world.mendLinks();
    for (const node of ['0', '1']) world.linkOneWay(node, '2', false);
    await finish(cluster.restart(1));
    await pass(10);
    world.linkOneWay('0', '2', true);
    while (!(await statusOf1()).ready) await pass(2);
    await pass(90);

    for (const node of [0, 1, 2]) await finish(cluster.crash(node));
    world.forget('0');
    world.mendLinks();
    world.dropMessages({ types: [] });
    for (const node of [1, 2, 0]) await finish(cluster.restart(node));
    expect(await finish(store.get('a'))).to.equal('new');
  });
});
