import { isDeepStrictEqual } from 'node:util';
import type { Members, Starts } from '../../core/program.ts';
import type { Random } from '../../core/world.ts';
import type { Memory } from '../../storage/memory.ts';
import { SynodError } from '../../support/errors.ts';
import { admit, type Candidate, judgeList, type PeerReport, type Verdict } from './admission.ts';
import { MembersDifferError, NodeRemovedError, OutdatedNodeError, RESTORE_OR_EMPTY } from './errors.ts';
import type { MarkedJournal } from './marked-journal.ts';
import type { MemberPolicy } from './member-list.ts';
import {
  type Addresses,
  type ClusterView,
  initialRecord,
  type MemberRecord,
  type MemberStore,
} from './member-record.ts';
import { clusterIdOf, differenceOf, mergeRosters, sortedNames, upgradedClusterId } from './roster.ts';
import { incarnationOf, lossOf, markOf, nextIncarnationId, withIncarnations, withNextRun } from './runs.ts';
import { belongTogether } from './same-cluster.ts';
import { isEstablished, type Standing } from './standing.ts';
import type { StartMarker } from './start-marker.ts';
import { isQuorum } from './voters.ts';

export interface LocalMemberOptions {
  readonly name: string;
  /** The name and the protocol of the cluster, which are part of its id. */
  readonly cluster: string;
  readonly protocol: string;
  readonly policy: MemberPolicy;
  /** The member list that the node was started with, including the node itself. */
  readonly listed: readonly string[];
  /** The addresses in that list. */
  readonly addresses: Addresses;
  readonly joins: boolean;
  /** The id of the node's data folder, which becomes the id of a new node. */
  readonly folder: string;
  readonly store: MemberStore;
  /** Set if the policy accepts lost data. */
  readonly marker?: StartMarker | undefined;
  /** Undefined if `damage` is set. */
  readonly journal: MarkedJournal | undefined;
  readonly memory: Memory;
  readonly damage: Error | undefined;
  readonly random: Random;
}

/** The state that an admitted node passes to its program. */
export interface Admission {
  readonly memory: Memory;
  /** The initial members, for protocols in which they may differ from the member list. */
  readonly founders: readonly string[] | undefined;
  readonly starts: Starts | undefined;
}

/** Holds the identity of the node on this thread and its view of the cluster, and persists both. */
export class LocalMember {
  readonly #options: LocalMemberOptions;
  readonly #isLost: boolean;
  #record: MemberRecord;
  #state: Candidate['state'];
  #isAdmitted = false;
  /** Whether the folder may be a copy, according to the start marker or the peers. */
  #isCopy: boolean;
  /** The peers that remember the node's current incarnation, and nothing that the folder lacks. */
  readonly #confirming = new Set<string>();
  /** The peers whose last standing has `doubtsMark`. */
  readonly #doubting = new Set<string>();

  /** @throws CorruptFolderError, or a disk error. */
  constructor(options: LocalMemberOptions) {
    const { name, store, marker, journal, memory } = options;
    const stored = store.read() ?? upgradedRecord(options);
    const proposed = proposedRecord(options);
    const { founders, members } = proposed;
    this.#options = options;
    this.#record = stored?.listed === undefined ? { ...(stored ?? proposed), founders, members } : stored;
    this.#state = stored === undefined ? 'empty' : isEstablished(name, stored) ? 'established' : 'unused';
    this.#isLost = journal?.writes === 0 && (memory === 'lost' || stored?.hasRejoined === true);
    this.#isCopy = marker?.previous === undefined || marker.previous !== stored?.lastStart?.id;
  }

  /** Whether the program will start as a copy. It also does if its journal lacks the last start. */
  get #startsAsCopy(): boolean {
    if (!this.#options.policy.acceptsLostData || this.#isAdmitted) return false;
    return this.#isCopy || this.writes <= (this.#record.runs.at(-1)?.writesBefore ?? 0);
  }

  /** The peers that may know of later writes than the folder has: each listed peer, and each peer of the last run. */
  get #witnesses(): string[] {
    const { name, listed } = this.#options;
    return [...listed, ...(this.#record.lastStart?.peers ?? [])].filter((peer) => peer !== name);
  }

  /**
   * Whether peers have shown that the disk was not rolled back, which no local check can. A peer that was rolled back too
   * may have forwarded later writes to a third server, so each peer must also be sure of its own disk.
   */
  get #isConfirmed(): boolean {
    return this.#witnesses.every((peer) => this.#confirming.has(peer) && !this.#doubting.has(peer));
  }

