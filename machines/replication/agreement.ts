import type { JournalView, JournalWrite } from '../../actors/storage/journal.ts';
import type { Application } from './application/application.ts';
import { type DifferingNode, NoSnapshotSourceError, ReplicasDifferError } from './errors.ts';
import type { ChangeReport, Comparison, ReplicaDigests } from './replica-digests.ts';
import { type Divergence, loadVerdicts, type Verdict, verdictsRecord } from './verdicts.ts';

/*
 * Each replica compares its digests with those of the others, and judges only itself. For each application:
 *
 * - A replica is *backed* if a majority of the voters has its digest at or after the slot of a difference. It keeps
 *   serving, and informs the other replica that it is outvoted.
 * - A replica is *outvoted* if a backed replica says so, and the digests in that same report differ from its own.
 * - A replica that is neither *suspects* its data, and makes calls wait. After SUSPECTED_ROUNDS, the application is
 *   *disputed*, and its calls are rejected.
 *
 * A verdict is stored. It ends when a majority backs the replica, or when a snapshot replaces the data.
 *
 * An outvoted replica passes on its log, but no snapshot. A lagging replica is *stranded* if only outvoted replicas are
 * ahead of it, and their logs lack its next slot. It cannot serve, so it leaves the leadership to them.
 */

/** The rounds that a replica waits for the digests of a majority, before it rejects calls. */
const SUSPECTED_ROUNDS = 12;
/** A peer that has not reported for this many rounds may be down. */
const QUIET_ROUNDS = 5;
/** An outvoted node seeks the leadership after this many election timeouts in which no other node has won it. */
const LAST_RESORT_TIMEOUTS = 5;
/** A replica is stranded after this many election timeouts. By then, an outvoted node has passed on the log that it has. */
const STRANDED_TIMEOUTS = 2 * LAST_RESORT_TIMEOUTS;

/** What a replica reports to the others about its data. */
export interface AgreementReport extends ChangeReport {
  /** The applications in which the sender is outvoted. */
  readonly outvotedIn?: readonly string[];
  /** The nodes that differ from the sender, where a majority backs the sender. */
  readonly outvotes?: readonly (readonly [application: string, node: string])[];
  readonly isStranded?: true;
}

/** A divergence: two replicas applied the same operations but ended up with different data. */
export interface Difference {
  readonly application: string;
  readonly nodes: readonly [string, string];
  /** The log position at which the divergence was detected. */
  readonly index: number;
}

/** The cluster as a replica sees it in one round of its periodic timer. */
export interface Round {
  readonly node: string;
  readonly leader: string | undefined;
  /** The last slot that the replica has applied. Undefined while it installs a snapshot or replays deferred operations. */
  readonly applied: number | undefined;
  /** All nodes that receive the log. */
  readonly members: readonly string[];
  /** A quorum is a majority of each of these lists. */
  readonly voterSets: readonly (readonly string[])[];
  readonly roundMs: number;
  readonly electionTimeoutMs: number;
}

/** How the data of one application on a peer compares with the local data. */
interface Relation {
  version: string | undefined;
  /** The writes of the slots after `from`, up to and including `equalAt`, are the same on both replicas. */
  from: number;
  equalAt: number;
  difference: PeerDifference | undefined;
}

interface PeerDifference extends Divergence {
  rounds: number;
  /** Whether a majority backs the local replica. */
  isBacked: boolean;
  /** Whether the peer knows that it is outvoted. */
  isConceded: boolean;
  /** Whether the peer says that a majority backs it. */
  isOutvotedByPeer: boolean;
}

interface Peer {
  quietRounds: number;
  applied: number;
  isStranded: boolean;
  /** `unknown` while the peer replays deferred operations. */
  data: 'sound' | 'outvoted' | 'none' | 'unknown';
  /** A report of a slot that the local replica has not applied yet. */
  pending: AgreementReport | undefined;
  readonly relations: Map<string, Relation>;
}

/** Decides whether this replica's data may be served, by comparing it with the data of the other replicas. */
export class Agreement {
  readonly #applications: readonly Application[];
  readonly #digests: ReplicaDigests;
  readonly #peers = new Map<string, Peer>();
  readonly #verdicts = new Map<string, Verdict>();
  /** The stored disputes about applications that this replica does not have. */
  #otherVerdicts: readonly Verdict[] = [];
  readonly #suspected = new Set<string>();
  readonly #warned = new Set<string>();
  #round: Round | undefined;
  #hasSeenDifference = false;
  #hasTallied = false;
  #isUnsaved = false;
  /** How long no leader has been known, although peers were reachable. */
  #leaderlessMs = 0;
  /** How much longer this node keeps a leadership that no other node has won. */
  #lastResortMs = 0;
  #runningMs = 0;
  /** How long the replica has applied nothing under a leader, while only outvoted replicas were ahead. */
  #stalledMs = 0;

