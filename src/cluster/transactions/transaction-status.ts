import type { MeasuredTimes } from '../../../actors/core/response-times.ts';
import type { NodeLinks } from '../../client/node-links.ts';
import type { Topology } from '../topology.ts';
import type { TransactionReports } from './transaction-observer.ts';

/** The status of one node in a two-phase commit cluster. */
export interface TransactionNodeStatus {
  readonly node: number;
  readonly up: boolean;
  /**
   * The leader decides, and followers vote. A learner receives committed data but does not vote yet.
   * Undefined if the role is unknown.
   */
  readonly role: 'leader' | 'follower' | 'learner' | undefined;
  /**
   * The number of transaction groups in progress. The leader counts incomplete groups, and a follower counts
   * groups whose decision it does not know.
   */
  readonly pending: number | undefined;
  /** The number of records in the node's journal. */
  readonly records: number | undefined;
  /** The times that the node has measured, which its timeouts follow. Absent if the node does not respond. */
  readonly times?: MeasuredTimes;
}

/** The result of `cluster.status()` for two-phase commit. */
export interface TransactionClusterStatus {
  readonly protocol: '2pc';
  readonly leader: number;
  readonly nodes: readonly TransactionNodeStatus[];
  /** The links that are cut, as pairs of nodes. */
  readonly cut: readonly (readonly [number, number])[];
}

export function transactionStatusOf(
  { coordinator, participants }: TransactionReports,
  leader: string,
  topology: Topology,
  links: NodeLinks,
): TransactionClusterStatus {
  const roleOf = (name: string): TransactionNodeStatus['role'] => {
    if (name === leader) return 'leader';
    if (coordinator?.followers.includes(name)) return 'follower';
    const isMember = participants.get(name)?.isMember;
    if (coordinator === undefined && isMember) return 'follower';
    return isMember === undefined ? undefined : 'learner';
  };
  return {
    protocol: '2pc',
    leader: Number(leader),
    nodes: topology.nodes.map((name) => {
      const participant = participants.get(name);
      const own = name === leader ? coordinator : participant;
      const times = own && links.timesOf(name);
      return {
        node: Number(name),
        up: topology.isUp(name),
        role: roleOf(name),
        pending: name === leader ? coordinator?.open.length : participant?.undecided.length,
        records: own?.records,
        ...(times && { times }),
      };
    }),
    cut: topology.cut.map(([a, b]) => [Number(a), Number(b)]),
  };
}
