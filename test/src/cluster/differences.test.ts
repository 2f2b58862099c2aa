import { expect } from 'chai';
import { type Cluster, kv, openKeyValueStore, type SynodError } from 'synod';
import { createSimulatedCluster } from 'synod/simulation';
import { pause } from '../../../actors/core/world.ts';
import { driverOf } from '../../drive.ts';
import { randomNumbers } from './programs/random-numbers.ts';

const LIMIT_MS = 60_000;

describe('divergence detection', () => {
  for (const protocol of ['raft', 'paxos'] as const) {
    it(`reports a non-deterministic application after all nodes have restarted: ${protocol}`, async () => {
      const warnings: SynodError[] = [];
      const { cluster, world } = createSimulatedCluster({
        protocol,
        nodes: 3,
        seed: 1,
        application: [kv, randomNumbers],
        onWarning: (warning) => void warnings.push(warning as SynodError),
      });
      const drive = driverOf(world, LIMIT_MS);
      const differences = async ({ status }: Pick<Cluster, 'status'> = cluster) =>
        (await drive(status.call(cluster))).differences;
      await drive(cluster.start());
      const client = await drive(cluster.client());
      await drive(openKeyValueStore(client).put('a', 'b'));
      await drive(client.execute(randomNumbers, 'constant'));
      for (const node of cluster.nodes) {
        await drive(cluster.crash(node));
        await drive(cluster.restart(node));
      }
      await drive(client.execute(randomNumbers, 'constant'));
      await drive(pause(world.clock, 1000));
      expect(await differences()).to.deep.equal([]);

      for (let time = 0; time < 3; time++) await drive(client.execute(randomNumbers, 'draw'));
      await drive(pause(world.clock, 1000));
      const found = await differences();
      expect(found.map(({ application }) => application)).to.deep.equal(['random-numbers', 'random-numbers']);
      expect(warnings.map(({ code }) => code)).to.deep.equal([
        'SYNOD_REPLICAS_DIFFER',
        'SYNOD_REPLICAS_DIFFER',
      ]);
      expect(warnings[0]!.message).to.match(/"random-numbers" has different data on node \d and node \d/);
      expect(warnings[0]!.message).to.include('(version 7)');
      await drive(cluster[Symbol.asyncDispose]());
    });
  }
});
