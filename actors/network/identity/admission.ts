import { RETRY_MS_MAX } from '../retries.ts';
import { NodeRemovedError, OutdatedNodeError, RejoinRequest } from './errors.ts';
import { contradictionOf, type MemberList } from './member-list.ts';
import type { ClusterView, MemberRecord } from './member-record.ts';
import { differenceOf, isSameCluster, type Roster, sortedNames } from './roster.ts';
import { incarnationOf, mergeIncarnations, reaches } from './runs.ts';
import { belongTogether } from './same-cluster.ts';
import { isEstablished, type NodeStatus, type Standing } from './standing.ts';
import { isQuorum, votersOf } from './voters.ts';

/*
 * Before a node takes part in its protocol, it asks its peers what they know about it. This module decides
 * from their responses whether the node starts, waits or fails. Unlike etcd's `--initial-cluster-state` and
 * TigerBeetle's `format` and `recover`, this needs no flag that an operator could leave set.
 */

/** The outcome of the latest attempt to reach a peer. */
export interface PeerReport {
  readonly name: string;
  readonly address: string;
  /** Undefined if the peer is unreachable or has not been tried yet. */
  readonly standing?: Standing;
  /** Why the attempt failed. */
  readonly failure?: string;
  /** Whether the peer's last response, however long ago, came from a member of another cluster. */
  readonly isStranger?: boolean;
}

/** A node that is waiting to be admitted. */
export interface Candidate extends MemberList {
  readonly record: MemberRecord;
  /**
   * `empty`: nothing is stored, and the record is a proposal. `unused`: the node has data from a backup, and
   * has never been admitted.
   */
  readonly state: 'empty' | 'unused' | 'established';
  /** Whether the node is being added to a running cluster. */
  readonly joins: boolean;
  /** Whether the node's journal is known to have been lost, and is now empty. */
  readonly isLost: boolean;
  /** Whether the node keeps nothing across a restart, and so cannot tell its first start from a later one. */
  readonly isVolatile: boolean;
  /** The error that prevents the node's files from being opened, if any. */
  readonly damage: Error | undefined;
  /** The number of transactions in the node's journal. */
  readonly writes: number;
  /** Whether the node starts as a copy unless more peers confirm that its folder is the latest. */
  readonly needsConfirmation: boolean;
  readonly waitedMs: number;
  /** How long the node has listened without a handshake from a member of any cluster. */
  readonly quietMs: number;
}

export type Verdict =
  | { readonly kind: 'wait'; readonly status: Exclude<NodeStatus, 'serving'>; readonly reason: string }
  | { readonly kind: 'fail'; readonly error: Error }
  /**
   * `cluster` is a peer's view of the cluster that the node enters. `endedLives` is set if the node rejoins
   * without its journal, and lists its incarnations that the peers know. `doubtsList` is set if the node must pass
   * {@link judgeList} after it has loaded its program. `partners` is set if the node bootstraps a cluster.
   */
  | {
      readonly kind: 'start';
      readonly cluster?: ClusterView;
      readonly endedLives?: readonly number[];
      readonly doubtsList?: boolean;
      readonly partners?: Roster['nodes'];
    };

type RespondingPeer = PeerReport & { readonly standing: Standing };

/** A node with data waits this long for a peer that neither responds nor refuses the connection. */
const CHECK_MS_MAX = 2000;
/**
 * A running member dials an absent one at least once in this interval: the maximum backoff plus a margin for
 * the handshake.
 */
const QUIET_MS_MIN = RETRY_MS_MAX + 1000;

