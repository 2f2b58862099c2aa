import { readdirSync } from 'node:fs';
import { expect } from 'chai';
import {
  type Cluster,
  createCluster,
  type KeyValueStore,
  kv,
  openKeyValueStore,
  type SynodError,
} from 'synod';
import { createSimulatedCluster } from 'synod/simulation';
import { driverOf } from '../../drive.ts';
import { codeOf, errorCode, rejectionIfAny } from '../../errors.ts';
import { useTemporaryFolder } from '../../temporary-folder.ts';
import { until } from '../../until.ts';

const CONCURRENT_WRITES = 20;

/** Writes batches of new keys until stopped. Every write must succeed. */
function startWriter(store: KeyValueStore) {
  let stopped = false;
  let written = 0;
  const done = (async () => {
    while (!stopped) {
      const first = written;
      const keys = Array.from({ length: CONCURRENT_WRITES }, (_, index) => first + index);
      await Promise.all(keys.map((key) => store.put(`key-${key}`, `value-${key}`)));
      written += CONCURRENT_WRITES;
    }
  })();
  return {
    get written() {
      return written;
    },
    stop: async () => {
      stopped = true;
      await done;
      return written;
    },
  };
}

async function expectAll(store: KeyValueStore, count: number): Promise<void> {
  const found = new Map<string, unknown>();
  for await (const [key, value] of store.scan('key-')) found.set(key, value);
  expect(found.size).to.equal(count);
  for (let key = 0; key < count; key++) expect(found.get(`key-${key}`)).to.equal(`value-${key}`);
}

/** Checks that every node is a voter, and that all have applied the same commands. */
async function expectInSync(cluster: Cluster, nodes: readonly number[]): Promise<void> {
  await cluster.settled();
  const status = await cluster.status();
  expect(cluster.nodes).to.deep.equal(nodes);
  expect(status.nodes.map(({ node }) => node)).to.deep.equal(nodes);
  expect(status.nodes.map(({ member }) => member)).to.deep.equal(nodes.map(() => 'voter'));
  expect(new Set(status.nodes.map(({ applied }) => applied))).to.have.property('size', 1);
}

async function leaderOf(cluster: Cluster): Promise<number> {
  const { leader } = await cluster.status();
  if (leader === undefined) throw new Error('there is no leader');
  return leader;
}

describe('Raft membership with real threads and disks', () => {
  const folder = useTemporaryFolder();
  // These tests assert which node leads. With the default timeout, a busy host causes elections of its own.
  const settings = { electionTimeoutMs: 1000 };
  const options = { protocol: 'raft', nodes: 3, application: kv, settings } as const;

  it('adds, removes and replaces nodes under load without failing or losing a write', async () => {
    await using cluster = await createCluster({ ...options, dataDir: folder() });
    const store = openKeyValueStore(await cluster.client());
    const writer = startWriter(store);

    expect(await cluster.addNode()).to.equal(3);
    await cluster.transferLeadership(3);
    expect(await leaderOf(cluster)).to.equal(3);

    // Removing the leader makes it transfer leadership.
    await cluster.removeNode(3);
    expect(cluster.nodes).to.deep.equal([0, 1, 2]);
    expect(await leaderOf(cluster)).to.not.equal(3);

    const dead = (await leaderOf(cluster)) === 2 ? 1 : 2;
    await cluster.crash(dead);
    expect(await cluster.replaceNode(dead)).to.equal(4);
    const alive = await leaderOf(cluster);
    expect(await cluster.replaceNode(alive)).to.equal(5);

    const { length } = cluster.nodes;
    const next = cluster.nodes.find((node) => node !== alive)!;
    await cluster.crash(next);
    await cluster.removeNode(next);
    expect(cluster.nodes).to.have.length(length - 1);
    expect(await cluster.addNode()).to.equal(6);

    const written = await writer.stop();
    expect(written).to.be.above(0);
    await expectAll(store, written);
    await expectInSync(cluster, cluster.nodes);
    expect(readdirSync(folder()).filter((name) => /^\d+$/.test(name))).to.have.members(
      cluster.nodes.map(String),
    );
  });

  it('gives a new node the full state, so that it serves stale reads and counts towards a majority', async () => {
    await using cluster = await createCluster({ ...options, dataDir: folder() });
    const client = await cluster.client();
    const store = openKeyValueStore(client);
    const writer = startWriter(store);
    while (writer.written < 500) await store.get('key-0');
    const written = await writer.stop();
    await cluster.replaceNode(1);
    await cluster.settled();
    expect(await store.get(`key-${written - 1}`, { consistency: 'stale', node: 3 })).to.equal(
      `value-${written - 1}`,
    );
    await cluster.crash(2);
    await store.put('after', 'by nodes 0 and 3');
    await expectAll(store, written);
  });

  it('restores the latest membership when a data folder is reopened', async () => {
    const open = () => createCluster({ ...options, dataDir: folder() });
    let kept: number[];
    {
      await using cluster = await open();
      const store = openKeyValueStore(await cluster.client());
      await store.put('key-0', 'value-0');
      await cluster.addNode();
      // On a busy host, any node may have won an election.
      const leader = await leaderOf(cluster);
      const others = [0, 1, 2, 3].filter((node) => node !== leader);
      await cluster.removeNode(leader);
      await cluster.replaceNode(others[0]!);
      kept = others.slice(1);
      await store.put('key-1', 'value-1');
    }
    await using cluster = await open();
    await expectInSync(cluster, [...kept, 4]);
    const store = openKeyValueStore(await cluster.client());
    await expectAll(store, 2);
    expect(await cluster.addNode(), 'node numbers are never reused').to.equal(5);
  });

  it('abandons the addition of a node that is removed while its thread starts', async () => {
    await using cluster = await createCluster({ ...options, dataDir: folder() });
    const adding = codeOf(cluster.addNode());
    await until(() => cluster.nodes.includes(3));
    await cluster.removeNode(3);
    expect(await adding).to.equal('SYNOD_GIVEN_UP');
    await expectInSync(cluster, [0, 1, 2]);
  });

  it('transfers leadership to a node of its own choice when no target is given', async () => {
    await using cluster = await createCluster({ ...options, dataDir: folder() });
    const writer = startWriter(openKeyValueStore(await cluster.client()));
    const oldLeader = await leaderOf(cluster);
    await cluster.transferLeadership();
    expect(await leaderOf(cluster)).to.not.equal(oldLeader);
    await cluster.transferLeadership(oldLeader);
    expect(await leaderOf(cluster)).to.equal(oldLeader);
    expect(await writer.stop()).to.be.above(0);
  });
});

