import type { MeasuredTimes } from '../../actors/core/response-times.ts';
import type { LeaderStatus } from '../../machines/replication/sessions/client-messages.ts';
import type { NodeLinks } from '../client/node-links.ts';
import type { Change } from './membership/membership.ts';
import type { NodeReport } from './observer.ts';
import type { ProtocolName } from './protocols.ts';
import type { Topology } from './topology.ts';

export const NO_LEADER = 'no leader is known: check that a majority is up and connected';

/** The status of one node. */
export interface NodeStatus {
  readonly node: number;
  readonly up: boolean;
  /** Whether the node is the leader. If several nodes claim to lead, only the one with the highest term counts. */
  readonly leads: boolean;
  /**
   * Whether the node knows a leader, can vote, has caught up and does not differ from the majority, as `/health` reports it. In a rolling
   * replacement, wait for this before you stop the next node.
   */
  readonly ready: boolean;
  /**
   * The log position up to which the node has applied commands. Undefined if the node is down or does not
   * respond.
   */
  readonly applied: number | undefined;
  /** The log position up to which the applied state is on disk. */
  readonly durable: number | undefined;
  /**
   * The node's membership. A voter counts towards a majority, while a learner only receives the log. A node that
   * has lost its journal is a learner until it votes again. Undefined while there is no leader.
   */
  readonly member: 'voter' | 'learner' | 'none' | undefined;
  /**
   * The number of operations, by application, that the node has stored but not applied. A node defers the operations of
   * an application that it lacks. Absent if there are none.
   */
  readonly deferred?: Readonly<Record<string, number>>;
  /** The applications in which the node's data differs from the majority's, so that it does not serve. Absent if there are none. */
  readonly differsIn?: readonly string[];
  /** The versions of each application that has a `version`. Absent if there are none, or if the node does not respond. */
  readonly versions?: Readonly<Record<string, ApplicationVersionStatus>>;
  /** The times that the node has measured, which its timeouts follow. Absent if the node does not respond. */
  readonly times?: MeasuredTimes;
}

/** The versions of an application on one node. Null stands for code without a `version`. */
export interface ApplicationVersionStatus {
  /** The version with which the cluster applies operations, as of the node's `applied`. */
  readonly inForce: string | null;
  /** The version of the node's application, followed by those of its `previous` ones. */
  readonly available: readonly (string | null)[];
}

/** A membership change or leadership transfer that is in progress. */
export interface ChangeStatus {
  /** A description of the change, such as `adding node 3`. */
  readonly what: string;
  /**
   * What the change is waiting for, such as `node 3, which has applied 200 of 5000` or `node 3, which is
   * down`.
   */
  readonly waitsFor: string;
}

/** A divergence: two nodes applied the same operations but ended up with different data. */
export interface DifferenceStatus {
  readonly application: string;
  readonly nodes: readonly [number, number];
  /** The log position at which the divergence was detected. */
  readonly position: number;
}

/** The result of `cluster.status()` for Raft and Multi-Paxos. */
export interface ClusterStatus {
  readonly protocol: ProtocolName;
  /** The current leader, or undefined if there is none. */
  readonly leader: number | undefined;
  readonly nodes: readonly NodeStatus[];
  /** The links that are cut, as pairs of nodes. */
  readonly cut: readonly (readonly [number, number])[];
  /** The nodes whose data differs from the leader's. Each pair names the leader first. */
  readonly differences: readonly DifferenceStatus[];
  /** The membership changes and leadership transfers that calls on this object are waiting for, in call order. */
  readonly changes: readonly ChangeStatus[];
}

/** Returns the leader's report. If several nodes claim to lead, the one with the highest term wins. */
export function leaderOf(reports: readonly NodeReport[]): NodeReport | undefined {
  return reports
    .filter(({ leader }) => leader.leads)
    .sort((a, b) => b.leader.term - a.leader.term || (a.node < b.node ? 1 : -1))[0];
}

/** Returns whether a majority of a leader's voters report its term, in which case no later leader has been elected. */
export function isTermOfMajority({ term, members }: LeaderStatus, reports: readonly NodeReport[]): boolean {
  const inTerm = reports
    .filter(({ leader }) => leader.hasVote && leader.term === term)
    .map(({ node }) => node);
  const hasMajority = (voters: readonly string[]): boolean =>
    2 * voters.filter((voter) => inTerm.includes(voter)).length > voters.length;
  return (
    members !== undefined && hasMajority(members.voters) && hasMajority(members.nextVoters ?? members.voters)
  );
}

/** Returns whether the reports include a leader, and prove that no later one has been elected. */
export function showCurrentLeader(reports: readonly NodeReport[]): boolean {
  const report = leaderOf(reports);
  return report !== undefined && isTermOfMajority(report.leader, reports);
}

/**
 * Returns the new voters of a joint configuration if there is no leader and every voter has that configuration. An
 * election then needs a majority of the new voters too.
 */
export function nextVotersIn(reports: readonly NodeReport[]): readonly string[] | undefined {
  if (leaderOf(reports) !== undefined) return undefined;
  const all = reports.filter(({ leader }) => leader.hasVote).map(({ leader }) => leader.members?.nextVoters);
  return all.includes(undefined) ? undefined : all[0];
}

/** Returns whether a node is a voter or a learner. */
export function isMember(leader: NodeReport, node: string): boolean {
  return membershipIn(leader, node) !== 'none';
}

/**
 * Returns a node's membership according to the leader. In a protocol with fixed members, every node is a
 * voter.
 */
