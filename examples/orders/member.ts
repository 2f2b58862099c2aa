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
  if (report === undefined) return false;
  const { replica, leader } = report;
  // A member that lost its volume is readmitted by a membership change, which needs both other members.
  return replica.leader !== undefined && replica.current && leader.hasVote && !leader.members?.changing;
}

/** Returns false if Synod has given up restarting this node. A restart would not help a node that lacks a majority. */
export function isAlive({ cluster }: Pick<ReplicatedActorSystem, 'cluster'>): boolean {
  return cluster.finalErrorOf(node) === undefined;
}
