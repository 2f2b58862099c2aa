import type { TransactionId } from '../shared/transaction-id.ts';
import type { Value, Write } from './transaction.ts';

// Messages between clients (or administrators) and the nodes of a two-phase commit cluster.
//
// A client sends commits to the `coordinator` role on the leader (the first node), and reads to the
// `participant` role on any follower. The client numbers its requests and retries each one until it gets a
// response. Requests are idempotent. If the runtime responds with `refused`, the node is overloaded and the
// client should retry later.
//
// In field names, "leader" is the coordinator's node and "follower" is a participant's node. `incarnation` is the
// leader's, and increases with each start.

/** The role on the leader that accepts commit requests. */
export const COORDINATOR = 'coordinator';
/** The role on a follower that serves reads. */
export const PARTICIPANT = 'participant';

// Requests to the coordinator, and their responses.

/** Opens a session. The nonce must be unique, and the response echoes it. */
export type Open = { readonly type: 'open'; readonly nonce: string };
/**
 * The response to {@link Open}. `session` is unique across all incarnations of the leader, and is valid only
 * in the incarnation that opened it. If the client retries a commit after the leader restarts, the outcome is
 * `unknown`.
 */
export type Opened = {
  readonly type: 'opened';
  readonly nonce: string;
  readonly session: number;
  readonly incarnation: number;
  /**
   * The first Paxos slot that is not yet assigned to a group. Only a replicated coordinator sets this field.
   */
  readonly nextSlot?: number;
  /** Names the leadership in which `nextSlot` is valid. Slots repeat after a restore from a copy. */
  readonly leadership?: number;
};

/**
 * Requests the commit of transactions encoded by `encodeTransaction`. The transactions are numbered `first`,
 * `first + 1`, ... within the session, and a session's numbers start at 1. Each transaction runs once,
 * independently of the others and in any order. `below` confirms that the client knows the outcome of every
 * transaction with a lower number.
 */
export type Commit = {
  readonly type: 'commit';
  readonly session: number;
  readonly first: number;
  readonly below: number;
  readonly transactions: readonly Uint8Array[];
  /**
   * The highest `nextSlot` that the client had received in the session's leadership before it first sent one of
   * these transactions. A leader uses it to distinguish transactions that never started from transactions that
   * finished long ago.
   */
  readonly fromSlot?: number;
  /**
   * Set if the message only asks about transactions that were sent before, whose bytes are then empty. On a slow link, a
   * copy would delay them. The number rises with each inquiry of a client.
   */
  readonly inquiry?: number;
};
/** Reports outcomes for any subset of a session's transactions, in any order. */
export type Outcomes = {
  readonly type: 'outcomes';
  readonly session: number;
  readonly outcomes: readonly Outcome[];
  /** The first Paxos slot that is not yet assigned to a group. See {@link Opened}. */
  readonly nextSlot?: number;
  /** Set if the leader accepts no new transactions in this session. The client must open a new session. */
  readonly isOver?: true;
};
/** Responds to an inquiry with the transactions that the leader has not admitted. The client must send them again. */
export type Missing = {
  readonly type: 'missing';
  readonly session: number;
  readonly inquiry: number;
  readonly numbers: readonly number[];
};
/**
 * The outcome of a transaction.
 *
 * - `committed`: the decision is on the leader's disk. The id is the version of every key that the
 *   transaction wrote, or 0 if it wrote nothing.
 * - `aborted`: the transaction has no effect, and never will.
 * - `unknown`: the session belongs to an earlier incarnation of the leader, or was evicted. The transaction
 *   may have committed. If it has not, it never will.
 */
export type Outcome =
  | readonly [number: number, outcome: 'committed', id: TransactionId]
  | readonly [number: number, outcome: 'aborted', reason: AbortReason]
  | readonly [number: number, outcome: 'unknown'];

/**
 * The reason why a transaction was aborted.
 *
 * - `condition`: a compare-and-set condition did not hold.
 * - `conflict`: a key that the transaction read has been written since. A retry may succeed.
 * - `vote`: a follower voted no, either because a test injected that vote, or because another node asked the
 *   follower for the decision before it had voted.
 * - `timeout`: a follower did not vote within `voteTimeoutMs`.
 * - `malformed`: the encoded transaction is invalid or exceeds a limit.
 */
export type AbortReason = 'condition' | 'conflict' | 'vote' | 'timeout' | 'malformed';

// Requests to a participant, and their responses.

/**
 * Reads 1 to `READ_KEYS_MAX` keys atomically. The read waits for undecided transactions that write those
 * keys.
 */
export type Read = { readonly type: 'read'; readonly id: number; readonly keys: readonly string[] };
/** The version and value of each key, in request order. A key without a value is reported as `[0, null]`. */
export type Values = {
  readonly type: 'values';
  readonly id: number;
  readonly values: readonly (readonly [version: TransactionId, value: Value | null])[];
};
/** Reports that this follower does not have the whole store yet. The client should try another follower. */
export type Unavailable = { readonly type: 'unavailable'; readonly id: number };