export function admit(candidate: Candidate, peers: readonly PeerReport[]): Verdict {
  const { name, record, state, policy, waitedMs } = candidate;
  if (record.removed.includes(name)) return fail(new NodeRemovedError(name));
  const contradiction = state === 'empty' ? undefined : contradictionOf(candidate, record);
  if (contradiction !== undefined && policy.membership === 'fixed') return fail(contradiction);
  const untried = peers.filter(({ standing, failure }) => standing === undefined && failure === undefined);
  if (untried.length > 0 && (state !== 'established' || waitedMs < CHECK_MS_MAX))
    return wait('checking', `it has no response yet from ${describePeers(untried)}`);
  const established = establishedOf(peers);
  const cluster = clusterOf(candidate, established);
  if (state === 'empty' && cluster.length < established.length && !established.some(hasQuorum))
    return wait('waiting', `${describePeers(established)} do not belong to the same cluster`);
  if (cluster.some(({ standing }) => standing.removed.includes(name)))
    return fail(new NodeRemovedError(name));
  const rejection = state === 'empty' ? undefined : judgeList(candidate, peers);
  if (rejection !== undefined && !mayHaveNewerMembers(candidate, cluster)) return rejection;
  const witness = cluster.find(({ standing }) => standing.connectedRun !== undefined);
  if (witness !== undefined)
    return wait(
      'waiting',
      `node ${witness.name} is connected to another process that runs node ${name}. Stop one of the two`,
    );
  if (rejection !== undefined) return { kind: 'start', doubtsList: true };
  if (policy.acceptsLostData && candidate.damage === undefined) {
    if (state === 'established') return resumeWithLosses(candidate, peers);
    if (cluster.length > 0) return { kind: 'start', cluster: cluster[0]!.standing };
  }
  if (state === 'established') return resume(candidate, cluster, peers);
  if (cluster.length > 0) return enter(candidate, cluster, peers);
  return bootstrap(candidate, peers);
}

/** Decides for a node with data. Returns undefined if its member list fits its own view or that of a peer. */
export function judgeList(candidate: Candidate, peers: readonly PeerReport[]): Verdict | undefined {
  const contradiction = contradictionOf(candidate, candidate.record);
  const cluster = clusterOf(candidate, establishedOf(peers));
  if (contradiction === undefined || cluster.some(({ standing }) => !contradictionOf(candidate, standing)))
    return undefined;
  return rejectList(candidate, contradiction, cluster, peers);
}

/**
 * Returns whether only the node's journal knows the current members. The record follows the journal with a delay, so
 * a crash can leave a committed change out of the records of all nodes.
 */
function mayHaveNewerMembers(
  { state, record, isLost, damage }: Candidate,
  cluster: readonly RespondingPeer[],
): boolean {
  const isIntact = !isLost && damage === undefined && record.outdated === undefined;
  return state === 'established' && isIntact && !cluster.some(hasQuorum);
}

/**
 * Decides for a node whose member list contradicts every view that it knows. If members can change, all these views may
 * predate a change, so the node fails only when a majority is running or every voter has finished checking.
 */
function rejectList(
  { name, state, record, policy }: Candidate,
  contradiction: Error,
  cluster: readonly RespondingPeer[],
  peers: readonly PeerReport[],
): Verdict {
  const views = [...(state === 'empty' ? [] : [record]), ...cluster.map(({ standing }) => standing)];
  const checked = peers.filter(({ standing }) => standing?.status !== 'checking');
  const isSilent = (voter: string): boolean => voter !== name && !hasResponded(voter, checked);
  const silent = currentVotersOf(views).filter(isSilent);
  if (policy.membership !== 'changing' || cluster.some(hasQuorum) || silent.length === 0)
    return fail(contradiction);
  return wait(
    'waiting',
    `it needs a member that confirms its list, and is missing ${describePeers(reportsOf(silent, peers))}. ` +
      `Unless the members have changed while it was down, the list is wrong: ${contradiction.message}`,
  );
}

/** Returns the peers that belong to the node's cluster. */
function clusterOf(
  { name, state, record, policy }: Candidate,
  established: readonly RespondingPeer[],
): RespondingPeer[] {
  // A node without data belongs to whichever cluster it finds.
  const own = state === 'empty' ? (established.find(hasQuorum) ?? established[0])?.standing : record;
  const peers = established.filter(({ standing }) => belongTogether(policy, own!, standing));
  if (state !== 'unused' || peers.some(hasQuorum)) return peers;
  // A restore creates a new cluster. Peers that already know this node are left over from an earlier restore
  // of the same backup.
  return peers.filter(({ standing }) => !isEstablished(name, standing));
}

/**
 * Decides for a node with data whose policy accepts lost data. Each start as a copy costs its program a new identity, so
 * the node briefly waits for peers that may be restarting together with it.
 */
