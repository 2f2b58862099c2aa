import type { LinkDirection } from '../../../core/host.ts';

/** Both directions of a node's link to a peer or to clients, from the node's point of view. */
export interface PeerLink {
  readonly peer: string;
  readonly outbound: LinkDirection;
  readonly inbound: LinkDirection;
}

export const HEALTHY: LinkDirection = { connected: true, lossProbability: 0, delayMs: 0 };

/** The state of every link, per direction. Links are healthy by default. */
export class LinkTable {
  readonly #broken = new Map<string, LinkDirection>();

  change(from: string, to: string, changes: Partial<LinkDirection>): void {
    const direction = { ...this.direction(from, to), ...changes };
    const isHealthy = direction.connected && direction.lossProbability === 0 && direction.delayMs === 0;
    if (isHealthy) this.#broken.delete(keyOf(from, to));
    else this.#broken.set(keyOf(from, to), direction);
  }

  /** The directions that are disconnected or degraded. */
  get broken(): { readonly from: string; readonly to: string; readonly direction: LinkDirection }[] {
    return [...this.#broken].map(([key, direction]) => {
      const [from, to] = key.split('/') as [string, string];
      return { from, to, direction };
    });
  }

  direction(from: string, to: string): LinkDirection {
    return this.#broken.get(keyOf(from, to)) ?? HEALTHY;
  }

  /** Returns both directions of the link between a node and a peer. */
  link(node: string, peer: string): PeerLink {
    return { peer, outbound: this.direction(node, peer), inbound: this.direction(peer, node) };
  }

  /** Returns the peers with which a node has a broken direction. They may run in other processes. */
  brokenPeersOf(node: string): string[] {
    return this.broken
      .filter(({ from, to }) => from === node || to === node)
      .map(({ from, to }) => (from === node ? to : from));
  }

  /** Resets a removed node's links, because a later node with the same name is a different node. */
  forget(node: string): void {
    for (const key of [...this.#broken.keys()]) if (key.split('/').includes(node)) this.#broken.delete(key);
  }
}

/** Returns a unique key for a direction. Node names cannot contain a slash. */
function keyOf(from: string, to: string): string {
  return `${from}/${to}`;
}
