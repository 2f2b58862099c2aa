import { expect } from 'chai';
import type { SynodError } from '../../../../actors/support/errors.ts';
import { errorCode, rejectionIfAny } from '../../../errors.ts';
import { raftOf } from '../../tools/simulation/support/raft-scene.ts';

const LIMIT_MS = 3000;

describe('membership changes in a simulated Raft cluster', () => {
  it('never reuse the number of a removed node', async () => {
    await using scene = await raftOf({});
    const { simulated } = scene;
    const { cluster } = simulated;
    await simulated.runWhile(cluster.removeNode(2), LIMIT_MS);
    const added = [cluster.addNode(), cluster.addNode()];
    expect(await simulated.runWhile(Promise.all(added), LIMIT_MS)).to.deep.equal([3, 4]);
    await simulated.runWhile(cluster.removeNode(4), LIMIT_MS);
    expect(await simulated.runWhile(cluster.replaceNode(3), LIMIT_MS)).to.equal(5);
    expect(cluster.nodes).to.deep.equal([0, 1, 5]);
  });

  it('reject the removal of the last voter when two removals race', async () => {
    await using scene = await raftOf({ nodes: 2 });
    const { simulated } = scene;
    const { cluster } = simulated;
    const both = Promise.all([0, 1].map((node) => rejectionIfAny(cluster.removeNode(node)).then(errorCode)));
    expect(await simulated.runWhile(both, LIMIT_MS)).to.deep.equal([undefined, 'SYNOD_BAD_OPTION']);
    const { decided } = simulated.invariants;
    await simulated.run(LIMIT_MS);
    expect(simulated.invariants.decided).to.equal(decided);
    await scene.put('key');
    expect(cluster.nodes).to.deep.equal([1]);
  });

  for (const [call, nodes] of [
    ['removeNode', [0, 1]],
    ['replaceNode', [0, 1, 3]],
  ] as const) {
    it(`stop the old node if \`${call}\` times out and then takes effect`, async () => {
      await using scene = await raftOf({});
      const { simulated } = scene;
      const { cluster, host } = simulated;
      host.dropMessages({ types: ['appendEntries'] });
      const change = rejectionIfAny(cluster[call](2, { timeoutMs: 100 })).then(errorCode);
      expect(await simulated.runWhile(change, LIMIT_MS)).to.equal('SYNOD_TIMEOUT');
      host.dropMessages({ types: [] });
      await simulated.run(LIMIT_MS);
      expect(cluster.nodes).to.deep.equal(nodes);
      expect(await simulated.runWhile(rejectionIfAny(cluster.removeNode(2)), LIMIT_MS)).to.equal(undefined);
    });
  }

  it('leave a cluster that settles when adding a node has timed out', async () => {
    await using scene = await raftOf({});
    const { simulated } = scene;
    const { cluster, host } = simulated;
    for (const node of ['0', '1', '2']) host.linkOneWay('clients', node, false);
    const added = cluster.addNode({ timeoutMs: 100 }).catch(({ code }: SynodError) => code);
    expect(await simulated.runWhile(added, LIMIT_MS)).to.equal('SYNOD_TIMEOUT');
    for (const node of ['0', '1', '2']) host.linkOneWay('clients', node, true);
    await scene.put('key');
    await scene.settle();
    const transferred = cluster.transferLeadership(3).catch(({ message }: SynodError) => message);
    expect(await simulated.runWhile(transferred, LIMIT_MS)).to.match(/to node 3: it is not a voter yet/);
    await simulated.runWhile(cluster.removeNode(3), LIMIT_MS);
    expect(cluster.nodes).to.deep.equal([0, 1, 2]);
  });
});
