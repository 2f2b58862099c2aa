import { expect } from 'chai';
import { createSimulatedCluster } from 'synod/simulation';
import { driverOf } from '../../drive.ts';

describe('a store with a writeBehindMs of 0', () => {
  it('lets time pass while the disk has too many writes to take another', async () => {
    const settings = { writeBehindMs: 0 };
    const { cluster, world } = createSimulatedCluster({ protocol: 'eventual', nodes: 1, seed: 1, settings });
    const drive = driverOf(world);
    await drive(cluster.start());
    const client = await drive(cluster.client({ node: 0 }));
    await drive(client.put('first', 0));
    world.changePace('0', { turnMsMax: 0, flushMsMax: 200 });
    const puts: Promise<void>[] = [];
    for (let number = 0; number < 200; number++) {
      puts.push(client.put(`key ${number}`, number));
      await world.run(world.clock.now() + 0.25);
    }
    await drive(Promise.all(puts));
    expect(await drive(client.get('key 199'))).to.equal(199);
    await drive(cluster.close());
  });
});
