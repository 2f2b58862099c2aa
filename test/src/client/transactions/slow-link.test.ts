import { expect } from 'chai';
import { CLIENTS } from '../../../../actors/core/host.ts';
import { createSimulatedCluster } from '../../../../src/tools/simulation/simulated-cluster.ts';

const VALUE_BYTES = 20_000;
const TRANSFER_MS = 4000;

describe('Large commits', () => {
  for (const coordinator of ['single', 'replicated'] as const) {
    it(`are repeated only if they are lost, with a ${coordinator} coordinator`, async () => {
      const { cluster, world } = createSimulatedCluster({ protocol: '2pc', coordinator, nodes: 3, seed: 1 });
      const finish = <Result>(promise: Promise<Result>) => world.runWhile(promise, 60_000);
      await finish(cluster.start());
      const client = await finish(cluster.client());
      const put = () => client.put('a', new Uint8Array(VALUE_BYTES));
      await finish(put());

      await cluster.degrade(0, 'clients', { lossProbability: 1 });
      const lost = put();
      await world.run(world.clock.now() + 1000);
      await cluster.degrade(0, 'clients', {});
      expect(await finish(lost)).to.equal('committed');

      for (const node of world.nodes) world.throttle(CLIENTS, node, VALUE_BYTES / TRANSFER_MS);
      for (let count = 0; count < 6; count++) expect(await finish(put())).to.equal('committed');
      await finish(cluster.close());
    });
  }
});
