import { expect } from 'chai';
import type { Cluster } from '../../src/cluster/cluster.ts';
import { codeOf } from '../errors.ts';
import { SimulatedSite } from './support/operator/simulated-site.ts';
import type { List } from './support/operator/site.ts';

const SEEDS = [1, 2, 3];
const FOUNDERS = [0, 1, 2];

const hostOf = (node: number): string => `host${node}:7400`;
const listOf = (nodes: readonly number[]): List =>
  Object.fromEntries(nodes.map((node) => [node, hostOf(node)]));

/** A simulated Raft cluster on several hosts, whose initial members are nodes 0, 1 and 2. */
class Site extends SimulatedSite {
  launch(node: number): void {
    const joins = !FOUNDERS.includes(node);
    const list = listOf(joins ? [...FOUNDERS, node] : FOUNDERS);
    this.start(hostOf(node), { node: String(node), list, joins });
  }

  /** Stops these nodes, and waits until the client has noticed. */
  async stopNodes(cluster: Cluster, nodes: readonly number[]): Promise<void> {
    for (const node of nodes) await this.stop(hostOf(node));
    while (nodes.some((node) => cluster.isUp(node))) await this.pause(1);
  }
}

/** Runs `work` once for each seed, when the nodes in `joining` are waiting to be added. */
async function simulate(
  joining: readonly number[],
  work: (site: Site, cluster: Cluster) => Promise<void>,
): Promise<void> {
  for (const seed of SEEDS) {
    const site = new Site('raft', seed);
    await site.run(async () => {
      for (const node of FOUNDERS) site.launch(node);
      await using cluster = await site.connect(FOUNDERS.map(hostOf), 60_000, () => {});
      for (const node of joining) site.launch(node);
      const isUp = (node: number): boolean => cluster.nodes.includes(node) && cluster.isUp(node);
      while (![...FOUNDERS, ...joining].every(isUp)) await site.pause(100);
      await work(site, cluster);
    });
  }
}

async function votersOf(cluster: Cluster): Promise<number[]> {
  await cluster.settled();
  const { nodes } = await cluster.status();
  return nodes.filter(({ member }) => member === 'voter').map(({ node }) => node);
}

describe('a node that waits to join on another host', () => {
  it('replaces a leader that has just stopped', () =>
    simulate([3], async (site, cluster) => {
      const leader = (await cluster.status()).leader!;
      await site.stopNodes(cluster, [leader]);
      expect((await cluster.status()).leader).to.equal(undefined);
      expect(await cluster.replaceNode(leader)).to.equal(3);
      expect(await votersOf(cluster)).to.have.members([...FOUNDERS.filter((node) => node !== leader), 3]);
    }));

  it('is added during an election, which the status names as the reason for the wait', () =>
    simulate([3], async (site, cluster) => {
      await site.stopNodes(cluster, [(await cluster.status()).leader!]);
      const adding = cluster.addNode();
      expect((await cluster.status()).changes).to.deep.equal([
        { what: 'adding a new node', waitsFor: 'the election of a leader' },
      ]);
      expect(await adding).to.equal(3);
    }));

  it('is not added without a majority, and is added when the call is repeated with one', () =>
    simulate([3], async (site, cluster) => {
      await site.stopNodes(cluster, [0, 1]);
      await site.pause(5000);
      const startMs = site.now();
      const error = await cluster.addNode({ timeoutMs: 2000 }).catch((error: unknown) => error);
      expect(error).to.have.property('code', 'SYNOD_NO_QUORUM');
      expect(String(error)).to.include('waiting for a leader: no majority is up and connected');
      expect(site.now() - startMs).to.be.within(2000, 2100);
      site.launch(0);
      expect(await cluster.addNode()).to.equal(3);
    }));

  it('keeps waiting if the call is aborted before a leader is elected', () =>
    simulate([3], async (site, cluster) => {
      await site.stopNodes(cluster, [(await cluster.status()).leader!]);
      const controller = new AbortController();
      const adding = codeOf(cluster.addNode({ signal: controller.signal }));
      await site.pause(10);
      controller.abort();
      expect(await adding).to.equal('SYNOD_GIVEN_UP');
      await site.pause(10_000);
      expect(await votersOf(cluster)).to.have.members(FOUNDERS);
      expect(await cluster.addNode()).to.equal(3);
    }));

  it('is chosen by only one of two concurrent replacements', async () => {
    await simulate([3, 4], async (_, cluster) => {
      expect(await Promise.all([cluster.replaceNode(0), cluster.replaceNode(1)])).to.have.members([3, 4]);
      expect(await votersOf(cluster)).to.have.members([2, 3, 4]);
    });
    await simulate([3], async (_, cluster) => {
      const outcomes = await Promise.all([cluster.replaceNode(0), codeOf(cluster.replaceNode(1))]);
      expect(outcomes).to.deep.equal([3, 'SYNOD_NO_NEW_NODE']);
      expect(await votersOf(cluster)).to.have.members([1, 2, 3]);
    });
  });

  it('is required by addNode and replaceNode', () =>
    simulate([], async (_, cluster) => {
      expect(await codeOf(cluster.addNode())).to.equal('SYNOD_NO_NEW_NODE');
      expect(await codeOf(cluster.replaceNode(0))).to.equal('SYNOD_NO_NEW_NODE');
      expect(await votersOf(cluster)).to.have.members(FOUNDERS);
    }));
});
