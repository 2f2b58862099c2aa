import { expect } from 'chai';
import { pause } from '../../../actors/core/world.ts';
import { SimulatedHost } from '../../../actors/hosts/simulated/simulated-host.ts';
import { Cluster } from '../../../src/cluster/cluster.ts';
import type { NodeStatus } from '../../../src/cluster/cluster-status.ts';
import { stateOf } from '../../../src/cluster/metrics/node-state.ts';
import { PROTOCOLS, type ProtocolName } from '../../../src/cluster/protocols.ts';
import { kv, openKeyValueStore } from '../../../src/index.ts';
import { driverOf } from '../../drive.ts';

async function startCluster(protocol: ProtocolName) {
  const nodes = ['0', '1', '2'];
  const program = PROTOCOLS[protocol].program({
    nodes,
    applications: [{ name: kv.name, module: kv.module }],
  });
  const host = new SimulatedHost({ nodes, seed: 1, program, network: { latencyMsMin: 4, latencyMsMax: 5 } });
  const cluster = new Cluster(protocol, host);
  const run = driverOf(host);
  await run(cluster.start());
  const store = openKeyValueStore(await run(cluster.client()));
  await run(store.put('colour', 'blue'));
  /** Returns the statuses that a node goes through before it is ready. */
  const untilReady = async (node: number): Promise<NodeStatus[]> => {
    const statuses: NodeStatus[] = [];
    for (;;) {
      const status = (await cluster.status()).nodes[node]!;
      if (status.ready) return statuses;
      statuses.push(status);
      await pause(host.clock, 1);
    }
  };
  const replace = async (node: number): Promise<void> => {
    await cluster.crash(node);
    host.forget(String(node));
    await cluster.restart(node);
  };
  return {
    host,
    cluster,
    store,
    run,
    untilReady,
    replace,
    [Symbol.asyncDispose]: () => run(cluster[Symbol.asyncDispose]()),
  };
}

for (const protocol of ['raft', 'paxos'] as const)
  describe(`the readiness of a ${protocol} node`, () => {
    for (const [wiped, next] of [
      [0, 1],
      [1, 0],
    ] as const)
      it(`lets the cluster lose node ${next} as soon as the wiped node ${wiped} is ready`, async () => {
        await using world = await startCluster(protocol);
        const { cluster, store, run, untilReady, replace } = world;
        await run(replace(wiped));
        const members = (await run(untilReady(wiped))).map(({ member }) => member);
        expect(members).to.include('learner');
        await run(cluster.crash(next));
        await run(store.put('size', 'large'));
        expect(await run(store.get('colour'))).to.equal('blue');
      });

    it('fails the health check of a wiped node that the leader alone cannot repair', async () => {
      await using world = await startCluster(protocol);
      const { host, cluster, run, replace } = world;
      await run(cluster.crash(2));
      await run(replace(1));
      await run(pause(host.clock, 50));
      expect((await run(stateOf(cluster, 1))).whyNotReady).to.include('has lost its data');
    });

    it('is false until a restarted node has caught up', async () => {
      await using world = await startCluster(protocol);
      const { host, cluster, store, run, untilReady } = world;
      await run(cluster.crash(2));
      for (let key = 0; key < 40; key++) await run(store.put(`${key}`, 'x'.repeat(200_000)));
      const { applied } = (await run(cluster.status())).nodes[0]!;
      await run(host.changeLink('2', '0', { delayMs: 30 }));
      await run(cluster.restart(2));
      await run(untilReady(2));
      expect((await run(cluster.status())).nodes[2]!.applied).to.be.at.least(applied!);
    });
  });