  /** Whether the node is starting, and cannot rule out yet that its disk was rolled back. */
  get doubtsFolder(): boolean {
    if (!this.#options.policy.acceptsLostData || this.#isAdmitted) return false;
    return this.#startsAsCopy || !this.#witnesses.every((witness) => this.#confirming.has(witness));
  }

  /** A node that has started as a copy has no reliable mark of a peer until it meets that peer. */
  #doubtsMarkOf(peer: string): boolean {
    const { lastStart } = this.#record;
    return this.#isAdmitted ? lastStart?.peers.includes(peer) === false : this.doubtsFolder;
  }

  get view(): ClusterView {
    return this.#record;
  }

  get id(): string {
    return this.#record.roster.nodes[this.#options.name] ?? this.#options.folder;
  }

  /**
   * An address that a peer has announced overrides the configured one. Removed nodes are omitted even if they
   * are still configured.
   */
  get addresses(): Addresses {
    const { name, addresses } = this.#options;
    const { addresses: announced, removed } = this.#record;
    const all = Object.entries({ ...addresses, ...announced, [name]: addresses[name]! });
    return Object.fromEntries(all.filter(([node]) => !removed.includes(node)));
  }

  get writes(): number {
    return this.#options.journal?.writes ?? 0;
  }

  /** Returns the part of the node's {@link Standing} that does not depend on connections. */
  standingFor(peer: string): Omit<Standing, 'status' | 'hasQuorum'> {
    const {
      listed: _listed,
      hasRejoined: _hasRejoined,
      outdated: _outdated,
      lastStart: _lastStart,
      ...shared
    } = this.#record;
    const remembered = this.#options.journal?.markOf(peer);
    return {
      ...shared,
      addresses: this.addresses,
      ...(this.#state !== 'established' && { proposedId: this.id }),
      hasData: this.#state !== 'empty',
      writes: this.writes,
      ...(remembered && { remembered }),
      ...(this.#doubtsMarkOf(peer) && { doubtsMark: true }),
    };
  }

  /** Returns whether the addresses and members that a peer reports apply to this node. */
  trusts(standing: Standing): boolean {
    return this.#state === 'empty' ? standing.hasData : this.#belongsWith(standing);
  }

  #belongsWith(standing: Standing): boolean {
    return belongTogether(this.#options.policy, { ...this.#record, addresses: this.addresses }, standing);
  }

  /** Returns whether this node and these peers are a majority of the voters. */
  formsQuorumWith(peers: readonly string[]): boolean {
    return isQuorum(this.#record, [this.#options.name, ...peers]);
  }

  decide(peers: readonly PeerReport[], waitedMs: number, quietMs: number): Verdict {
    return admit(this.#candidate(waitedMs, quietMs), peers);
  }

  /** Returns why an admitted node must not serve with its member list. */
  judgeList(peers: readonly PeerReport[]): Verdict | undefined {
    return judgeList(this.#candidate(0, 0), peers);
  }

  #candidate(waitedMs: number, quietMs: number): Candidate {
    const { name, listed, joins, policy, damage, store } = this.#options;
    const own = {
      record: { ...this.#record, addresses: this.addresses },
      state: this.#state,
      isLost: this.#isLost,
      isVolatile: store.isVolatile,
      writes: this.writes,
    };
    const listedFirst = own.state === 'empty' ? undefined : (own.record.listed ?? listed);
    const needsConfirmation = policy.acceptsLostData === true && !this.#startsAsCopy && !this.#isConfirmed;
    return { ...own, name, listed, listedFirst, policy, joins, damage, needsConfirmation, waitedMs, quietMs };
  }

  /** Stores the node's identity and its new run. */
  begin({ cluster, endedLives, partners }: Extract<Verdict, { kind: 'start' }>): Admission {
    const { name, folder, listed, policy, memory, marker } = this.#options;
    this.#isCopy ||= !this.#isConfirmed;
    // Replace the marker first. After a crash, the program must not find its last start unchanged in a new incarnation.
    const starts = marker && {
      previous: this.#isCopy ? undefined : marker.previous,
      current: marker.replace(),
    };
    const { outdated: _, ...repaired } = this.#record;
    // No start repairs the ids that a node has reused.
    const own = policy.acceptsLostData ? this.#record : repaired;
    const record: MemberRecord =
      this.#state === 'empty' && cluster !== undefined ? { ...viewOf(cluster), listed, runs: [] } : own;
    const roster = mergeRosters(mergeRosters(record.roster, cluster?.roster ?? record.roster), {
      nodes: { [name]: folder },
      ...(partners && { partners }),
    });
    const history = this.nextHistory(record, this.#startsAsCopy ? [] : endedLives);
    const peers = this.#startsAsCopy ? [] : sortedNames([...this.#confirming]);
    this.#isAdmitted = true;
    this.#state = 'established';
    const knownLives = cluster?.knownLives;
    const lastStart = starts && { id: starts.current, peers };
    this.#update({
      ...record,
      roster,
      ...history,
      ...(knownLives && { knownLives }),
      ...(lastStart && { lastStart }),
    });
    return {
      memory: endedLives === undefined ? memory : 'lost',
      founders: policy.membership === 'changing' ? record.founders : undefined,
      starts,
    };
  }

  /** Adds a run to the record's history. If `endedLives` is set, this is the first run of a new incarnation. */
  nextHistory(record: MemberRecord, endedLives: readonly number[] | undefined): Partial<MemberRecord> {
    const { name, random } = this.#options;
    const id = random.integer(1, 2 ** 31 - 1);
    if (endedLives === undefined) return { runs: withNextRun(record.runs, id, this.writes) };
    const ended = [...endedLives, incarnationOf(record)];
    return {
      life: nextIncarnationId(ended, id),
      runs: withNextRun([], id, this.writes),
      endedLives: withIncarnations(record.endedLives, name, ended),
      hasRejoined: true,
    };
  }

  /**
   * Completes the upgrade of a folder that did not store its members, once the program has reported them.
   * @throws MembersDifferError if these members could form a majority without the peers that the node has
   * connected to before.
   */
  confirmList(): void {
    const { name, listed, policy } = this.#options;
    const { members, removed, roster, listed: stored } = this.#record;
    if (stored !== undefined) return;
    const omitted = Object.keys(roster.nodes).filter(
      (node) => !members.includes(node) && !removed.includes(node),
    );
    const omittedMax = { open: Number.POSITIVE_INFINITY, changing: members.length - 1, fixed: 0 }[
      policy.membership
    ];
    if (omitted.length > omittedMax)
      throw new MembersDifferError(
        `node ${name} was started with the members ${listed.join(', ')}, but it has previously connected to ${omitted.join(', ')}`,
        'Start the node with its previous list',
      );
    this.#update({ ...this.#record, listed });
  }

  /**
   * Checks what a peer of the same cluster knows about this node.
   * @throws NodeRemovedError, OutdatedNodeError if the node must stop.
   */
  noteStanding(peer: string, standing: Standing): void {
    const { name, journal, policy } = this.#options;
    const { removed } = standing;
    if (this.#state !== 'established' || !this.#belongsWith(standing)) return;
    this.noteMembers({ ...this.#record, removed });
    if (removed.includes(name) && this.#isAdmitted) throw new NodeRemovedError(name);
    if (journal === undefined) return;
    if (policy.acceptsLostData) {
      this.#checkRollback(peer, standing);
      return;
    }
    if (this.#isLost && !this.#isAdmitted) return;
    const reason = this.#lossKnownTo(peer, standing);
    if (reason === undefined) return;
    if (this.#record.outdated === undefined) this.#update({ ...this.#record, outdated: { reason } });
    if (this.#isAdmitted) throw new OutdatedNodeError(reason, RAN_OUTDATED);
  }

  /**
   * Detects a rollback that has preserved the start marker.
   * @throws OutdatedNodeError if the node may have run since the rollback. It then runs only while it meets no peer.
   */
  #checkRollback(peer: string, standing: Standing): void {
    const { outdated, runs } = this.#record;
    if (outdated !== undefined) throw new OutdatedNodeError(outdated.reason, RAN_ROLLED_BACK);
    this.#confirming.delete(peer);
    if (standing.doubtsMark) this.#doubting.add(peer);
    else this.#doubting.delete(peer);
    if (this.#startsAsCopy) return;
    // The peer's mark belongs to a second process, and the peer rejects this one while that lasts.
    if (standing.connectedRun !== undefined && standing.connectedRun !== runs.at(-1)?.id) return;
    const reason = this.#lossKnownTo(peer, standing);
    if (reason === undefined) {
      const { remembered, connectedRun } = standing;
      const knowsIncarnation =
        remembered !== undefined && incarnationOf(remembered) === incarnationOf(this.#record);
      // A process that is still connected may be the original of this clone.
      if (knowsIncarnation && connectedRun === undefined) this.#confirming.add(peer);
      return;
    }
    if (!this.#isAdmitted && this.#wasLastRunSafe(peer, standing)) {
      this.#isCopy = true;
      return;
    }
    this.#update({ ...this.#record, outdated: { reason } });
    throw new OutdatedNodeError(reason, RAN_ROLLED_BACK);
  }

  /**
   * Returns whether the last run has reused no ids, although the folder was rolled back. That holds if the run began with new ids,
   * or if the peer has accepted it, because the peer would have rejected a run that followed the rollback.
   */
  #wasLastRunSafe(peer: string, { remembered }: Standing): boolean {
    const { lastStart, runs } = this.#record;
    const last = runs.at(-1);
    return last?.number === 1 || remembered?.id === last?.id || lastStart?.peers.includes(peer) === true;
  }

  /** Describes what a peer remembers of this node and the folder lacks, if anything. */
  #lossKnownTo(peer: string, { roster, remembered, endedLives }: Standing): string | undefined {
    const { name } = this.#options;
    const evidence = { id: roster.nodes[name], mark: remembered, endedLives: endedLives?.[name] };
    const loss = lossOf(this.id, this.#record, this.writes, evidence);
    if (loss === undefined) return undefined;
    const what = (evidence.id ?? this.id) === this.id ? 'is an older copy' : 'was wiped, or is an older copy';
    return `the data folder of node ${name} ${what}: node ${peer} remembers ${loss}, which the folder lacks`;
  }

  /** Returns why a serving peer must not exchange messages with this node. */
  objectionTo(peer: string, id: string, standing: Standing, isConnected: boolean): string | undefined {
    const { name, policy } = this.#options;
    const { roster, removed, endedLives } = this.#record;
    if (!this.#belongsWith(standing))
      return `node ${peer} does not belong to the cluster of node ${name}: ${differenceOf(roster, standing.roster)}`;
    if (removed.includes(peer)) return new NodeRemovedError(peer).message;
    const twin =
      isConnected && this.#isTwin(peer, standing)
        ? `node ${name} is connected to another process that runs node ${peer}. Stop one of the two`
        : undefined;
    if (policy.acceptsLostData && twin !== undefined) return twin;
    const mark = this.#options.journal?.markOf(peer);
    const evidence = { id: roster.nodes[peer], mark, endedLives: endedLives?.[peer] };
    // Ignore the write count, because another connection may have delivered a newer one than this handshake.
    // The peer checks its own count.
    if (lossOf(id, standing, Number.POSITIVE_INFINITY, evidence) === undefined) return twin;
    const folder =
      (evidence.id ?? id) === id ? 'an older copy of its data folder' : 'another data folder than before';
    return `node ${peer} runs on ${folder}. ${policy.acceptsLostData ? RAN_ROLLED_BACK : RAN_OUTDATED}`;
  }

  /** Returns whether a handshake comes from another process than the one that this node is connected to as `peer`. */
  #isTwin(peer: string, standing: Standing): boolean {
    const { journal, policy } = this.#options;
    if (!policy.acceptsLostData) return this.rivalOf(peer, standing) !== undefined;
    // No check of the folder tells the two apart, but each run has a random id.
    const mark = journal?.markOf(peer);
    return mark !== undefined && mark.id !== standing.runs.at(-1)?.id;
  }

  /** Returns the incarnation in which this node has last seen a peer, if the peer now has another incarnation that does not name it. */
  rivalOf(peer: string, standing: Standing): number | undefined {
    const mark = this.#options.journal?.markOf(peer);
    if (mark === undefined) return undefined;
    const named = [incarnationOf(standing), ...(standing.endedLives?.[peer] ?? [])];
    return named.includes(incarnationOf(mark)) ? undefined : incarnationOf(mark);
  }

  /** Records a peer's identity. Must be called before any of its messages is processed. */
  accept(peer: string, id: string, standing: Standing): void {
    const roster = mergeRosters(this.#record.roster, {
      nodes: { ...standing.roster.nodes, [peer]: id },
    });
    const { endedLives, knownLives, lastStart } = this.#record;
    const rival = this.rivalOf(peer, standing);
    const ended = [...(standing.endedLives?.[peer] ?? []), ...(rival === undefined ? [] : [rival])];
    this.#update({
      ...this.#record,
      roster: { ...roster, nodes: { ...roster.nodes, [peer]: id } },
      ...(lastStart && { lastStart: { ...lastStart, peers: sortedNames([...lastStart.peers, peer]) } }),
      ...(ended.length > 0 && {
        endedLives: withIncarnations(endedLives, peer, ended),
        knownLives: withIncarnations(knownLives, peer, [...ended, incarnationOf(standing)]),
      }),
    });
    this.#options.journal?.noteMark(peer, markOf(standing, standing.writes));
  }

  /** Records that a connected peer has flushed more transactions. */
  noteWrites(peer: string, standing: Standing, writes: number): void {
    const { journal } = this.#options;
    const mark = markOf(standing, writes);
    if (journal?.markOf(peer)?.id === mark.id) journal.noteMark(peer, mark);
  }

  noteAddress(peer: string, address: string): void {
    this.#update({ ...this.#record, addresses: { ...this.#record.addresses, [peer]: address } });
  }

  /**
   * Records the current members. Removals are final, so they accumulate even while the program replays an old
   * part of its log.
   */
  noteMembers({ members, voterSets, removed }: Members): void {
    const all = sortedNames([...this.#record.removed, ...removed]);
    for (const node of all) this.#options.journal?.forget(node);
    this.#update({
      ...this.#record,
      members: sortedNames(members),
      ...(voterSets && { voterSets }),
      removed: all,
    });
  }

  #update(changed: MemberRecord): void {
    const record = withoutRemoved(changed, this.#options.name);
    if (isDeepStrictEqual(record, this.#record)) return;
    // Until it is admitted, a node without an identity writes nothing, so that its member list can still be
    // corrected.
    if (this.#state === 'established') this.#options.store.write(record);
    this.#record = record;
  }
}

const RAN_OUTDATED =
  'If it formed a majority with nodes that were behind, previously acknowledged writes may be lost. Check the ' +
  'data, and restore a backup if any are missing';

const RAN_ROLLED_BACK =
  'It may have reused the ids of earlier writes. Empty its data folder, and the folders of the servers that it has reached ' +
  'since the rollback. Writes that only these servers have are lost then. To read them first, start a server while it cannot ' +
  'reach the others';

function proposedRecord({
  name,
  cluster,
  protocol,
  policy,
  listed,
  joins,
}: LocalMemberOptions): MemberRecord {
  const founders = joins ? listed.filter((node) => node !== name) : listed;
  const id = clusterIdOf(cluster, protocol, policy.membership === 'open' ? [] : founders);
  return { ...initialRecord(id, founders), listed };
}

/** Returns the record for a folder that has data but no member record, or undefined for an empty folder. */
function upgradedRecord(options: LocalMemberOptions): MemberRecord | undefined {
  const { name, folder, store, journal, memory, joins, policy, listed } = options;
  if (journal !== undefined && journal.writes > 0) {
    const rest =
      policy.canRejoin && listed.length > 2
        ? 'or move the data folder aside so that the other nodes repair the node'
        : 'and keep the other files, because the other nodes cannot repair this one';
    const remedy = policy.acceptsLostData ? RESTORE_OR_EMPTY : `Restore the file, ${rest}`;
    throw new SynodError('SYNOD_CORRUPT_FOLDER', `the member.json of node ${name} is missing. ${remedy}`);
  }
  const peers = Object.entries(store.readEarlierPeers());
  const met = peers.flatMap(([peer, { folder: id }]) => (id === undefined ? [] : [[peer, id] as const]));
  if (met.length === 0) return memory === 'kept' && !joins ? proposedRecord(options) : undefined;
  const nodes = Object.fromEntries([...met, [name, folder]]);
  const addresses = peers.flatMap(([peer, { address }]) => (address === undefined ? [] : [[peer, address]]));
  const { listed: _, ...proposed } = proposedRecord(options);
  const cluster = policy.membership === 'open' ? proposed.roster.cluster : upgradedClusterId(nodes);
  return { ...proposed, roster: { cluster, nodes }, addresses: Object.fromEntries(addresses) };
}

function viewOf(view: ClusterView): ClusterView {
  const { roster, founders, members, voterSets, removed, addresses, restoredFrom } = view;
  return {
    roster,
    founders,
    members,
    removed,
    addresses,
    ...(voterSets && { voterSets }),
    ...(restoredFrom && { restoredFrom }),
  };
}

/**
 * Drops what the record holds about removed nodes, because every handshake carries it. The ids of the initial members
 * stay: they distinguish the cluster from another one with the same initial members.
 */
function withoutRemoved(record: MemberRecord, own: string): MemberRecord {
  const { roster, founders, addresses, endedLives, knownLives } = record;
  const removed = new Set(record.removed);
  const kept = <Value>(
    byNode: Readonly<Record<string, Value>>,
    always: readonly string[] = [],
  ): Record<string, Value> =>
    Object.fromEntries(
      Object.entries(byNode).filter(([node]) => !removed.has(node) || always.includes(node)),
    );
  return {
    ...record,
    roster: { ...roster, nodes: kept(roster.nodes, [...founders, own]) },
    addresses: kept(addresses),
    ...(endedLives && { endedLives: kept(endedLives) }),
    ...(knownLives && { knownLives: kept(knownLives) }),
  };
}