/** Maximum number of keys in one {@link Read}. */
export const READ_KEYS_MAX = 4096;

/**
 * Reads this follower's committed entries, starting at the key `start`, in UTF-8 byte order. A scan does not
 * wait for undecided transactions, so use it only for inspection.
 */
export type Scan = { readonly type: 'scan'; readonly id: number; readonly start: string };
/** One page of a scan. `next` is the first key of the next page, or null on the last page. */
export type Page = {
  readonly type: 'page';
  readonly id: number;
  readonly entries: readonly (readonly [key: string, value: Value])[];
  readonly next: string | null;
};

// Administration and inspection requests, which both roles accept. A response carries the id of its request.

export type StatusRequest = { readonly type: 'status'; readonly id: number };

/** The status of the leader. `open` and `pending` become empty once all followers are up and connected. */
export type CoordinatorStatus = {
  readonly type: 'coordinatorStatus';
  readonly id: number;
  readonly incarnation: number;
  /** The nodes that vote. A node that is new or has lost its journal automatically asks to join them. */
  readonly followers: readonly string[];
  /**
   * The node that is joining, if any. It receives commits but does not vote yet. Only one node joins at a
   * time.
   */
  readonly learner: string | undefined;
  /** The groups that have started but not ended, ordered by id. */
  readonly open: readonly OpenGroup[];
  /** The number of undecided transactions. */
  readonly pending: number;
  /** The number of records in the journal. */
  readonly records: number;
  /** The low-water mark: every group with a lower id has ended. */
  readonly mark: TransactionId;
  /**
   * True if the journal has no records of ended groups and the current mark has been sent to the followers.
   */
  readonly isTidy: boolean;
};
/**
 * An open group on the leader. `waitsFor` lists the followers whose vote or acknowledgement is outstanding.
 */
export type OpenGroup = {
  readonly group: TransactionId;
  readonly transactions: number;
  readonly state: 'voting' | 'committing' | 'aborting';
  readonly waitsFor: readonly string[];
};

/** The status of a follower. */
export type ParticipantStatus = {
  readonly type: 'participantStatus';
  readonly id: number;
  /** True if the follower has the whole store and votes. */
  readonly isMember: boolean;
  /** The groups whose decision this follower does not know yet, ordered by id. */
  readonly undecided: readonly UndecidedGroup[];
  /** The number of records in the journal. */
  readonly records: number;
  /** True if every write committed on this follower has been flushed to its store. */
  readonly isDurable: boolean;
  /** The number of reads that are waiting for a decision. */
  readonly reads: number;
  /** The latest low-water mark that this follower has received: every group with a lower id has ended. */
  readonly mark: TransactionId;
  /** True if the journal has no obsolete records. */
  readonly isTidy: boolean;
};
/** A group whose decision a follower does not know yet. */
export type UndecidedGroup = {
  readonly group: TransactionId;
  readonly transactions: number;
  /**
   * `init`: the follower has not voted. `ready`: the follower has voted yes and must wait for the decision.
   */
  readonly state: 'init' | 'ready';
  /**
   * How many times the follower has requested the decision since the leader last replied that there is none
   * yet. The first round goes to the leader only. Later rounds also go to the other followers.
   */
  readonly rounds: number;
  /** The other followers that may know the decision. */
  readonly others: readonly string[];
};

/** Reads the node's journal, starting at the group `start`. Use 0 to start at the first record. */
export type JournalRequest = { readonly type: 'journal'; readonly id: number; readonly start: TransactionId };
/** One page of a journal. `next` is the first group of the next page, or null on the last page. */
export type JournalPage = {
  readonly type: 'journalPage';
  readonly id: number;
  readonly records: readonly RecordLine[];
  readonly next: TransactionId | null;
};
/** One transaction of a journal record, with its writes if the record contains them. */
export type RecordLine = {
  readonly transaction: TransactionId;
  readonly record: RecordKind;
  readonly writes: readonly Write[];
};
/**
 * The leader records BEGIN, COMMIT and ABORT. A follower records READY (the redo record), COMMIT and ABORT.
 */
export type RecordKind = 'BEGIN' | 'READY' | 'COMMIT' | 'ABORT';

// Fault injection requests for tests. The participant responds with `noted`.

/** Makes the participant vote no on the next group. */
export type VoteNoNext = { readonly type: 'voteNo'; readonly id: number };
/** Delays the participant's next vote by `ms` milliseconds. */
export type DelayVoteNext = { readonly type: 'delayVote'; readonly id: number; readonly ms: number };
export type Noted = { readonly type: 'noted'; readonly id: number };

export type CoordinatorRequest = Open | Commit | StatusRequest | JournalRequest;
export type ParticipantRequest = Read | Scan | StatusRequest | JournalRequest | VoteNoNext | DelayVoteNext;
