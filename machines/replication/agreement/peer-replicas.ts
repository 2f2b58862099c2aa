import type { ChangeReport, Comparison, ReplicaDigests } from './replica-digests.ts';
import type { Divergence } from './verdicts.ts';

/** A peer that has not reported for this many rounds may be down. */
const QUIET_ROUNDS = 5;

/** What a replica reports to the others about its data. */
export interface AgreementReport extends ChangeReport {
  /** The applications in which the sender is outvoted. */
  readonly outvotedIn?: readonly string[];
  /** The nodes that differ from the sender, where a majority backs the sender. */
  readonly outvotes?: readonly (readonly [application: string, node: string])[];
  /** Set if the sender supplies no snapshot. */
  readonly withholdsData?: true;
  readonly isStranded?: true;
}

/** How the data of one application on a peer compares with the local data. */
interface Relation {
  version: string | undefined;
  /** The writes of the slots after `from`, up to and including `equalAt`, are the same on both replicas. */
  from: number;
  equalAt: number;
  difference: PeerDifference | undefined;
}

export interface PeerDifference extends Divergence {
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
  withholdsData: boolean;
  /** `unknown` while the peer replays deferred operations. */
  data: 'sound' | 'outvoted' | 'none' | 'unknown';
  /** A report of a slot that the local replica has not applied yet. */
  pending: AgreementReport | undefined;
  readonly relations: Map<string, Relation>;
}

export interface Found {
  readonly application: string;
  readonly other: string;
  readonly difference: PeerDifference;
}

/** What a replica knows about the data of the other replicas, from their reports. */
export class PeerReplicas {
  /** Whether a report has ever differed from the local data. */
  hasSeenDifference = false;
  readonly #digests: ReplicaDigests;
  readonly #peers = new Map<string, Peer>();

  constructor(digests: ReplicaDigests) {
    this.#digests = digests;
  }

  /** Whether any peer has reported recently. */
  get hasContact(): boolean {
    return this.#peers.values().some(isReachable);
  }

  clear(): void {
    this.#peers.clear();
  }

  dataOf(node: string): Peer['data'] | undefined {
    return this.#peers.get(node)?.data;
  }

  relationTo(node: string, application: string): Readonly<Relation> | undefined {
    return this.#peers.get(node)?.relations.get(application);
  }

  /** Returns whether a peer is reachable, and could serve as the leader. */
  couldLead(node: string): boolean {
    const peer = this.#peers.get(node);
    return peer?.data === 'sound' && isReachable(peer) && !peer.isStranded;
  }

  /** Returns the reachable peers that have applied a slot after `applied`. */
  aheadOf(applied: number): { readonly node: string; readonly withholdsData: boolean }[] {
    const ahead = [...this.#peers].filter(([, peer]) => peer.applied > applied && isReachable(peer));
    return ahead.map(([node, { withholdsData }]) => ({ node, withholdsData }));
  }

  *differences(): Generator<Found, undefined> {
    for (const [other, { relations }] of this.#peers)
      for (const [application, { difference }] of relations)
        if (difference !== undefined) yield { application, other, difference };
  }

  /** Records the report that the replica of `node` has received from `other`, which has applied `applied` slots. */
  noteReport(node: string, other: string, applied: number, report: AgreementReport | undefined): void {
    const peer = this.#peers.getOrInsertComputed(other, newPeer);
    peer.quietRounds = 0;
    peer.applied = applied;
    peer.isStranded = report?.isStranded === true;
    peer.withholdsData = report?.withholdsData === true;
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

  /** Ages the reports, and forgets the peers that are no longer members. */
  beginRound(node: string, members: readonly string[]): void {
    for (const [other, peer] of this.#peers) {
      peer.quietRounds += 1;
      if (members.includes(other)) this.#comparePending(node, other, peer);
      else this.#peers.delete(other);
    }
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
      if (!comparison.isEqual) this.hasSeenDifference = true;
    }
  }
}

function isReachable({ quietRounds }: Peer): boolean {
  return quietRounds < QUIET_ROUNDS;
}

function newPeer(): Peer {
  return {
    quietRounds: 0,
    applied: 0,
    isStranded: false,
    withholdsData: false,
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
