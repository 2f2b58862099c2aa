import type { JournalView, JournalWrite } from '../../../actors/storage/journal.ts';
import type { Application } from '../application/application.ts';
import { type DifferingNode, NoSnapshotSourceError, ReplicasDifferError } from '../errors.ts';
import { OutageTimers, type Round } from './outage-timers.ts';
import { type AgreementReport, type Found, type PeerDifference, PeerReplicas } from './peer-replicas.ts';
import type { ReplicaDigests } from './replica-digests.ts';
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
 * A replica with a verdict passes on its log, but no snapshot. A lagging replica is *stranded* if only such replicas are
 * ahead of it, and their logs lack its next slot. It cannot serve, so it leaves the leadership to them.
 */

/** The rounds that a replica waits for the digests of a majority, before it rejects calls. */
const SUSPECTED_ROUNDS = 12;

/** A divergence: two replicas applied the same operations but ended up with different data. */
export interface Difference {
  readonly application: string;
  readonly nodes: readonly [string, string];
  /** The log position at which the divergence was detected. */
  readonly index: number;
}

/** Decides whether this replica's data may be served, by comparing it with the data of the other replicas. */
export class Agreement {
  readonly #applications: readonly Application[];
  readonly #digests: ReplicaDigests;
  readonly #peers: PeerReplicas;
  readonly #timers: OutageTimers;
  readonly #verdicts = new Map<string, Verdict>();
  /** The stored disputes about applications that this replica does not have. */
  #otherVerdicts: readonly Verdict[] = [];
  readonly #suspected = new Set<string>();
  /** The suspicions that no vote has ended yet. Unlike `#suspected`, they outlast a restart. */
  readonly #doubts = new Map<string, Verdict>();
  readonly #warned = new Set<string>();
  #round: Round | undefined;
  #hasTallied = false;
  #isUnsaved = false;

  constructor(applications: readonly Application[], digests: ReplicaDigests) {
    this.#applications = applications;
    this.#digests = digests;
    this.#peers = new PeerReplicas(digests);
    this.#timers = new OutageTimers(this.#peers);
  }

