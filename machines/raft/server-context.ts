import { type Address, addressOf, type Message, nodeOf, type Received } from '../../actors/core/address.ts';
import { type Effect, send, sendEarly } from '../../actors/core/effects.ts';
import { Timeouts, WORK } from '../../actors/core/timeouts.ts';
import type { Clock, Random } from '../../actors/core/world.ts';
import type { Agreement } from '../replication/agreement/agreement.ts';
import type { StampBatch } from '../replication/sessions/batch.ts';
import { nothingPending, type Pending } from '../replication/sessions/batch.ts';
import type { LeaderStatus } from '../replication/sessions/client-messages.ts';
import { emptyTail, type SnapshotTail } from '../replication/snapshots/snapshot-tail.ts';
import { type Member, membersOf, nodeOfMember, type Target } from './configuration.ts';
import { commitTo, configurationAt, configurationOf, type Entry, type Log, type ReadEntry } from './log.ts';
import type { ServerMessage, WaitingRead } from './messages.ts';
import type { Progress } from './progress.ts';
import type { ServerRecords } from './records.ts';
import { isQuorum } from './rules/quorum.ts';
import type { RaftSettings } from './settings.ts';

const NONCE_MAX = 2 ** 31 - 1;

export interface ServerInput {
  readonly node: string;
  readonly settings: RaftSettings;
  readonly random: Random;
  readonly clock: Pick<Clock, 'now'>;
  /** Adapts the time limits to the measured times. If absent, they keep the lengths of their settings. */
  readonly timeouts?: Timeouts;
  readonly records: ServerRecords;
  /** Reads unloaded entries from the journal. If absent, the whole log stays in memory. */
  readonly readEntry?: ReadEntry;
  readonly stampBatch?: StampBatch | undefined;
  /** Compares the local replica's data with that of the others. */
  readonly agreement?: Agreement;
  /** Returns the removed nodes, according to the entries that the local replica has applied. */
  readonly removedNodes?: () => readonly string[];
  /** Returns whether the local replica is replaying deferred operations, during which it could serve no client. */
  readonly isReplaying?: () => boolean;
  /** The last index that the local replica has applied durably. */
  readonly applied: number;
  /** The entries up to this index are not retained for slow followers; see `lastUnretainedSlot`. */
  readonly unretainedIndex?: number;
  /** True for the one server of a new cluster that starts an election immediately. */
  readonly isFirstLeader: boolean;
  /** True if the node has run before and its journal is missing or cannot be trusted. */
  readonly hasLostJournal: boolean;
  /** True if the node has never run, so no leader's lease can depend on it. */
  readonly isNew: boolean;
}

export interface ServerContext {
  readonly node: string;
  readonly settings: RaftSettings;
  readonly random: Random;
  readonly clock: Pick<Clock, 'now'>;
  readonly timeouts: Timeouts;
  readonly self: Address;
  readonly replica: Address;
  readonly isFirstLeader: boolean;
  readonly isNew: boolean;
  readonly repairs: ServerRecords['repairs'];
  readonly unretainedIndex: number;
  readonly removedNodes: ServerInput['removedNodes'];
  readonly isReplaying: ServerInput['isReplaying'];
  readonly readEntry: ReadEntry | undefined;
  readonly stampBatch: StampBatch | undefined;
  readonly agreement: Agreement | undefined;
  /** This server's id in configurations. */
  member: Member;
  /** True until the leader has made the node a new member. */
  hasLostJournal: boolean;
  /** Distinguishes this incarnation of the server from other incarnations on the same node. */
  readonly incarnationNonce: number;

  // Persistent state (figure 3.1).
  term: number;
  /** The member that got this server's vote in this term. */
  votedFor: Member | undefined;
  log: Log;