function resumeWithLosses({ needsConfirmation, waitedMs }: Candidate, peers: readonly PeerReport[]): Verdict {
  const pending = peers.filter(
    ({ standing }) => standing === undefined || (standing.doubtsMark && standing.status !== 'serving'),
  );
  if (!needsConfirmation || pending.length === 0 || waitedMs >= CHECK_MS_MAX) return { kind: 'start' };
  return wait('checking', `it has no confirmation yet from ${describePeers(pending)}`);
}

/** Decides for a node that has run in its cluster before. */
function resume(
  candidate: Candidate,
  cluster: readonly RespondingPeer[],
  peers: readonly PeerReport[],
): Verdict {
  const { name, record, policy, isLost, damage } = candidate;
  if (damage !== undefined) return rejoin(candidate, damage.message, record, cluster, peers);
  if (isLost || (record.outdated !== undefined && !isRestoredWithAll(candidate, cluster)))
    return rejoin(
      candidate,
      record.outdated?.reason ?? `node ${name} has lost its journal`,
      record,
      cluster,
      peers,
    );
  // A node that needs a majority cannot serve the data of another cluster, but the actors of a program run alone.
  const strangers = peers.filter(({ isStranger }) => isStranger).map((peer) => `node ${peer.name}`);
  if (!policy.needsAll || cluster.length > 0 || strangers.length === 0) return { kind: 'start' };
  return wait(
    'waiting',
    `it has reached only members of another cluster (${strangers.join(', ')}). Check the data folders, beginning with its own`,
  );
}

/**
 * Returns whether a copy that was refused fits all other members by now, because they were restored too. If nodes can rejoin,
 * a peer may instead have forgotten the later writes together with its own data.
 */
function isRestoredWithAll(
  { name, record, policy, writes }: Candidate,
  cluster: readonly RespondingPeer[],
): boolean {
  const fits = ({ status, remembered }: Standing): boolean =>
    status === 'serving' && (remembered === undefined || reaches(record, writes, remembered));
  const fitting = [name, ...cluster.filter(({ standing }) => fits(standing)).map((peer) => peer.name)];
  return policy.needsAll && record.members.every((member) => fitting.includes(member));
}

/** Decides for a node that has no identity and has discovered its cluster. */
function enter(
  candidate: Candidate,
  cluster: readonly RespondingPeer[],
  peers: readonly PeerReport[],
): Verdict {
  const { name, state, joins, policy, isLost, isVolatile, damage } = candidate;
  const witness = cluster.find(({ standing }) => isEstablished(name, standing));
  const { standing: view } = witness ?? cluster.find(hasQuorum) ?? cluster[0]!;
  if (state === 'empty' && !(joins && policy.membership === 'changing')) {
    const contradictions = cluster.map(({ standing }) => contradictionOf(candidate, standing));
    if (contradictions.every((one) => one !== undefined))
      return rejectList(candidate, contradictions[0]!, cluster, peers);
  }
  // A member that does not respond may be the only one that has seen an earlier run of a volatile node.
  const isSilent = (member: string): boolean => member !== name && !hasResponded(member, peers);
  const mayHaveRun = witness !== undefined || isLost || (isVolatile && view.members.some(isSilent));
  if (!mayHaveRun && damage === undefined)
    return { kind: 'start', cluster: withKnownIncarnations(view, cluster) };
  if (isVolatile) return rejoin(candidate, `node ${name} keeps its journal in memory`, view, cluster, peers);
  const reason =
    damage?.message ??
    `the data folder of node ${name} ${state === 'empty' ? 'is empty' : 'holds a backup or has lost its member.json'}, but the node has run in cluster ${view.roster.cluster}`;
  return rejoin(candidate, reason, view, cluster, peers);
}

/**
 * Decides for a node that has lost its journal. Its files stay untouched until enough other nodes are
 * available to repair it.
 */
