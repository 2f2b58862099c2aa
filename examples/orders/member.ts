import type { ReplicatedActorSystem, ReplicateMemberOptions } from 'synod';

const { MEMBERS, MEMBER, LISTEN, TLS } = process.env;
const node = Number.parseInt(MEMBER ?? '', 10);

/** The options with which this process is one of several members, or undefined if it runs alone. */
export const replicate: ReplicateMemberOptions | undefined = MEMBERS
  ? {
      protocol: 'raft',
      node,
      // Each member runs a share of the actors.
      partitions: 48,
      members: { ...MEMBERS.split(/\s*,\s*/) },
      ...(LISTEN && { listen: LISTEN }),
      ...(TLS && { tls: TLS }),
    }
  : undefined;

/** Returns whether this member counts towards the majority. A rolling update then stops the next member. */
export async function isReady({ cluster }: Pick<ReplicatedActorSystem, 'cluster'>): Promise<boolean> {
  return (await cluster.status()).nodes.some((status) => status.node === node && status.ready);
}

/** Returns false if Synod has given up restarting this node. A restart would not help a node that lacks a majority. */
export function isAlive({ cluster }: Pick<ReplicatedActorSystem, 'cluster'>): boolean {
  return cluster.finalErrorOf(node) === undefined;
}