  // Volatile state. The commit index is in `log`.
  /** The last index sent to the replica. The paper's lastApplied is the replica's `applied`. */
  deliveredIndex: number;
  /** The last index that the replica has applied durably. */
  durableIndex: number;
  /** Size in bytes of the delivered entries that are still in memory. */
  cachedBytes: number;
  /**
   * True once the commit index has reached the first commit index that this incarnation learned from a
   * leader.
   */
  caughtUp: boolean;
  /** True once the host is closing. The server still votes, but does not lead. */
  hasResigned: boolean;
  /** The leader of the current term, if known. */
  leader: string | undefined;
  /**
   * When the last message from the leader arrived. After a restart this is the start time, because a message
   * may have arrived just before.
   */
  leaderContactMs: number;
  /** The term and leader that were last reported to the replica. */
  announcedLeader: string | undefined;

  // Candidate state.
  readonly votes: Set<string>;
  /** True if the leader asked this server to start the election. */
  isTransfer: boolean;
  /** The last term in which this server has ended a pre-vote in favour of another candidate. */
  yieldedTerm: number | undefined;

  // Follower state.
  /** The last index known to match the leader's log. */
  matched: number;
  /** The highest commit index received from the leader. */
  leaderCommit: number;
  askedSnapshotMs: number;
  /** The last request for the committed entries after `index`. */
  lastFetch: { readonly peer: Address; readonly index: number; readonly sinceMs: number } | undefined;
  /** The number of consecutive heartbeats that have said that this server's replies do not arrive. */
  unheardRounds: number;
  /** When the replica's digests were last reported to the leader. */
  changesReportedMs: number;

  // Leader state.
  readonly progress: Map<string, Progress>;
  /** Compacted entries that the receiver of a snapshot still needs. The last one is the base of the log. */
  tail: SnapshotTail<Entry & { readonly previousTerm: number }>;
  pending: Pending;
  appendRequested: boolean;
  /**
   * Index of the first entry of this leader's term. Until that entry is committed, the commit index may be
   * stale (section 6.4).
   */
  termStartIndex: number;
  reads: WaitingRead[];
  /**
   * The number of the latest heartbeat round. `roundsMs` holds the start times of the rounds that still await
   * a quorum.
   */
  round: number;
  readonly roundsMs: Map<number, number>;
  /**
   * The latest round that was sent to all members. `quickest` holds the members that have replied to it,
   * fastest first.
   */
  roundForAll: number;
  readonly quickest: Set<Member>;
  /** Until this time, reads are confirmed without a heartbeat round (section 6.4.1). */
  leaseUntilMs: number;
  /** True once TimeoutNow was sent in this term. Another server may then be elected despite a lease. */
  hasSentTimeoutNow: boolean;
  /** The successor, while a leadership transfer is in progress. */
  transferTo: Member | undefined;
  /** During a transfer: how far the successor's log matches, and since when. */
  transferProgress: { readonly matchIndex: number; readonly sinceMs: number } | undefined;
  /** The highest number of an administrator request accepted in this term. */
  request: number;
  /** The outcome of the last request to transfer leadership. */
  transfer: LeaderStatus['transfer'];
  /** The members that `reconfigure` works towards. */
  target: Target | undefined;
  /**
   * For each node that has lost its journal: the member id that it will get, and the round in which it last
   * reported the loss.
   */
  readonly readmissions: Map<
    string,
    { readonly nonce: number; readonly member: Member; readonly round: number }
  >;
}

export type ServerEvent = Received<ServerMessage>;
export interface Arguments {
  readonly context: ServerContext;
  readonly event: ServerEvent;
}
export type OnlyContext = Pick<Arguments, 'context'>;

