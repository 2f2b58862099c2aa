import { expect } from 'chai';
import { kv, openKeyValueStore } from 'synod';
import { createSimulatedCluster } from 'synod/simulation';
import { measureFailover } from '../../../../src/tools/bench/failover.ts';
import { driverOf } from '../../../drive.ts';

describe('measureFailover', () => {
  it('waits for a leader if it starts during an election, and crashes that leader', async () => {
    const { cluster, world } = createSimulatedCluster({
      protocol: 'raft',
      nodes: 3,
      application: kv,
      seed: 1,
    });
    const drive = driverOf(world);
    await drive(cluster.start());
    const store = openKeyValueStore(await drive(cluster.client()));
    await drive(Promise.all(cluster.nodes.map((node) => cluster.crash(node))));
    await drive(Promise.all(cluster.nodes.map((node) => cluster.restart(node))));
    expect((await drive(cluster.status())).leader).to.equal(undefined);
    const workload = { keyCount: 1, key: () => 'key', value: () => 'value' };
    expect(await drive(measureFailover(cluster, store, workload))).to.be.above(0);
    // One election follows the restart, and another follows the crash.
    expect((await drive(cluster.report(0)))!.leader.term).to.be.at.least(3);
  });
});
