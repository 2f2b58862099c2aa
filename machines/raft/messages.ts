import type { Address } from '../../actors/core/address.ts';
import type { PersistedEvent } from '../../actors/core/effects.ts';
import type { PeerDown } from '../../actors/core/program.ts';
import type { AgreementReport } from '../replication/agreement/peer-replicas.ts';
import type { ConfirmRead, Propose, Resign } from '../replication/replica-messages.ts';
import type { StatusRequest } from '../replication/sessions/client-messages.ts';
import type { Member } from './configuration.ts';
import type { Entry, Position } from './log.ts';
import type { Conflict } from './rules/log-matching.ts';

// Messages between servers (thesis, figure 3.1, and the sections cited below). A new field needs no encoding
// code: add it to the type, and the compiler reports every place that builds the message.
//
// Rounds and log indexes are used again in later terms, so a reply that can be counted names the term of its request.
// A request from the leader of an older term gets `Outdated` instead, which counts for nothing.

/**
 * Identifies a sender whose node has lost a journal. If `member` is absent, the sender is the node's first
 * incarnation.
 */
interface FromMember {
  readonly member?: Member;
}

/** Asks whether the receiver would vote for the sender in `term` (section 9.6). */
export type PreVote = FromMember & {
  readonly type: 'preVote';
  readonly term: number;
  readonly last: Position;
};
/** `asked` is the term of the {@link PreVote}; `term` and `commit` are the voter's own. */
export type PreVoteReply = FromMember & {
  readonly type: 'preVoteReply';
  readonly asked: number;
  readonly term: number;
  readonly granted: boolean;
  readonly commit: number;
  /** Whether the candidate belongs to the latest configuration that the voter knows to be committed. */
  readonly isMember: boolean;
};
/**
 * RequestVote RPC. `isTransfer` means that the leader requested this election, so voters do not treat it as
 * disruptive (section 4.2.3).
 */
export type RequestVote = FromMember & {
  readonly type: 'requestVote';
  readonly term: number;
  readonly last: Position;
  readonly isTransfer: boolean;
};
/** A vote is granted only in the term of the request. A refusal may carry a newer term. */
export type VoteReply = FromMember & {
  readonly type: 'voteReply';
  readonly term: number;
  readonly granted: boolean;
};

/**
 * AppendEntries RPC: entries to append after `previous` (prevLogIndex, prevLogTerm). A `probe` carries no
 * entries and only checks whether the logs match at `previous`. Built by `sendEntries` in
 * leader-append-entries.ts and handled by `handleAppendEntries` in follower-append-entries.ts. The paper's
 * leaderCommit is sent as {@link Commit}, and its heartbeat as {@link Heartbeat}.
 */
export type AppendEntries = {
  readonly type: 'appendEntries' | 'probe';
  readonly term: number;
  readonly previous: Position;
  readonly entries: readonly Entry[];
};
/** Rejects AppendEntries or a heartbeat from the leader of an older term. `term` is the sender's own. */
export type Outdated = { readonly type: 'outdated'; readonly term: number };
/** AppendEntries succeeded: the follower's log is on disk and matches the leader's log up to `match`. */
export type Appended = FromMember & {
  readonly type: 'appended';
  readonly term: number;
  readonly match: number;
  /** The base of the follower's log, if it lies beyond `match`, as after a snapshot. */
  readonly base?: Position;
};
/** AppendEntries failed: the follower's log does not match at `previous`. */
export type Mismatched = FromMember & {
  readonly type: 'mismatched';
  readonly term: number;
  readonly previous: number;
  readonly conflict: Conflict;
};

/**
 * Asserts the sender's leadership. `round` distinguishes replies to this heartbeat from replies to earlier
 * ones (section 6.4).
 */
export type Heartbeat = {
  readonly type: 'heartbeat';
  readonly term: number;
  readonly round: number;
  /** The addressed member. Set only if its node has lost a journal. */
  readonly to?: Member;
  /** Set if the leader has had no reply from the receiver for an election timeout, and so sends it no entries. */
  readonly isUnheard?: true;
};
/**
 * `commit` is the follower's commit index. `leaderCommit` is the last commit index that the follower received
 * from the leader.
 */
export type HeartbeatReply = FromMember & {
  readonly type: 'heartbeatReply';
  readonly term: number;
  readonly round: number;
  readonly commit: number;
  readonly leaderCommit: number;
  /** The index up to which the follower has received the leader's entries, on disk or not. Defaults to `commit`. */
  readonly received?: number;
  /** Digests of the recent changes made by the sender's replica. */
  readonly changes?: AgreementReport;
};
/**
 * Announces that entries up to `index` are committed. If the receiver still has the entry at `match`, its log
 * matches the leader's log up to that entry.
 */
