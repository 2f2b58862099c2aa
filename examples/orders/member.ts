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

/**
 * Returns whether this member follows a leader and can vote. A rolling update stops the next member as soon
 * as this one is ready, so this one must count towards the majority by then.
 */
export async function isReady({ cluster }: Pick<ReplicatedActorSystem, 'cluster'>): Promise<boolean> {
  const report = await cluster.report(node);
  return report?.replica.leader !== undefined && report.replica.current && report.leader.hasVote;
}

/** Returns false if Synod has given up restarting this node. A restart would not help a node that lacks a majority. */
export function isAlive({ cluster }: Pick<ReplicatedActorSystem, 'cluster'>): boolean {
  return cluster.finalErrorOf(node) === undefined;
}