export function newServerContext(input: ServerInput): ServerContext {
  const { node, settings, random, clock, records, applied, isFirstLeader, isNew, hasLostJournal } = input;
  const { member, term, votedFor, log, repairs } = records;
  commitTo(log, applied);
  return {
    node,
    settings,
    random,
    clock,
    timeouts: input.timeouts ?? Timeouts.fixed(clock),
    self: addressOf(node, 'server'),
    replica: addressOf(node, 'replica'),
    isFirstLeader,
    isNew,
    repairs,
    unretainedIndex: input.unretainedIndex ?? 0,
    readEntry: input.readEntry,
    stampBatch: input.stampBatch,
    agreement: input.agreement,
    removedNodes: input.removedNodes,
    isReplaying: input.isReplaying,
    member: member ?? node,
    hasLostJournal,
    incarnationNonce: random.integer(1, NONCE_MAX),
    term,
    votedFor,
    log,
    deliveredIndex: applied,
    durableIndex: applied,
    cachedBytes: 0,
    caughtUp: false,
    hasResigned: false,
    leader: undefined,
    leaderContactMs: isNew ? Number.NEGATIVE_INFINITY : clock.now(),
    announcedLeader: undefined,
    votes: new Set(),
    isTransfer: false,
    yieldedTerm: undefined,
    matched: 0,
    leaderCommit: 0,
    askedSnapshotMs: Number.NEGATIVE_INFINITY,
    lastFetch: undefined,
    unheardRounds: 0,
    changesReportedMs: Number.NEGATIVE_INFINITY,
    progress: new Map(),
    tail: emptyTail(),
    pending: nothingPending(),
    appendRequested: false,
    termStartIndex: 0,
    reads: [],
    round: 0,
    roundsMs: new Map(),
    roundForAll: 0,
    quickest: new Set(),
    leaseUntilMs: Number.NEGATIVE_INFINITY,
    hasSentTimeoutNow: false,
    transferTo: undefined,
    transferProgress: undefined,
    request: 0,
    transfer: undefined,
    target: undefined,
    readmissions: new Map(),
  };
}

export function serverOf(member: Member): Address {
  return addressOf(nodeOfMember(member), 'server');
}

/** Returns the member that sent a message. Defaults to the first incarnation of the sending node. */
export function senderOf(event: { readonly from: Address; readonly member?: Member | undefined }): Member {
  return event.member ?? nodeOf(event.from);
}

/** Returns the `member` field for an outgoing message. The receiver reads it with {@link senderOf}. */
export function memberField({ member, node }: ServerContext): { readonly member?: Member } {
  return member === node ? {} : { member };
}

/** Returns whether the committed configuration includes `member`. */
export function isMember({ log }: ServerContext, member: Member): boolean {
  return membersOf(configurationAt(log, log.commitIndex)).includes(member);
}

/**
 * Returns whether this server counts toward majorities. A new voter counts only once its log contains the new
 * configuration that follows the joint one. From then on, any majority of the new voters can elect it.
 */
export function hasVote({ hasLostJournal, log, member }: ServerContext): boolean {
  return !hasLostJournal && configurationOf(log).voters.includes(member);
}

/** Returns whether `other` has acknowledged a heartbeat or entries within the last election timeout. */
export function isActive({ progress, timeouts, settings }: ServerContext, other: Member): boolean {
  const lastActiveMs = progress.get(other)?.lastActiveMs;
  if (lastActiveMs === undefined) return false;
  return !timeouts.hasExpired(WORK, settings.electionTimeoutMs, lastActiveMs, nodeOfMember(other));
}

/** Returns whether the members that satisfy `agrees` form a quorum of the current configuration. */
export function hasQuorum({ log }: ServerContext, agrees: (member: Member) => boolean): boolean {
  return isQuorum(configurationOf(log), agrees);
}

/**
 * Sends a message that depends only on the leader's term, without waiting for the flush. The term is already
 * durable on the servers that elected the leader (section 10.2.1). A sole voter elected itself, so it must
 * wait for its own flush.
 */
export function sendEarlyInTerm<M extends Message>({ log }: ServerContext, to: Address, message: M): Effect {
  return configurationOf(log).voters.length === 1 ? send(to, message) : sendEarly(to, message);
}