  /** Continues with the data in the store, whose last slot is `applied`. */
  load(store: JournalView, applied: number): void {
    const stored = loadVerdicts(store);
    // A verdict about a later slot concerns data that was deleted to make room for a snapshot.
    const current = stored?.verdicts.filter(({ index }) => index <= applied) ?? [];
    const verdicts = current.filter(({ kind }) => kind !== 'suspected');
    this.#doubts.clear();
    for (const doubt of current)
      if (doubt.kind === 'suspected' && this.#find(doubt.application) !== undefined)
        this.#doubts.set(doubt.application, doubt);
    this.#peers.hasSeenDifference = stored !== undefined;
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
    return [verdictsRecord({ hasTallied: this.#hasTallied, verdicts: this.#stored })];
  }

  /** The writes that end all verdicts, for the transaction that switches to a snapshot. */
  get resetWrites(): JournalWrite[] {
    return this.#peers.hasSeenDifference
      ? [verdictsRecord({ hasTallied: this.#hasTallied, verdicts: [] })]
      : [];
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

  /** Whether the replica is waiting for the votes on a difference. */
  get isUndecided(): boolean {
    return this.#suspected.size > 0;
  }

  /** Whether the replica knows of no difference at all. */
  get isUnanimous(): boolean {
    return this.servesAll && this.#doubts.size === 0 && this.#peers.differences().next().done === true;
  }

  get isStranded(): boolean {
    return this.#timers.isStranded;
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
    if (this.#timers.isStranded) return false;
    return !this.isOutvoted || this.#timers.isLastResort;
  }

  /** The voters that should lead in place of this node. Empty unless this node is outvoted. */
  get successors(): string[] {
    if (!this.isOutvoted) return [];
    return this.#otherVoters().filter((node) => this.#peers.couldLead(node));
  }

  /** Whether a leader that cannot choose its successor should step down, so that the others hold an election. */
  get mustStepDown(): boolean {
    if (this.#timers.isStranded) return true;
    return this.isOutvoted && !this.#timers.wasLastResortRecently && this.successors.length > 0;
  }

  /** Whether snapshots and backups may copy this replica. A copy is one more vote for its data. */
  get isSource(): boolean {
    return this.#stored.length === 0;
  }

  /**
   * Returns whether neither this replica nor another one can supply a snapshot with the slots after `applied`. After a start,
   * the other nodes first get some time to come up.
   */
  isLastResortAfter(applied: number): boolean {
    if (this.isSource || !this.#timers.hasSettled) return false;
    return this.#peers.aheadOf(applied).every(({ withholdsData }) => withholdsData);
  }

  isPeerOutvoted(node: string): boolean {
    return this.#peers.dataOf(node) === 'outvoted';
  }

  /** Returns the error that explains why this replica is no source, unless it is still waiting for a verdict. */
  whyNoSource(node: string): ReplicasDifferError | undefined {
    const verdict = this.#stored.find(({ application }) => !this.#suspected.has(application));
    if (verdict === undefined) return undefined;
    const { application, other, index, kind } = verdict;
    return this.#errorOf({ application, nodes: [node, other], index }, kind);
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
    if (!this.#peers.hasSeenDifference && !this.#timers.isStranded) return report;
    const { outvotedIn } = this;
    // An outvoted replica outvotes no other one, because the voter that backed it may have changed sides.
    const outvotes = this.#peers
      .differences()
      .filter(({ application, difference }) => difference.isBacked && !outvotedIn.includes(application))
      .map(({ application, other }) => [application, other] as const);
    return {
      ...report,
      outvotedIn,
      outvotes: [...outvotes],
      ...(!this.isSource && { withholdsData: true }),
      ...(this.#timers.isStranded && { isStranded: true }),
    };
  }

  /** The current differences from other nodes, once their consequences are in force. */
  differencesOf(node: string): Difference[] {
    if (!this.#peers.hasSeenDifference) return [];
    const differences = this.#peers
      .differences()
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
    this.#peers.noteReport(node, other, applied, report);
  }

  /** Updates the verdicts, and returns the warnings that are new. */
  judge(round: Round): (ReplicasDifferError | NoSnapshotSourceError)[] {
    const wasStranded = this.#timers.isStranded;
    this.#timers.countRound(round);
    this.#round = round;
    const waits = this.#timers.isStranded && !wasStranded ? [new NoSnapshotSourceError(round.node)] : [];
    this.#peers.beginRound(round.node, round.members);
    if (!this.#peers.hasSeenDifference) return waits;
    for (const { application, difference } of this.#peers.differences()) {
      difference.rounds += 1;
      difference.isBacked = this.#isBacked(round, application, difference);
      if (this.#hasTallied || !this.#isTallied(application, difference)) continue;
      this.#hasTallied = true;
      this.#isUnsaved = true;
    }
    for (const { name } of this.#applications) this.#judgeApplication(round, name);
    this.#timers.countLeaderless(round);
    return [...this.#newWarnings(round), ...waits];
  }

  #judgeApplication(round: Round, application: string): void {
    const old = this.#verdicts.get(application);
    if (old !== undefined && this.#isBacked(round, application, old)) {
      this.#verdicts.delete(application);
      this.#isUnsaved = true;
    }
    const doubt = this.#doubts.get(application);
    if (doubt !== undefined && this.#isBacked(round, application, doubt)) this.#endDoubt(application);
    this.#suspected.delete(application);
    if (this.#verdicts.get(application)?.kind === 'outvoted') return;
    const open = this.#peers
      .differences()
      .filter((found) => found.application === application && !found.difference.isBacked)
      .toArray();
    const lost = open.find(({ difference }) => difference.isOutvotedByPeer);
    if (lost !== undefined) this.#decide('outvoted', lost);
    if (this.#verdicts.has(application)) return;
    const contested = open.filter(({ difference }) => !difference.isConceded);
    const overdue = contested.find(({ difference }) => difference.rounds >= SUSPECTED_ROUNDS);
    if (overdue !== undefined) this.#decide('disputed', overdue);
    else if (contested.length > 0) this.#suspect(contested[0]!);
    else if (open.some(({ other }) => other === doubt?.other)) this.#endDoubt(application);
  }

  #suspect({ application, other, difference: { after, index } }: Found): void {
    this.#suspected.add(application);
    if (this.#doubts.has(application)) return;
    this.#doubts.set(application, { application, kind: 'suspected', other, after, index });
    this.#isUnsaved = true;
  }

  #endDoubt(application: string): void {
    if (this.#doubts.delete(application)) this.#isUnsaved = true;
  }

  get #stored(): Verdict[] {
    return [...this.#verdicts.values(), ...this.#otherVerdicts, ...this.#doubts.values()];
  }

  #decide(kind: Verdict['kind'], { application, other, difference: { after, index } }: Found): void {
    this.#verdicts.set(application, { application, kind, other, after, index });
    this.#doubts.delete(application);
    this.#isUnsaved = true;
  }

  /** Returns whether a quorum wrote the same as this replica in all slots in which the divergence may have begun. */
  #isBacked({ node, voterSets }: Round, application: string, { after, index }: Divergence): boolean {
    const agrees = (voter: string): boolean => {
      if (voter === node) return true;
      const relation = this.#peers.relationTo(voter, application);
      return relation !== undefined && relation.from <= after && relation.equalAt >= index;
    };
    return voterSets.every((voters) => 2 * voters.filter(agrees).length > voters.length);
  }

  /** Returns whether no further vote can change the outcome of a difference. */
  #isTallied(application: string, { isBacked, isOutvotedByPeer, index }: PeerDifference): boolean {
    if (isBacked || isOutvotedByPeer) return true;
    return this.#otherVoters().every((voter) => {
      const relation = this.#peers.relationTo(voter, application);
      if (relation === undefined) return false;
      return relation.difference !== undefined || relation.equalAt >= index;
    });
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

  #errorOf(
    { application, nodes: [node, other], index }: Difference,
    kind = this.#verdicts.get(application)?.kind,
  ): ReplicasDifferError {
    const version = this.#find(application)?.version;
    const relation = this.#peers.relationTo(other, application);
    const own: DifferingNode = [node, version];
    const theirs: DifferingNode = [other, relation === undefined ? version : relation.version];
    if (kind === 'disputed' || kind === 'suspected')
      return new ReplicasDifferError(application, own, theirs, index, undefined);
    return new ReplicasDifferError(application, own, theirs, index, kind === 'outvoted' ? node : other);
  }

  #otherVoters(): string[] {
    const { node, voterSets = [] } = this.#round ?? {};
    return [...new Set(voterSets.flat())].filter((voter) => voter !== node);
  }

  #find(application: string): Application | undefined {
    return this.#applications.find(({ name }) => name === application);
  }
}
