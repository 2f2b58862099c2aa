import type { Cluster } from '../../../../src/cluster/cluster.ts';
import { SimulatedSite } from './simulated-site.ts';
import type { List } from './site.ts';

export const FOUNDERS = [0, 1, 2];

const hostOf = (node: number): string => `host${node}:7400`;
const listOf = (nodes: readonly number[]): List =>
  Object.fromEntries(nodes.map((node) => [node, hostOf(node)]));
const isUp = (cluster: Cluster, node: number): boolean => cluster.nodes.includes(node) && cluster.isUp(node);

/** A simulated Raft cluster on several hosts, whose initial members are nodes 0, 1 and 2. */
export class Site extends SimulatedSite {
  launch(node: number): void {
    const joins = !FOUNDERS.includes(node);
    const list = listOf(joins ? [...FOUNDERS, node] : FOUNDERS);
    this.start(hostOf(node), { node: String(node), list, joins });
  }

  /** Opens a connection, and waits until it has reached the initial members and the nodes in `joining`. */
  async connectTo(joining: readonly number[]): Promise<Cluster> {
    const cluster = await this.connect(FOUNDERS.map(hostOf), 60_000, () => {});
    while (![...FOUNDERS, ...joining].every((node) => isUp(cluster, node))) await this.pause(100);
    return cluster;
  }

  /** Stops these nodes, and waits until the client has noticed. */
  async stopNodes(cluster: Cluster, nodes: readonly number[]): Promise<void> {
    for (const node of nodes) await this.stop(hostOf(node));
    while (nodes.some((node) => isUp(cluster, node))) await this.pause(1);
  }

  /** Restarts a node with an empty folder. Its disk is slow from then on, so that the repair can be observed. */
  async wipe(cluster: Cluster, node: number): Promise<void> {
    await this.stopNodes(cluster, [node]);
    this.putBack(hostOf(node), undefined);
    this.slowDisks.set(hostOf(node), 100);
    this.launch(node);
  }
}

/**
 * Runs `work` once for each seed, when the nodes in `joining` are waiting to be added. With an even seed, these nodes
 * have slow disks, and therefore remain learners for longer.
 */
export async function simulate(
  seeds: readonly number[],
  joining: readonly number[],
  work: (site: Site, cluster: Cluster, seed: number) => Promise<void>,
): Promise<void> {
  for (const seed of seeds) {
    const site = new Site('raft', seed);
    await site.run(async () => {
      for (const node of [...FOUNDERS, ...joining]) site.launch(node);
      await using cluster = await site.connectTo(joining);
      if (seed % 2 === 0) for (const node of joining) site.slowDisks.set(hostOf(node), 100);
      await work(site, cluster, seed);
    });
  }
}

export async function votersOf(cluster: Cluster): Promise<number[]> {
  await cluster.settled();
  const { nodes } = await cluster.status();
  return nodes.filter(({ member }) => member === 'voter').map(({ node }) => node);
}