describe('a membership change', () => {
  async function openSimulated(protocol: 'paxos' | 'raft', nodes: number) {
    const { cluster, world } = createSimulatedCluster({ protocol, nodes, application: kv, seed: 1 });
    const drive = driverOf(world, 120_000);
    await drive(cluster.start());
    return { cluster, world, drive };
  }

  it('is rejected by Multi-Paxos and has no effect', async () => {
    const { cluster, drive } = await openSimulated('paxos', 3);
    for (const change of [
      () => cluster.addNode(),
      () => cluster.removeNode(1),
      () => cluster.replaceNode(1),
      () => cluster.transferLeadership(1),
    ]) {
      expect(await drive(codeOf(change()))).to.equal('SYNOD_UNSUPPORTED');
    }
    expect(cluster.nodes).to.deep.equal([0, 1, 2]);
  });

  it('never removes the last node, even if all nodes are removed concurrently', async () => {
    const alone = await openSimulated('raft', 1);
    expect(await alone.drive(codeOf(alone.cluster.removeNode(0)))).to.equal('SYNOD_BAD_OPTION');
    const { cluster, drive } = await openSimulated('raft', 2);
    const removals = [0, 1].map((node) => rejectionIfAny(cluster.removeNode(node)).then(errorCode));
    expect(await drive(Promise.all(removals))).to.deep.equal([undefined, 'SYNOD_BAD_OPTION']);
    const store = openKeyValueStore(await drive(cluster.client()));
    await drive(store.put('a', '1'));
    expect(await drive(store.get('a'))).to.equal('1');
    expect(cluster.nodes).to.deep.equal([1]);
  });

  it('is rejected for an unknown node, and on a closed cluster', async () => {
    const { cluster, drive } = await openSimulated('raft', 3);
    for (const change of [
      () => cluster.removeNode(9),
      () => cluster.replaceNode(9),
      () => cluster.transferLeadership(9),
    ]) {
      expect(await drive(codeOf(change()))).to.equal('SYNOD_NO_SUCH_NODE');
    }
    await drive(cluster[Symbol.asyncDispose]());
    for (const change of [
      () => cluster.addNode(),
      () => cluster.removeNode(1),
      () => cluster.transferLeadership(),
    ])
      expect(await codeOf(change())).to.equal('SYNOD_CLOSED');
  });

  it('fails without a majority, and succeeds once the majority is back', async () => {
    const { cluster, drive } = await openSimulated('raft', 3);
    await drive(Promise.all([cluster.crash(1), cluster.crash(2)]));
    expect(await drive(codeOf(cluster.addNode({ timeoutMs: 1000 })))).to.equal('SYNOD_NO_QUORUM');
    expect(await drive(codeOf(cluster.transferLeadership(0, { timeoutMs: 1000 })))).to.equal(
      'SYNOD_NO_QUORUM',
    );
    expect(cluster.nodes, 'the new node still exists').to.deep.equal([0, 1, 2, 3]);
    await drive(cluster.restart(1));
    await drive(cluster.removeNode(3));
    expect(await drive(cluster.addNode())).to.equal(4);
  });

  /** Adds a node that crashes while it is still a learner. */
  async function addCrashingNode(options?: { readonly signal?: AbortSignal }) {
    const { cluster, drive } = await openSimulated('raft', 3);
    let ended = () => {};
    const hasEnded = new Promise<void>((resolve) => {
      ended = resolve;
    });
    cluster.onNodeAdded((node) => void cluster.crash(node).then(ended));
    const adding = cluster.addNode(options).catch((error: SynodError) => error);
    await drive(hasEnded);
    return { cluster, drive, adding };
  }
  const SOON = { timeoutMs: 5000 };

  it('reports what it is waiting for, lets other changes overtake it, and then completes', async () => {
    const { cluster, drive, adding } = await addCrashingNode();
    expect((await drive(cluster.status())).changes).to.deep.equal([
      { what: 'adding node 3', waitsFor: 'node 3, which is down' },
    ]);
    await drive(cluster.transferLeadership(1, SOON));
    await drive(cluster.removeNode(0, SOON));
    await drive(cluster.restart(3));
    expect(await drive(adding)).to.equal(3);
    const { nodes, changes } = await drive(cluster.status());
    expect(nodes.map(({ node, member }) => [node, member])).to.deep.equal(
      [1, 2, 3].map((node) => [node, 'voter']),
    );
    expect(changes).to.deep.equal([]);
  });

  it('is abandoned when its new node is removed or its signal is aborted', async () => {
    const removed = await addCrashingNode();
    await removed.drive(removed.cluster.removeNode(3, SOON));
    expect(await removed.drive(removed.adding)).to.have.property('code', 'SYNOD_GIVEN_UP');
    expect(removed.cluster.nodes).to.deep.equal([0, 1, 2]);

    const controller = new AbortController();
    const { drive, adding, cluster } = await addCrashingNode({ signal: controller.signal });
    controller.abort();
    expect(await drive(adding)).to.have.property('code', 'SYNOD_GIVEN_UP');
    await drive(cluster.removeNode(3, SOON));
    expect(await drive(cluster.addNode({ ...SOON, signal: AbortSignal.abort() }).catch(String))).to.match(
      /was abandoned/,
    );
  });

  it('rejects the replacement of a node that has been replaced, and leaves no new node behind', async () => {
    const { cluster, drive } = await openSimulated('raft', 3);
    const outcomes = Promise.all([cluster.replaceNode(1), codeOf(cluster.replaceNode(1))]);
    expect(await drive(outcomes)).to.deep.equal([3, 'SYNOD_NO_SUCH_NODE']);
    await drive(expectInSync(cluster, [0, 2, 3]));
  });

  it('replaces a learner that has crashed', async () => {
    const { cluster, drive } = await openSimulated('raft', 3);
    const controller = new AbortController();
    const stop = cluster.onNodeAdded((node) => void cluster.crash(node));
    const adding = codeOf(cluster.addNode({ signal: controller.signal }));
    while ((await drive(cluster.status())).nodes[3]?.member !== 'learner');
    stop();
    controller.abort();
    await adding;
    expect(await drive(cluster.replaceNode(3))).to.equal(4);
    await drive(expectInSync(cluster, [0, 1, 2, 4]));
  });

  it('keeps the cluster available by not removing a node until the remaining voters have a majority', async () => {
    const { cluster, drive } = await openSimulated('raft', 3);
    const store = openKeyValueStore(await drive(cluster.client()));
    await drive(cluster.crash(2));
    expect(await drive(cluster.removeNode(1, SOON).catch(String))).to.include(
      'waiting for node 2, without which the remaining voters would have no majority',
    );
    await drive(store.put('a', '1'));
    await drive(Promise.all([cluster.removeNode(1), cluster.restart(2)]));
    await drive(expectInSync(cluster, [0, 2]));
  });

  it('does not count a silent node towards the majority that a removal needs', async () => {
    const { cluster, world, drive } = await openSimulated('raft', 3);
    const store = openKeyValueStore(await drive(cluster.client()));
    world.pause('2', 60_000);
    expect(await drive(cluster.removeNode(1, SOON).catch(String))).to.include('waiting for node 2, without');
    await drive(store.put('a', '1'));
  });

  it('reports a missing majority if the new voters lose theirs during the change', async () => {
    const { cluster, world, drive } = await openSimulated('raft', 3);
    world.dropMessages({ types: ['appendEntries'], receiver: '2' });
    const removing = codeOf(cluster.removeNode(1, SOON));
    while (!(await drive(cluster.report(1)))!.leader.members!.changing);
    await drive(cluster.crash(2));
    expect(await drive(removing)).to.equal('SYNOD_NO_QUORUM');
    expect(cluster.hasQuorum()).to.equal(false);
    world.dropMessages({ types: [] });
    await drive(cluster.restart(2));
    expect(cluster.hasQuorum()).to.equal(true);
    await drive(cluster.removeNode(1));
    await drive(expectInSync(cluster, [0, 2]));
  });

  it('names what it was waiting for in its timeout error', async () => {
    const { cluster, drive } = await openSimulated('raft', 3);
    cluster.onNodeAdded((node) => void cluster.crash(node));
    const refused = await drive(cluster.addNode({ timeoutMs: 500 }).catch(String));
    expect(refused).to.match(/adding node 3 \(waiting for node 3, which is down\) timed out after 500 ms/);
  });
});
