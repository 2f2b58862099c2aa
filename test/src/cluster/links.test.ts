import { expect } from 'chai';
import { kv, openKeyValueStore } from 'synod';
import { createSimulatedCluster } from 'synod/simulation';
import type { LinkEndpoint } from '../../../src/cluster/link-controls.ts';
import { codeOf } from '../../errors.ts';

describe('link fault injection', () => {
  it('adds the configured delay in a simulation, and removes it on reset', async () => {
    const { cluster, world } = createSimulatedCluster({
      protocol: 'paxos',
      nodes: 3,
      application: kv,
      seed: 1,
    });
    await using _ = cluster;
    await world.runWhile(cluster.start(), 1000);
    const store = openKeyValueStore(await world.runWhile(cluster.client(), 1000));
    const timeOfPut = async () => {
      const startMs = world.clock.now();
      await world.runWhile(store.put('key', 'value'), 1000);
      return world.clock.now() - startMs;
    };
    expect(await timeOfPut()).to.be.below(50);
    for (const [a, b] of linksOf(cluster.nodes)) await cluster.degrade(a, b, { delayMs: 25 });
    // Four hops: to the leader, to an acceptor, and back.
    expect(await timeOfPut()).to.be.within(100, 150);
    for (const [a, b] of linksOf(cluster.nodes)) await cluster.degrade(a, b, {});
    expect(await timeOfPut()).to.be.below(50);
  });

  it('reports a one-way cut in the status, and restores both directions on connect', async () => {
    const { cluster, world } = createSimulatedCluster({ protocol: '2pc', nodes: 3, seed: 1 });
    await using _ = cluster;
    await world.runWhile(cluster.start(), 1000);
    const cut = async () => (await world.runWhile(cluster.status(), 1000)).cut;
    await cluster.disconnect(2, 1, { oneWay: true });
    expect(await cut()).to.deep.equal([[1, 2]]);
    await cluster.disconnect(1, 2, { oneWay: true });
    expect(await cut()).to.deep.equal([[1, 2]]);
    await cluster.connect(1, 2, { oneWay: true });
    expect(await cut()).to.deep.equal([[1, 2]]);
    await cluster.disconnect(0, 2);
    await cluster.connect(1, 2);
    expect(await cut()).to.deep.equal([[0, 2]]);
  });

  it('cuts the link between the clients and a node', async () => {
    const { cluster, world } = createSimulatedCluster({ protocol: 'eventual', nodes: 2, seed: 1 });
    await using _ = cluster;
    await world.runWhile(cluster.start(), 1000);
    const client = await cluster.client({ node: 0, timeoutMs: 100 });
    await world.runWhile(client.put('key', 'first'), 1000);
    // The server receives and applies the request, but its response is lost.
    await cluster.disconnect(0, 'clients', { oneWay: true });
    expect(await codeOf(world.runWhile(client.put('key', 'second'), 1000))).to.equal('SYNOD_TIMEOUT');
    await cluster.connect(0, 'clients');
    expect(await world.runWhile(client.get('key'), 1000)).to.equal('second');
    await cluster.disconnect('clients', 0);
    expect(await codeOf(world.runWhile(client.put('key', 'third'), 1000))).to.equal('SYNOD_TIMEOUT');
    await cluster.connect('clients', 0);
    expect(await world.runWhile(client.get('key'), 1000)).to.equal('second');
  });

  it('rejects an invalid loss probability, delay, node or fourth argument', async () => {
    const { cluster, world } = createSimulatedCluster({ protocol: 'eventual', nodes: 2, seed: 1 });
    await using _ = cluster;
    await world.runWhile(cluster.start(), 1000);
    for (const bad of [{ lossProbability: 1.1 }, { lossProbability: Number.NaN }, { delayMs: -1 }])
      expect(await codeOf(cluster.degrade(0, 1, bad))).to.equal('SYNOD_BAD_OPTION');
    expect(await codeOf(cluster.degrade(0, 1, {}, { oneWay: true } as never))).to.equal('SYNOD_BAD_OPTION');
    expect(await codeOf(cluster.degrade(0, 7, {}))).to.equal('SYNOD_NO_SUCH_NODE');
  });
});

function linksOf(nodes: readonly number[]): [LinkEndpoint, LinkEndpoint][] {
  const ends: readonly LinkEndpoint[] = ['clients', ...nodes];
  return ends.flatMap((a, index) => ends.slice(index + 1).map((b): [LinkEndpoint, LinkEndpoint] => [a, b]));
}