export function membershipIn(
  { leader: { members } }: NodeReport,
  node: string,
): 'voter' | 'learner' | 'none' {
  if (members === undefined || members.voters.includes(node)) return 'voter';
  return members.learners.includes(node) ? 'learner' : 'none';
}

/** Returns whether all members on this side of a partition have applied every proposed command. */
export function isSettled(reports: readonly NodeReport[], side: readonly string[]): boolean {
  const leader = leaderOf(reports);
  if (leader === undefined || leader.leader.open > 0 || leader.leader.pending > 0) return false;
  // Nodes that have not joined yet, or have been removed, do not receive the log.
  const members = side.filter((node) => isMember(leader, node));
  return members.every((member) => {
    const report = reports.find(({ node }) => node === member);
    if (report === undefined || !report.replica.current) return false;
    const isAdmitted = report.leader.hasVote || membershipIn(leader, member) === 'learner';
    return isAdmitted && report.replica.applied === leader.replica.applied;
  });
}

/** Returns why the cluster cannot rely on a node in place of another one, or undefined if the node is ready. */
export function whyNotReady({ replica, leader }: NodeReport): string | undefined {
  if (leader.isRejoining)
    return 'the node has lost its data, and cannot vote until the other nodes have repaired it';
  if (replica.outvoted !== undefined) return replica.outvoted.reason;
  if (replica.isReplaying) return 'the node is applying its deferred operations';
  if (replica.leader === undefined) return NO_LEADER;
  if (!leader.hasVote) return 'the node is not a voter';
  if (replica.awaitsCode !== undefined) return `the node ${replica.awaitsCode}`;
  return replica.isCatchingUp ? 'the node is catching up with the log' : undefined;
}

/** Returns what a starting node must finish before its start is complete, if anything. */
export function whyStarting({ replica }: NodeReport): string | undefined {
  if (replica.isReplaying) {
    const count = (replica.deferred ?? []).reduce((sum, [, operations]) => sum + operations, 0);
    return `it is applying its deferred operations, of which ${count} are left`;
  }
  // A node that waits to be added has no leader, and receives no log.
  return replica.leader === undefined || replica.awaitsCode === undefined
    ? undefined
    : `it ${replica.awaitsCode}`;
}

/** Builds the status of every node from the reports of the nodes that responded. */
export function nodeStatusesOf(
  reports: readonly NodeReport[],
  topology: Topology,
  links: NodeLinks,
): NodeStatus[] {
  const leader = leaderOf(reports);
  return topology.nodes.map((name) => {
    const report = reports.find(({ node }) => node === name);
    const member = leader && membershipIn(leader, name);
    const times = report && links.timesOf(name);
    return {
      node: Number(name),
      up: topology.isUp(name),
      leads: name === leader?.node,
      ready: report !== undefined && whyNotReady(report) === undefined,
      applied: report?.replica.applied,
      durable: report?.replica.durable,
      // The leader lists the node under its name, although that voter no longer exists.
      member: member === 'voter' && report?.leader.isRejoining ? 'learner' : member,
      ...(report?.replica.deferred && { deferred: Object.fromEntries(report.replica.deferred) }),
      ...(report?.replica.versions && {
        versions: Object.fromEntries(
          report.replica.versions.map(({ application, ...status }) => [application, status]),
        ),
      }),
      ...(report?.replica.outvoted && { differsIn: report.replica.outvoted.applications }),
      ...(times && { times }),
    };
  });
}

/**
 * Returns the nodes in the order in which a backup tries them. Nodes with deferred operations come last, because only a
 * cluster could restore their backup. Otherwise the leader comes last, because it is the busiest node. Omits the
 * nodes with whose data no majority agrees, and those that cannot catch up for that reason.
 */
export function backupSourcesOf(reports: readonly NodeReport[]): string[] {
  const leader = leaderOf(reports);
  const rankOf = (report: NodeReport): number =>
    (report.replica.deferred ? 2 : 0) + (report === leader ? 1 : 0);
  return reports
    .filter(({ replica }) => replica.whyNoSource === undefined && !replica.isStranded)
    .sort((a, b) => rankOf(a) - rankOf(b))
    .map(({ node }) => node);
}

/** Collects the divergences that the replicas have reported. */
export function differencesIn(reports: readonly NodeReport[]): DifferenceStatus[] {
  return reports.flatMap(({ replica: { differences = [] } }) =>
    differences.map(({ application, nodes: [node, other], index }) => ({
      application,
      nodes: [Number(node), Number(other)],
      position: index,
    })),
  );
}

/** Describes what the active change is waiting for. */
export function waitsFor(
  { node, isNew, obstacle }: Change,
  reports: readonly NodeReport[],
  topology: Topology,
  hasQuorum: boolean,
): string {
  if (node !== undefined && !topology.isUp(node)) return `node ${node}, which is down`;
  const leader = leaderOf(reports);
  if (leader === undefined)
    return hasQuorum ? 'the election of a leader' : 'a leader: no majority is up and connected';
  if (obstacle !== undefined) return obstacle;
  if (node !== undefined && !topology.isLinked(node, leader.node))
    return `node ${node}, which is cut off from node ${leader.node}, the leader`;
  if (node === undefined || isNew !== true || membershipIn(leader, node) === 'voter') return 'the voters';
  const { applied = 0 } = reports.find((report) => report.node === node)?.replica ?? {};
  return `node ${node}, which has applied ${applied} of ${leader.replica.applied}`;
}
