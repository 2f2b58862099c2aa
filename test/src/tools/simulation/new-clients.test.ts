import { expect } from 'chai';
import { createSimulatedCluster } from '../../../../src/tools/simulation/index.ts';

const LIMIT_MS = 60_000;

describe('a new client of Paxos Commit', () => {
  for (const down of [[0], [0, 1, 2]])
    it(`commits without node 0 if it was created while the nodes ${down.join(', ')} were down`, async () => {
      const { cluster, world } = createSimulatedCluster({
        protocol: '2pc',
        coordinator: 'replicated',
        nodes: 3,
        seed: 1,
      });
      await using _ = cluster;
      await world.runWhile(cluster.start(), LIMIT_MS);
      for (const node of down) await world.runWhile(cluster.crash(node), LIMIT_MS);
      const client = await world.runWhile(cluster.client(), LIMIT_MS);
      const writing = client.put('key', 'value');
      for (const node of down.slice(1)) await world.runWhile(cluster.restart(node), LIMIT_MS);
      expect(await world.runWhile(writing, LIMIT_MS)).to.equal('committed');
    });
});