function rejoin(
  candidate: Candidate,
  reason: string,
  view: ClusterView,
  cluster: readonly RespondingPeer[],
  peers: readonly PeerReport[],
): Verdict {
  const { name, state, policy, isLost, damage } = candidate;
  // Without a peer that has a majority, any of the views may predate a change of the members.
  const confirmed = cluster.find(hasQuorum)?.standing;
  const views = confirmed === undefined ? [view, ...cluster.map(({ standing }) => standing)] : [confirmed];
  const canRepair = (one: ClusterView): boolean =>
    isQuorum(
      one,
      votersOf(one).filter((voter) => voter !== name),
    );
  if (!policy.canRejoin || !views.some(canRepair))
    return fail(damage ?? new OutdatedNodeError(reason, remedyWithoutRepair(candidate)));
  if (!views.every((one) => isQuorum(one, intactNamesOf(cluster)))) {
    const obstacle = obstacleToRejoin(candidate, views, cluster, peers);
    return wait('waiting', `${reason}. To rejoin it needs a majority with data, ${obstacle}`);
  }
  if (damage !== undefined || !(isLost || state === 'empty')) return fail(new RejoinRequest(reason));
  const endedLives = cluster.flatMap(({ standing: { endedLives, knownLives, remembered } }) => [
    ...(knownLives?.[name] ?? []),
    ...(endedLives?.[name] ?? []),
    ...(remembered === undefined ? [] : [incarnationOf(remembered)]),
  ]);
  return { kind: 'start', cluster: withKnownIncarnations(view, cluster), endedLives };
}

/** Adds the incarnations that any of the peers knows to a view. */
function withKnownIncarnations(view: ClusterView, cluster: readonly RespondingPeer[]): ClusterView {
  const knownLives = mergeIncarnations([
    view.knownLives,
    ...cluster.map(({ standing }) => standing.knownLives),
  ]);
  return { ...view, ...(knownLives && { knownLives }) };
}

const START_EMPTY =
  'stop all nodes and start them again, which creates an empty cluster. Give each node that has a disk an empty data folder first';

function remedyWithoutRepair({ record, policy, isVolatile }: Candidate): string {
  if (isVolatile) return `A cluster of fewer than three members cannot repair it: ${START_EMPTY}`;
  const remedy =
    'The other nodes cannot repair it: restore the latest copy of its folder, or restore all nodes together';
  if (record.outdated === undefined) return remedy;
  return remedy + (policy.needsAll ? ', and start this one last' : ', including this one again');
}

/** Describes what a rejoining node is waiting for. */
function obstacleToRejoin(
  { name, isVolatile }: Candidate,
  views: readonly ClusterView[],
  cluster: readonly RespondingPeer[],
  peers: readonly PeerReport[],
): string {
  const present = [name, ...intactNamesOf(cluster)];
  const absent = currentVotersOf(views).filter((voter) => !present.includes(voter));
  const missing = reportsOf(absent, peers);
  const remedy = isVolatile ? START_EMPTY : 'stop all nodes and restore a backup';
  if (missing.length > 0)
    return `and is missing ${describePeers(missing, views[0])}. If these have lost their data too, ${remedy}`;
  if (cluster.length > 0)
    return `but none of the nodes that it can reach is connected to a majority: ${cluster.map((peer) => `node ${peer.name} at ${peer.address}`).join(', ')}`;
  return 'but all other members that it knows were removed. Start it with the current list of members';
}