  constructor(applications: readonly Application[], digests: ReplicaDigests) {
    this.#applications = applications;
    this.#digests = digests;
  }

  /** Continues with the data in the store, whose last slot is `applied`. */
  load(store: JournalView, applied: number): void {
    const stored = loadVerdicts(store);
    // A verdict about a later slot concerns data that was deleted to make room for a snapshot.
    const verdicts = stored?.verdicts.filter(({ index }) => index <= applied) ?? [];
    this.#hasSeenDifference = stored !== undefined;
    this.#hasTallied = stored?.hasTallied ?? false;
    this.#isUnsaved = false;
    this.#peers.clear();
    this.#suspected.clear();
    this.#warned.clear();
    this.#verdicts.clear();
    // A replica stays outvoted without the application, because its snapshots still hold the application's data.
    for (const verdict of verdicts)
      if (verdict.kind === 'outvoted' || this.#find(verdict.application) !== undefined)
        this.#verdicts.set(verdict.application, verdict);
    this.#otherVerdicts = verdicts.filter(({ application }) => !this.#verdicts.has(application));
  }

  /** Whether {@link takeUnsaved} has a write. */
  get isUnsaved(): boolean {
    return this.#isUnsaved;
  }

  takeUnsaved(): JournalWrite[] {
    if (!this.#isUnsaved) return [];
    this.#isUnsaved = false;
    const verdicts = [...this.#otherVerdicts, ...this.#verdicts.values()];
    return [verdictsRecord({ hasTallied: this.#hasTallied, verdicts })];
  }

  /** The writes that end all verdicts, for the transaction that switches to a snapshot. */
  get resetWrites(): JournalWrite[] {
    return this.#hasSeenDifference ? [verdictsRecord({ hasTallied: this.#hasTallied, verdicts: [] })] : [];
  }

  /**
   * The slot up to which this node passes no log to others. Once a difference is tallied, an empty node is being rebuilt.
   * It must copy the data, because applying the log again could give yet another result. Until then, it may be the node
   * whose own vote is missing.
   */
  get unretainedSlot(): number {
    return this.#hasTallied ? 1 : 0;
  }

  /** Whether the replica serves every application. */
  get servesAll(): boolean {
    return this.#verdicts.size === 0 && this.#suspected.size === 0;
  }

  /** Whether the replica knows of no difference at all. */
  get isUnanimous(): boolean {
    return this.servesAll && this.#differences().next().done === true;
  }

  get isOutvoted(): boolean {
    return this.#verdicts.size > 0 && this.outvotedIn.length > 0;
  }

  get outvotedIn(): string[] {
    return [...this.#verdicts.values()]
      .filter(({ kind }) => kind === 'outvoted')
      .map(({ application }) => application);
  }

  /**
   * Whether the node may seek the leadership. An outvoted node does so only as a last resort: every node may be outvoted in
   * some application, or this node may be the only one whose log can win an election.
   */
  get mayLead(): boolean {
    if (this.#isStranded) return false;
    return !this.isOutvoted || this.#isLastResort;
  }

  /** The voters that should lead in place of this node. Empty unless this node is outvoted. */
  get successors(): string[] {
    if (!this.isOutvoted) return [];
    return this.#otherVoters().filter((node) => {
      const peer = this.#peers.get(node);
      return peer?.data === 'sound' && peer.quietRounds < QUIET_ROUNDS && !peer.isStranded;
    });
  }

  /** Whether a leader that cannot choose its successor should step down, so that the others hold an election. */
  get mustStepDown(): boolean {
    if (this.#isStranded) return true;
    return this.isOutvoted && this.#lastResortMs <= 0 && this.successors.length > 0;
  }

  /**
   * Whether snapshots and backups may copy this replica. A copy of an outvoted replica could outvote the correct ones, so
   * it is a source only if no voter has better data.
   */
  get isSource(): boolean {
    if (this.#suspected.size > 0) return false;
    if (!this.isOutvoted) return true;
    if (this.#round === undefined) return false;
    return this.#otherVoters().every((node) => {
      const data = this.#peers.get(node)?.data;
      return data === 'outvoted' || data === 'none';
    });
  }

  /**
   * Returns whether this replica is outvoted, and no sound replica can supply a snapshot with the slots after `applied`.
   * After a start, the other nodes first get some time to come up.
   */
  isLastResortAfter(applied: number): boolean {
    if (!this.isOutvoted || this.#round === undefined) return false;
    if (this.#runningMs < LAST_RESORT_TIMEOUTS * this.#round.electionTimeoutMs) return false;
    return this.#peersAhead(applied).every(({ data }) => data === 'outvoted');
  }

  isPeerOutvoted(node: string): boolean {
    return this.#peers.get(node)?.data === 'outvoted';
  }

  /** Returns whether the replica executes an application's calls, makes them wait, or rejects them. */
  handlingOf(application: string): 'serve' | 'wait' | 'reject' {
    if (this.#suspected.has(application)) return 'wait';
    const verdict = this.#verdicts.get(application);
    if (verdict === undefined) return 'serve';
    return verdict.kind === 'outvoted' && this.successors.length > 0 ? 'wait' : 'reject';
  }

  /** Returns whether the application's operations come from a program, which cannot handle their rejection. */
  hasProgram(application: string): boolean {
    return this.#find(application)?.program !== undefined;
  }

  /** Returns the error that explains the verdict about an application, if there is one. */
  errorOf(node: string, application: string): ReplicasDifferError | undefined {
    const verdict = this.#verdicts.get(application);
    if (verdict === undefined) return undefined;
    return this.#errorOf({ application, nodes: [node, verdict.other], index: verdict.index });
  }

  /** The report for other replicas; undefined before the first slot, and during a replay. */
  get report(): AgreementReport | undefined {
    const { report } = this.#digests;
    if (report === undefined) return undefined;
    if (!this.#hasSeenDifference && !this.#isStranded) return report;
    const { outvotedIn } = this;
    // An outvoted replica outvotes no other one, because the voter that backed it may have changed sides.
    const outvotes = this.#differences()
      .filter(({ application, difference }) => difference.isBacked && !outvotedIn.includes(application))
      .map(({ application, other }) => [application, other] as const);
    return {
      ...report,
      outvotedIn,
      outvotes: [...outvotes],
      ...(this.#isStranded && { isStranded: true }),
    };
  }

  /** The current differences from other nodes, once their consequences are in force. */
  differencesOf(node: string): Difference[] {
    if (!this.#hasSeenDifference) return [];
    const differences = this.#differences()
      .filter(({ application, difference: { isConceded, rounds } }) =>
        this.#verdicts.has(application) ? true : isConceded || rounds >= SUSPECTED_ROUNDS,
      )
      .map(
        ({ application, other, difference: { index } }): Difference => ({
          application,
          nodes: [node, other],
          index,
        }),
      )
      .toArray();
    // After a restart, the other node may not have reported yet.
    for (const { application, other, index } of this.#verdicts.values())
      if (!differences.some((known) => known.application === application))
        differences.push({ application, nodes: [node, other], index });
    return differences;
  }

  /** Records the report that the replica of `node` has received from `other`, which has applied `applied` slots. */
  noteReport(node: string, other: string, applied: number, report: AgreementReport | undefined): void {
    const peer = this.#peers.getOrInsertComputed(other, newPeer);
    peer.quietRounds = 0;
    peer.applied = applied;
    peer.isStranded = report?.isStranded === true;
    if (report === undefined) {
      peer.data = applied === 0 ? 'none' : 'unknown';
      peer.pending = undefined;
      if (applied === 0) peer.relations.clear();
      return;
    }
    peer.data = report.outvotedIn?.length ? 'outvoted' : 'sound';
    this.#comparePending(node, other, peer);
    // Keep the oldest report, because a replica that lags would never reach the newest one.
    if (this.#digests.isAhead(report)) peer.pending ??= report;
    else this.#compare(node, other, peer, report);
  }

  /** Updates the verdicts, and returns the warnings that are new. */
  judge(round: Round): (ReplicasDifferError | NoSnapshotSourceError)[] {
    const wasStranded = this.#isStranded;
    this.#countStalled(round);
    this.#runningMs += round.roundMs;
    this.#round = round;
    const waits = this.#isStranded && !wasStranded ? [new NoSnapshotSourceError(round.node)] : [];
    for (const [other, peer] of this.#peers) {
      peer.quietRounds += 1;
      if (round.members.includes(other)) this.#comparePending(round.node, other, peer);
      else this.#peers.delete(other);
    }
    if (!this.#hasSeenDifference) return waits;
    for (const { application, difference } of this.#differences()) {
      difference.rounds += 1;
      difference.isBacked = this.#isBacked(round, application, difference);
      if (this.#hasTallied || !this.#isTallied(application, difference)) continue;
      this.#hasTallied = true;
      this.#isUnsaved = true;
    }
    for (const { name } of this.#applications) this.#judgeApplication(round, name);
    this.#countLeaderless(round);
    return [...this.#newWarnings(round), ...waits];
  }

  #judgeApplication(round: Round, application: string): void {
    const old = this.#verdicts.get(application);
    if (old !== undefined && this.#isBacked(round, application, old)) {
      this.#verdicts.delete(application);
      this.#isUnsaved = true;
    }
    this.#suspected.delete(application);
    if (this.#verdicts.get(application)?.kind === 'outvoted') return;
    const open = this.#differences()
      .filter((found) => found.application === application && !found.difference.isBacked)
      .toArray();
    const lost = open.find(({ difference }) => difference.isOutvotedByPeer);
    if (lost !== undefined) this.#decide('outvoted', lost);
    if (this.#verdicts.has(application)) return;
    const contested = open.filter(({ difference }) => !difference.isConceded);
    const overdue = contested.find(({ difference }) => difference.rounds >= SUSPECTED_ROUNDS);
    if (overdue !== undefined) this.#decide('disputed', overdue);
    else if (contested.length > 0) this.#suspected.add(application);
  }

  #decide(kind: Verdict['kind'], { application, other, difference: { after, index } }: Found): void {
    this.#verdicts.set(application, { application, kind, other, after, index });
    this.#isUnsaved = true;
  }

  /** Returns whether a quorum wrote the same as this replica in all slots in which the divergence may have begun. */
  #isBacked({ node, voterSets }: Round, application: string, { after, index }: Divergence): boolean {
    const agrees = (voter: string): boolean => {
      if (voter === node) return true;
      const relation = this.#peers.get(voter)?.relations.get(application);
      return relation !== undefined && relation.from <= after && relation.equalAt >= index;
    };
    return voterSets.every((voters) => 2 * voters.filter(agrees).length > voters.length);
  }

  /** Returns whether no further vote can change the outcome of a difference. */
  #isTallied(application: string, { isBacked, isOutvotedByPeer, index }: PeerDifference): boolean {
    if (isBacked || isOutvotedByPeer) return true;
    return this.#otherVoters().every((voter) => {
      const relation = this.#peers.get(voter)?.relations.get(application);
      if (relation === undefined) return false;
      return relation.difference !== undefined || relation.equalAt >= index;
    });
  }

  #comparePending(node: string, other: string, peer: Peer): void {
    const { pending } = peer;
    if (pending === undefined || this.#digests.isAhead(pending)) return;
    peer.pending = undefined;
    this.#compare(node, other, peer, pending);
  }

  #compare(node: string, other: string, { relations }: Peer, report: AgreementReport): void {
    const comparisons = this.#digests.compare(other, report);
    if (comparisons === undefined) return;
    for (const application of relations.keys())
      if (!comparisons.some((compared) => compared.application === application))
        relations.delete(application);
    for (const comparison of comparisons) {
      const relation = relations.getOrInsertComputed(comparison.application, () => newRelation(comparison));
      updateRelation(relation, comparison, report, node);
      if (!comparison.isEqual) this.#hasSeenDifference = true;
    }
  }

  #countStalled({ applied, leader, roundMs }: Round): void {
    const ahead = applied !== undefined && applied === this.#round?.applied ? this.#peersAhead(applied) : [];
    const isStalled = ahead.length > 0 && ahead.every(({ data }) => data === 'outvoted');
    if (!isStalled) this.#stalledMs = 0;
    else if (leader !== undefined) this.#stalledMs += roundMs;
  }

  get #isStranded(): boolean {
    if (this.#round === undefined) return false;
    return this.#stalledMs >= STRANDED_TIMEOUTS * this.#round.electionTimeoutMs;
  }

  /** Returns the reachable peers that have applied a slot after `applied`. */
  #peersAhead(applied: number): Peer[] {
    return [...this.#peers.values()].filter(
      (peer) => peer.applied > applied && peer.quietRounds < QUIET_ROUNDS,
    );
  }

  #countLeaderless({ leader, roundMs, electionTimeoutMs }: Round): void {
    const hasContact = this.#peers.values().some(({ quietRounds }) => quietRounds < QUIET_ROUNDS);
    if (leader !== undefined) this.#leaderlessMs = 0;
    else if (hasContact) this.#leaderlessMs += roundMs;
    this.#lastResortMs = this.#isLastResort
      ? LAST_RESORT_TIMEOUTS * electionTimeoutMs
      : Math.max(0, this.#lastResortMs - roundMs);
  }

  get #isLastResort(): boolean {
    if (this.#round === undefined) return false;
    return this.#leaderlessMs >= LAST_RESORT_TIMEOUTS * this.#round.electionTimeoutMs;
  }

  /** An outvoted node warns about itself, and a leader about each node that differs from it. */
  #newWarnings({ node, leader }: Round): ReplicasDifferError[] {
    const { outvotedIn } = this;
    const due = new Map(outvotedIn.map((name) => [name, this.errorOf.bind(this, node, name)]));
    for (const difference of leader === node ? this.differencesOf(node) : []) {
      const { application, nodes } = difference;
      if (!outvotedIn.includes(application))
        due.set(`${application} ${nodes[1]}`, () => this.#errorOf(difference));
    }
    const warnings = [...due].flatMap(([key, errorOf]) => (this.#warned.has(key) ? [] : errorOf()!));
    this.#warned.clear();
    for (const key of due.keys()) this.#warned.add(key);
    return warnings;
  }

  #errorOf({ application, nodes: [node, other], index }: Difference): ReplicasDifferError {
    const version = this.#find(application)?.version;
    const relation = this.#peers.get(other)?.relations.get(application);
    const own: DifferingNode = [node, version];
    const theirs: DifferingNode = [other, relation === undefined ? version : relation.version];
    const kind = this.#verdicts.get(application)?.kind;
    if (kind === 'disputed') return new ReplicasDifferError(application, own, theirs, index, undefined);
    return new ReplicasDifferError(application, own, theirs, index, kind === 'outvoted' ? node : other);
  }

  *#differences(): Generator<Found, undefined> {
    for (const [other, { relations }] of this.#peers)
      for (const [application, { difference }] of relations)
        if (difference !== undefined) yield { application, other, difference };
  }

  #otherVoters(): string[] {
    const { node, voterSets = [] } = this.#round ?? {};
    return [...new Set(voterSets.flat())].filter((voter) => voter !== node);
  }

  #find(application: string): Application | undefined {
    return this.#applications.find(({ name }) => name === application);
  }
}

interface Found {
  readonly application: string;
  readonly other: string;
  readonly difference: PeerDifference;
}

function newPeer(): Peer {
  return {
    quietRounds: 0,
    applied: 0,
    isStranded: false,
    data: 'unknown',
    pending: undefined,
    relations: new Map(),
  };
}

function newRelation({ version, from }: Comparison): Relation {
  return { version, from, equalAt: from, difference: undefined };
}

function updateRelation(
  relation: Relation,
  comparison: Comparison,
  report: AgreementReport,
  node: string,
): void {
  const { application, version, from, isEqual } = comparison;
  const { index, outvotedIn = [], outvotes = [] } = report;
  // The peer has replaced its data with a snapshot whose digests start elsewhere.
  if (from !== relation.from) Object.assign(relation, newRelation(comparison));
  relation.version = version;
  if (isEqual) {
    relation.equalAt = Math.max(relation.equalAt, index);
    // A report of an earlier slot, which may have been delayed, does not disprove a difference.
    if (relation.difference !== undefined && index >= relation.difference.index)
      relation.difference = undefined;
    return;
  }
  // The peer has applied these slots again after a crash, with another outcome.
  if (index <= relation.equalAt) relation.equalAt = from;
  relation.difference ??= {
    after: relation.equalAt,
    index,
    rounds: 0,
    isBacked: false,
    isConceded: false,
    isOutvotedByPeer: false,
  };
  relation.difference.isConceded = outvotedIn.includes(application);
  relation.difference.isOutvotedByPeer = outvotes.some(
    ([name, loser]) => name === application && loser === node,
  );
}
