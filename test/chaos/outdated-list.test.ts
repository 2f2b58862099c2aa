import { expect } from 'chai';
import { SimulatedSite } from './support/operator/simulated-site.ts';
import type { List } from './support/operator/site.ts';

const TIMEOUT_MS = 60_000;

const hostOf = (node: number): string => `host${node}:7400`;
const listOf = (...nodes: number[]): List => Object.fromEntries(nodes.map((node) => [node, hostOf(node)]));

/** A simulated Raft cluster whose initial members are nodes 0, 1 and 2. */
class Site extends SimulatedSite {
  launch(node: number, list = listOf(0, 1, 2), joins = false): void {
    this.start(hostOf(node), { node: String(node), list, joins });
  }

  /**
   * Bootstraps the cluster, replaces nodes 0 and 1 with nodes 3 and 4, and stops node 2. Returns a copy of
   * node 2's folder from before the replacements.
   */
  async replaceTwo(): Promise<ReturnType<SimulatedSite['copy']>> {
    for (const node of [0, 1, 2]) this.launch(node);
    await using cluster = await this.connect([hostOf(2)], TIMEOUT_MS, () => {});
    const copy = this.copy(hostOf(2));
    for (const old of [0, 1]) {
      this.launch(old + 3, listOf(old + 1, old + 2, old + 3), true);
      while (!cluster.nodes.includes(old + 3) || !cluster.isUp(old + 3)) await this.pause(100);
      await cluster.replaceNode(old, { timeoutMs: TIMEOUT_MS });
      while (this.isRunning(hostOf(old))) await this.pause(100);
    }
    await this.stop(hostOf(2));
    // Let the members reach their maximum reconnect backoff.
    await this.pause(10_000);
    this.reports.length = 0;
    return copy;
  }

  launchWiped(...nodes: number[]): void {
    for (const node of nodes) {
      this.putBack(hostOf(node), undefined);
      this.launch(node);
    }
  }

  logOf(node: number): string {
    const reports = this.reports.filter(({ host }) => host === hostOf(node));
    return reports.map(({ code, message }) => `${code}: ${message}`).join('\n');
  }

  hasIdentity(node: number): boolean {
    return this.copy(hostOf(node)).record !== undefined;
  }
}

function simulate(seed: number, work: (site: Site) => Promise<void>): Promise<void> {
  const site = new Site('raft', seed);
  return site.run(() => work(site));
}

describe('empty nodes', () => {
  it('bootstrap a cluster without delay when all listed members are up', () =>
    simulate(1, async (site) => {
      site.launchWiped(0, 1, 2);
      await site.pause(500);
      expect([0, 1, 2].filter((node) => site.hasIdentity(node))).to.deep.equal([0, 1, 2]);
    }));

  it('bootstrap a cluster after three seconds when only a majority is up', () =>
    simulate(1, async (site) => {
      site.launchWiped(0, 1);
      await site.pause(2900);
      expect([0, 1].filter((node) => site.hasIdentity(node))).to.deep.equal([]);
      await site.pause(1000);
      expect([0, 1].filter((node) => site.hasIdentity(node))).to.deep.equal([0, 1]);
    }));
});