/** Decides for a node that has no identity and has discovered no cluster, and so may bootstrap one. */
function bootstrap(candidate: Candidate, peers: readonly PeerReport[]): Verdict {
  const responding = respondingOf(peers);
  const { name, state, record, joins, policy, isLost, isVolatile, damage, quietMs } = candidate;
  if (damage !== undefined && (peers.length === 0 || !policy.canRejoin)) return fail(damage);
  if (joins || isLost || damage !== undefined)
    return wait(
      'waiting',
      `it needs a running member of its cluster, and has tried ${describePeers(peers, record)}` +
        (isVolatile && isLost ? `. If these have lost their data too, ${START_EMPTY}` : ''),
    );
  const holder = state === 'empty' ? responding.find(({ standing }) => standing.hasData) : undefined;
  if (holder !== undefined)
    return wait(
      'waiting',
      `its data folder is empty, and node ${holder.name} has data. Restore the same backup on a majority`,
    );
  if (policy.membership === 'open') return { kind: 'start' };
  // A majority of volatile nodes may have restarted, while another node still has the data.
  const needsAll = policy.needsAll || isVolatile;
  // The list may be out of date, and a cluster may run at other addresses. Its members dial this node if it is one of them. The
  // status is not `founding` yet, so that no peer that has waited for longer counts this node towards its majority.
  const unreached = peers.filter(({ standing }) => standing === undefined);
  if (state === 'empty' && !needsAll && unreached.length > 0 && quietMs < QUIET_MS_MIN)
    return wait(
      'checking',
      `its data folder is empty, and a cluster may already exist: it cannot reach ${describePeers(unreached)}`,
    );
  const partners = responding.filter(
    ({ standing }) => standing.status === 'founding' && standing.roster.cluster === record.roster.cluster,
  );
  const founders = [name, ...partners.map((peer) => peer.name)];
  const { length } = record.founders;
  if (needsAll ? founders.length >= length : founders.length > length / 2) {
    const ids = partners.flatMap(({ name, standing: { proposedId } }) =>
      proposedId ? [[name, proposedId]] : [],
    );
    return { kind: 'start', ...(ids.length > 0 && { partners: Object.fromEntries(ids) }) };
  }
  const missing = describePeers(
    peers.filter((peer) => !founders.includes(peer.name)),
    record,
  );
  return wait(
    'founding',
    `a new cluster needs ${needsAll ? 'all' : 'a majority'} of its members, and is missing ${missing}`,
  );
}

/** Lists peers with their addresses and the reason why each is unavailable to the cluster `own`. */
export function describePeers(
  peers: readonly PeerReport[],
  own?: ClusterView & Partial<Pick<MemberRecord, 'runs'>>,
): string {
  const why = ({ standing, failure }: PeerReport): string | undefined => {
    if (standing === undefined) return failure;
    if (own === undefined) return `cluster ${standing.roster.cluster}`;
    if (standing.hasData && !isSameCluster(own.roster, standing.roster))
      return differenceOf(own.roster, standing.roster);
    if (standing.status === 'founding' && standing.roster.cluster !== own.roster.cluster)
      return `it is empty, and lists the members ${standing.founders.join(', ')}`;
    if (standing.status !== 'serving') return 'it is waiting too';
    if (standing.isRepairing) return 'it has lost its data, and is not repaired yet';
    return own.runs?.length === 0 && standing.hasData ? 'it still runs the previous cluster' : failure;
  };
  return peers
    .map((peer) => `node ${peer.name} at ${peer.address} (${why(peer) ?? 'connecting'})`)
    .join(', ');
}

/** Returns the nodes that vote in any of the views, unless another view knows of their removal. */
function currentVotersOf(views: readonly ClusterView[]): string[] {
  const removed = views.flatMap((view) => view.removed);
  return sortedNames(views.flatMap(votersOf)).filter((voter) => !removed.includes(voter));
}

function reportsOf(names: readonly string[], peers: readonly PeerReport[]): PeerReport[] {
  const unknown = { address: 'an unknown address', failure: 'it is not in the list of members' };
  return names.map((name) => peers.find((peer) => peer.name === name) ?? { name, ...unknown });
}

function respondingOf(peers: readonly PeerReport[]): RespondingPeer[] {
  return peers.filter((peer): peer is RespondingPeer => peer.standing !== undefined);
}

function establishedOf(peers: readonly PeerReport[]): RespondingPeer[] {
  return respondingOf(peers).filter(({ name, standing }) => isEstablished(name, standing));
}

function hasResponded(name: string, peers: readonly PeerReport[]): boolean {
  return peers.some((peer) => peer.name === name && peer.standing !== undefined);
}

/** Returns the peers that can help to repair another node. */
function intactNamesOf(cluster: readonly RespondingPeer[]): string[] {
  const isIntact = ({ standing }: RespondingPeer): boolean =>
    standing.status === 'serving' && !standing.isRepairing;
  return cluster.filter(isIntact).map(({ name }) => name);
}

function hasQuorum({ standing }: RespondingPeer): boolean {
  return standing.hasQuorum;
}

function wait(status: Exclude<NodeStatus, 'serving'>, reason: string): Verdict {
  return { kind: 'wait', status, reason };
}

function fail(error: Error): Verdict {
  return { kind: 'fail', error };
}
