import type { AnyCluster } from '../any-cluster.ts';
import { Cluster } from '../cluster.ts';
import { NO_LEADER, whyNotReady } from '../cluster-status.ts';
import { EventualCluster } from '../eventual/eventual-cluster.ts';
import { ProgramCluster } from '../programs/program-cluster.ts';
import type { TransactionCluster } from '../transactions/transaction-cluster.ts';

/** The state of a node for monitoring. Fields that do not apply to its protocol are undefined. */
export interface NodeState {
  /** Why the node is not serving, or undefined if it is. */
  readonly problem: string | undefined;
  /** Why the node is not ready. It may be serving nevertheless. */
  readonly whyNotReady?: string | undefined;
  readonly leads?: boolean;
  readonly term?: number;
  /**
   * The log position up to which the node has applied commands. `durable` is the same position for the state
   * on disk.
   */
  readonly applied?: number;
  readonly durable?: number;
  readonly voters?: number;
  readonly learners?: number;
  readonly tombstones?: number;
}

const UNRESPONSIVE: NodeState = { problem: 'the node is down or does not respond' };

/** Returns the state of a node that runs in this process. No other node is asked, so a frozen host cannot delay it. */
export async function stateOf(cluster: AnyCluster, node: number): Promise<NodeState> {
  try {
    if (cluster instanceof Cluster) return await stateInLog(cluster, node);
    if (cluster instanceof EventualCluster) return await stateOfServer(cluster, node);
    if (cluster instanceof ProgramCluster) return await stateInProgram(cluster, node);
    return await stateInTransactions(cluster, node);
  } catch (error) {
    // The cluster is starting or closing.
    return { problem: (error as Error).message };
  }
}

/**
 * Returns a function that measures how many log positions the node lags behind the leader, or undefined if
 * the protocol has no log.
 */
export function behindOf(cluster: AnyCluster, node: number): (() => Promise<number | undefined>) | undefined {
  if (!(cluster instanceof Cluster)) return undefined;
  return async () => {
    const own = (await cluster.report(node))?.replica;
    if (own?.leader === undefined) return undefined;
    if (Number(own.leader) === node) return 0;
    const leader = await cluster.report(Number(own.leader));
    return leader && Math.max(0, leader.replica.applied - own.applied);
  };
}

async function stateInLog(cluster: Cluster, node: number): Promise<NodeState> {
  const own = await cluster.report(node);
  if (own === undefined) return UNRESPONSIVE;
  const { replica, leader } = own;
  return {
    problem: replica.leader === undefined ? NO_LEADER : undefined,
    whyNotReady: whyNotReady(own),
    leads: leader.leads,
    term: leader.term,
    applied: replica.applied,
    durable: replica.durable,
    voters: leader.members?.voters.length ?? cluster.nodes.length,
    learners: leader.members?.learners.length ?? 0,
  };
}

async function stateInTransactions(cluster: TransactionCluster, node: number): Promise<NodeState> {
  const own = await cluster.report(node);
  if (own === undefined) return UNRESPONSIVE;
  const { leader, coordinator } = own;
  if (coordinator !== undefined) {
    const learners = coordinator.learner === undefined ? 0 : 1;
    return { problem: undefined, leads: true, voters: coordinator.followers.length, learners };
  }
  // Only the leader knows the members.
  if (leader === undefined) return { problem: NO_LEADER, leads: false };
  const problem = cluster.isUp(Number(leader))
    ? undefined
    : `node ${leader}, the leader, is down or unreachable`;
  return { problem, leads: false };
}

async function stateOfServer(cluster: EventualCluster, node: number): Promise<NodeState> {
  const own = await cluster.report(node);
  return own === undefined ? UNRESPONSIVE : { problem: undefined, tombstones: own.tombstones };
}

/** Only the protocol knows which other nodes it needs. */
async function stateInProgram(cluster: ProgramCluster, node: number): Promise<NodeState> {
  return (await cluster.report(node)).tally === undefined ? UNRESPONSIVE : { problem: undefined };
}