export type Commit = {
  readonly type: 'commit';
  readonly term: number;
  readonly index: number;
  readonly match: Position;
};
/** Requests the committed entries after `previous`. Sent by a server that has no contact with a leader. Its log ends at `last`. */
export type Fetch = { readonly type: 'fetch'; readonly previous: Position; readonly last: Position };
/** Committed entries to append after `previous`, which is committed too. `commit` is the sender's commit index. */
export type Fetched = {
  readonly type: 'fetched';
  readonly term: number;
  readonly previous: Position;
  readonly entries: readonly Entry[];
  readonly commit: number;
};
/**
 * Requests a snapshot, because the sender lost its state and its log no longer has all entries after
 * `applied`.
 */
export type NeedSnapshot = { readonly type: 'needSnapshot'; readonly applied: number };
/**
 * A reply to a heartbeat: the sender has lost its journal, or is not the member that the leader addressed.
 * `nonce` identifies the sender's incarnation, and `term` and `round` identify the heartbeat, so that a
 * delayed message cannot replace a healthy member.
 */
export type Forgot = {
  readonly type: 'forgot';
  readonly nonce: number;
  readonly term: number;
  readonly round: number;
};
/** Assigns a new, committed member id to a server that has lost its journal. The new member has made no promises. */
export type Welcome = {
  readonly type: 'welcome';
  readonly term: number;
  readonly nonce: number;
  readonly member: Member;
};
/** Instructs the receiver to start an election immediately (section 3.10). */
export type TimeoutNow = { readonly type: 'timeoutNow'; readonly term: number };

// Requests from the cluster administrator, which repeats each request until the status shows that it is complete.

/**
 * Identifies an administrator's request. A request is addressed to the leader of one term and has a higher
 * number than all earlier requests. A duplicate that arrives after a later request is ignored, because it would
 * undo that request.
 */
export interface RequestId {
  readonly term: number;
  readonly number: number;
}

/**
 * Makes the given nodes the voters (chapter 4). Without `request`, the message is accepted only if the
 * configuration has never changed.
 */
export type SetMembers = {
  readonly type: 'setMembers';
  readonly voters: readonly string[];
  /** The learners that remain learners. The leader removes all others that are not in `voters`. */
  readonly learners?: readonly string[];
  readonly request?: RequestId;
  /**
   * The leader's last request and its voters, as the administrator saw them. The leader ignores the message if either has
   * changed since, because it could undo the change of another administrator.
   */
  readonly basis?: { readonly request: number; readonly voters: readonly string[] };
};
/**
 * Transfers leadership to the voter `to`, or by default to the most up-to-date voter (section 3.10). Each
 * request is attempted only once, because commands are blocked during a transfer.
 */
export type TransferLeadership = {
  readonly type: 'transferLeadership';
  readonly to: string | undefined;
  readonly request: RequestId;
};

/**
 * A replica's digests, for another replica. A replica requests them from all others while it knows of a difference. Until
 * then, the leader compares the digests in heartbeat replies.
 */
export type Digests = {
  readonly type: 'digests';
  readonly applied: number;
  readonly changes: AgreementReport | undefined;
  readonly isRequest: boolean;
};

// Messages between the server and the replica of one node.

/** Committed entries, starting at index `first`. */
export type Committed = {
  readonly type: 'committed';
  readonly first: number;
  readonly entries: readonly Entry[];
};
/** Notifies the replica that it has received every entry that was committed when the server started. */
export type CaughtUp = { readonly type: 'caughtUp' };
/**
 * Asks the local replica to send a snapshot to node `to`. That node has applied up to `applied`, and the
 * following entries are compacted.
 */
export type SendSnapshot = { readonly type: 'sendSnapshot'; readonly to: string; readonly applied: number };
/** The replica asks for the committed entries after `index`. */
export type HandOver = { readonly type: 'handOver'; readonly index: number };
/** The replica has durably applied the entries up to `index`. */
export type Durable = { readonly type: 'durable'; readonly index: number };
/** The replica has installed a snapshot that covers the entries up to `index`. */
export type Installed = { readonly type: 'installed'; readonly index: number; readonly anchor: unknown };

/** Sent by a leader to itself, to append the proposals collected during this turn. */
export type AppendPending = { readonly type: 'appendPending' };

export type ServerMessage =
  | PreVote
  | PreVoteReply
  | RequestVote
  | VoteReply
  | AppendEntries
  | Outdated
  | Appended
  | Mismatched
  | Heartbeat
  | HeartbeatReply
  | Commit
  | Fetch
  | Fetched
  | NeedSnapshot
  | Forgot
  | Welcome
  | TimeoutNow
  | SetMembers
  | TransferLeadership
  | Resign
  | HandOver
  | Durable
  | Installed
  | AppendPending
  | PersistedEvent
  | PeerDown
  | Propose
  | ConfirmRead
  | StatusRequest;

/** The Raft-specific messages that a replica receives. */
export type RaftReplicaMessage = Committed | CaughtUp | SendSnapshot | Digests;

/** A linearizable read that is waiting on the leader for a heartbeat round. */
export interface WaitingRead {
  readonly replica: Address;
  readonly ticket: string;
  /** The first round that starts after the read arrived. */
  readonly round: number;
}