describe('a node with a newer list of members than it has stored', () => {
  /** Replaces node 0 with node 3 while node 2 is down, and stops all nodes. */
  async function replaceWithoutTwo(site: Site): Promise<void> {
    site.launchWiped(0, 1, 2);
    await using cluster = await site.connect([hostOf(1)], TIMEOUT_MS, () => {});
    await site.pause(1000);
    await site.stop(hostOf(2));
    site.launch(3, listOf(1, 2, 3), true);
    while (!cluster.nodes.includes(3) || !cluster.isUp(3)) await site.pause(100);
    await cluster.replaceNode(0, { timeoutMs: TIMEOUT_MS });
    await site.pause(3000);
    for (const node of [0, 1, 3]) await site.stop(hostOf(node));
  }

  it('waits for a peer to confirm the list if it starts first', () =>
    simulate(1, async (site) => {
      await replaceWithoutTwo(site);
      site.launch(2, listOf(1, 2, 3));
      await site.pause(10_000);
      expect(site.logOf(2)).to.match(/SYNOD_WAITING.*confirms its list.*`replace 0`/);
      site.launch(3, listOf(1, 2, 3));
      await using cluster = await site.connect([hostOf(2)], TIMEOUT_MS, () => {});
      expect(cluster.isUp(2)).to.equal(true);
    }));

  it('waits if it is empty, and reaches only a peer that has missed the change', () =>
    simulate(1, async (site) => {
      await replaceWithoutTwo(site);
      site.launch(2);
      site.putBack(hostOf(3), undefined);
      site.launch(3, listOf(1, 2, 3));
      await site.pause(10_000);
      site.launch(1, listOf(1, 2, 3));
      await site.pause(10_000);
      expect(site.logOf(3)).to.contain('SYNOD_REJOINING');
    }));

  for (const restarted of [
    [1, 2],
    [0, 1, 2],
  ])
    it(`starts after a crash that directly follows a removal, together with the nodes ${restarted}`, async () => {
      for (const seed of [1, 2, 3])
        await simulate(seed, async (site) => {
          site.launchWiped(0, 1, 2);
          await using first = await site.connect([hostOf(1)], TIMEOUT_MS, () => {});
          await site.pause(1000);
          await first.removeNode(0);
          for (const node of [0, 1, 2]) await site.stop(hostOf(node));
          for (const node of restarted) site.launch(node, node === 0 ? listOf(0, 1, 2) : listOf(1, 2));
          await using cluster = await site.connect([hostOf(1)], TIMEOUT_MS, () => {});
          await using _client = await cluster.client();
        });
    });

  it('fails if the journals of all voters contradict the list', () =>
    simulate(1, async (site) => {
      await replaceWithoutTwo(site);
      for (const node of [1, 2, 3]) site.launch(node, listOf(1, 2, 3, 9));
      await site.pause(10_000);
      expect([1, 2, 3].map((node) => site.logOf(node)).join()).to.contain('SYNOD_MEMBERS_DIFFER');
    }));

  it('fails once a running majority contradicts the list', () =>
    simulate(1, async (site) => {
      await replaceWithoutTwo(site);
      site.launch(2, listOf(1, 2, 9));
      for (const node of [1, 3]) site.launch(node, listOf(1, 2, 3));
      await site.pause(10_000);
      expect(site.logOf(2)).to.contain('SYNOD_MEMBERS_DIFFER');
    }));
});

describe('a node with an outdated list of members', () => {
  for (const headStartMs of [0, 5000])
    it(`rejoins after a wipe, although a wiped removed node started ${headStartMs} ms earlier`, () =>
      simulate(1, async (site) => {
        await site.replaceTwo();
        site.launchWiped(0);
        await site.pause(headStartMs);
        site.launchWiped(2);
        await site.pause(10_000);
        expect(site.logOf(2)).to.contain('SYNOD_REJOINING');
        expect(site.logOf(0)).to.contain('SYNOD_NODE_REMOVED');
        expect(site.hasIdentity(0)).to.equal(false);
      }));

  it('does not bootstrap a cluster while a member that it cannot reach connects to it', () =>
    simulate(1, async (site) => {
      await site.replaceTwo();
      for (const node of [3, 4]) await site.stop(hostOf(node));
      site.launch(3, { ...listOf(2, 4), 3: 'unreachable:7400' });
      site.launchWiped(0, 2);
      await site.pause(10_000);
      expect([0, 2].filter((node) => site.hasIdentity(node))).to.deep.equal([]);
      expect(site.logOf(2)).to.match(/a cluster may already exist.*node 3 at unreachable:7400/);
    }));

  it('is reported by both clusters if it bootstrapped a second cluster while the members were down', () =>
    simulate(1, async (site) => {
      await site.replaceTwo();
      for (const node of [3, 4]) await site.stop(hostOf(node));
      site.launchWiped(0, 2);
      await site.pause(5000);
      site.launch(3, listOf(2, 3, 4));
      await site.pause(5000);
      for (const node of [2, 3])
        expect(site.logOf(node)).to.match(/SYNOD_PEER_REFUSED.*does not belong to the cluster/);
    }));

  it('names the added member that it waits for after a rollback', () =>
    simulate(1, async (site) => {
      const copy = await site.replaceTwo();
      await site.stop(hostOf(4));
      site.putBack(hostOf(2), copy);
      site.launch(2);
      await site.pause(15_000);
      expect(site.logOf(2)).to.contain('a majority with data, and is missing node 4 at host4:7400 (connect');
    }));
});
