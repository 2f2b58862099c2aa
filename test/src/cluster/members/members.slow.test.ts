import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'chai';
import { type Cluster, connectCluster, openKeyValueStore } from 'synod';
import { WAIT_MS_MAX } from '../../../timeouts.ts';
import { Processes } from './processes.ts';

/** Polls until a leader is reported, since a busy node may respond late. */
async function leaderOf(cluster: Cluster): Promise<number> {
  for (;;) {
    const { leader } = await cluster.status();
    if (leader !== undefined) return leader;
  }
}

describe('a cluster with one process per node', () => {
  for (const protocol of ['raft', 'paxos'] as const) {
    it(`keeps serving when the leader's process is killed, and lets it rejoin: ${protocol}`, async () => {
      await using processes = await Processes.start(protocol, 3);
      const { members } = processes;
      await using cluster = await connectCluster({ members, onNodeEnded: () => {} });
      const store = openKeyValueStore(await cluster.client({ timeoutMs: WAIT_MS_MAX }));
      await store.put('colour', 'blue');

      const leader = await leaderOf(cluster);
      await processes.end(leader, 'SIGKILL');
      expect(await store.get('colour')).to.equal('blue');
      await store.put('colour', 'green');

      await processes.start(leader);
      await cluster.whenUp(leader);
      await cluster.settled();
      const { nodes } = await cluster.status();
      expect(nodes.map(({ up }) => up)).to.deep.equal([true, true, true]);
      expect(await store.get('colour', { consistency: 'stale', node: leader })).to.equal('green');
    });
  }

  it('replaces a member with a new node', async () => {
    await using processes = await Processes.start('raft', 3);
    const { members } = processes;
    await using cluster = await connectCluster({ members, onNodeEnded: () => {} });
    const store = openKeyValueStore(await cluster.client({ timeoutMs: WAIT_MS_MAX }));
    await store.put('colour', 'blue');
    await processes.add(3);
    while (!cluster.nodes.includes(3)) await pause(20);
    await cluster.whenUp(3);
    expect(await cluster.replaceNode(0)).to.equal(3);
    await processes.end(0, 'SIGKILL');
    await processes.end(1, 'SIGKILL');
    await store.put('colour', 'green');
    const { nodes } = await cluster.status();
    expect(nodes.map(({ node }) => node)).to.deep.equal([1, 2, 3]);
    // The remaining nodes eventually stop trying to connect to node 0.
    while (processes.peersOf(2).includes('0')) await pause(20);
  });

  it('commits transactions on all nodes or on none', async () => {
    await using processes = await Processes.start('2pc', 3);
    const { members } = processes;
    await using cluster = await connectCluster({ protocol: '2pc', members, onNodeEnded: () => {} });
    const client = await cluster.client({ timeoutMs: WAIT_MS_MAX });
    const transaction = client.begin();
    transaction.put('ann', '6');
    transaction.put('ben', '4');
    expect(await transaction.commit()).to.equal('committed');
    await cluster.settled();
    expect(await cluster.store(1)).to.deep.equal(await cluster.store(2));
  });

  it('eventually replicates a write to all servers', async () => {
    await using processes = await Processes.start('eventual', 2);
    const { members } = processes;
    await using cluster = await connectCluster({ protocol: 'eventual', members, onNodeEnded: () => {} });
    await Promise.all([cluster.whenUp(0), cluster.whenUp(1)]);
    const client = await cluster.client({ node: 0, timeoutMs: WAIT_MS_MAX });
    await client.put('colour', 'blue');
    await cluster.stabilize();
    await client.moveTo(1);
    expect(await client.get('colour')).to.equal('blue');
  });

  it('exits when all processes receive SIGTERM', async () => {
    await using processes = await Processes.start('raft', 3);
    await Promise.all([0, 1, 2].map((node) => processes.end(node, 'SIGTERM')));
  });
});
