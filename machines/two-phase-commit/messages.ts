import type { Address } from '../../actors/core/address.ts';
import type { Ballot, Slot } from '../paxos/ballot.ts';
import type { WriteStore } from '../replication/replica-messages.ts';
import type { Probe, ProbeReply } from '../shared/probes.ts';
import type { TransactionId } from '../shared/transaction-id.ts';
import type { AbortReason } from './client-messages.ts';
import type { Value } from './transaction.ts';

// Messages between the coordinator and the participants. The protocol runs on groups of transactions. A group
// has the id of its first transaction, and each transaction in it is voted on and decided separately. `mark`
// is the coordinator's low-water mark: every group with a lower id has ended.

/** The transactions that a participant rejects, as pairs of an index in the group and an abort reason. */
export type Refusals = readonly (readonly [place: number, reason: AbortReason])[];

/**
 * Delegates a Paxos ballot to the participants, so that each can propose its vote in its own slot. The first
 * participant uses `firstSlot`, the second uses the next slot, and so on. `origins` identifies the client of
 * each transaction.
 */
export type DelegatedBallot = {
  readonly ballot: Ballot;
  readonly firstSlot: Slot;
  readonly origins: Uint8Array;
};

/** Requests a vote on a group. Also known as PREPARE. `transactions` is encoded by `packGroup`. */
export type VoteReq = {
  readonly type: 'VOTE-REQ';
  readonly group: TransactionId;
  /**
   * All participants of the group. After voting yes, a participant may have to ask the others for the
   * decision.
   */
  readonly participants: readonly string[];
  readonly transactions: Uint8Array;
  readonly mark: TransactionId;
  /** The ballot and slots in which to propose the vote. Only a replicated coordinator sets this field. */
  readonly ballot?: DelegatedBallot;
  /**
   * Set if the transactions are read-only and only need validation. The request then goes to one participant,
   * there is no second phase, and `group` is the request number.
   */
  readonly readOnly?: true;
};
/**
 * Reports that the participant is prepared to commit every transaction except those in `refused`. The vote is
 * on disk.
 */
export type VoteYes = {
  readonly type: 'VOTE-YES';
  readonly group: TransactionId;
  readonly refused: Refusals;
};
/** Reports that the participant rejects every transaction of the group and has aborted it. */
export type VoteNo = { readonly type: 'VOTE-NO'; readonly group: TransactionId; readonly refused: Refusals };

/** Announces that the group's transactions commit, except those whose indexes are in `refused`. */
export type CommitGroup = {
  readonly type: 'COMMIT';
  readonly group: TransactionId;
  readonly refused: readonly number[];
  readonly mark: TransactionId;
};
/** Announces that all transactions of the group abort. Also known as ROLLBACK. */
export type AbortGroup = {
  readonly type: 'ABORT';
  readonly group: TransactionId;
  readonly mark: TransactionId;
};
/** Confirms that the decision is on the participant's disk. */
export type Ack = { readonly type: 'ACK'; readonly group: TransactionId };

/**
 * Requests the decision. A participant in doubt sends it to the coordinator first, and later to the other
 * participants too.
 */
export type DecisionReq = { readonly type: 'DECISION-REQ'; readonly group: TransactionId };
/** Responds to {@link DecisionReq} when the sender does not know the decision either. */
export type Uncertain = { readonly type: 'UNCERTAIN'; readonly group: TransactionId };

/**
 * Announces that every group below `mark` has ended, and `group` too if it is set. Their records can be
 * removed.
 */
export type End = { readonly type: 'END'; readonly mark: TransactionId; readonly group?: TransactionId };
/** Asks the coordinator for the low-water mark. */
export type EndReq = { readonly type: 'END-REQ' };

/**
 * Confirms that the transactions' reads were all current at one instant, except for the transactions in
 * `refused`. There is no second phase.
 */
export type VoteRead = { readonly type: 'VOTE-READ'; readonly group: number; readonly refused: Refusals };

// Messages between the coordinator, a joining node, and the participants that supply the store.

/**
 * A join request from a node that is new or has lost its journal. `token` comes from the last
 * {@link Challenge}, or is 0. `nonce` identifies this incarnation of the node.
 */
export type AskToJoin = { readonly type: 'askToJoin'; readonly token: number; readonly nonce: number };
/**
 * Asks the node to repeat its request with this token. The coordinator removes a participant that reports a
 * lost journal, so it must first confirm that the report is not a stale, delayed message.
 */
export type Challenge = {
  readonly type: 'challenge';
  readonly token: number;
  /** The nonce of the join request. If it is absent, the challenge applies to any incarnation of the node. */
  readonly nonce?: number;
};
/**
 * Instructs the joining node to fetch the store from one of `sources`. The node also receives a {@link Learn}
 * for every group that commits with an id of `attempt` or higher.
 */
export type Teach = {
  readonly type: 'teach';
  readonly nonce: number;
  readonly attempt: TransactionId;
  readonly sources: readonly string[];
};
/**
 * Sends a committed group to the joining node, which responds with ACK. The transactions whose indexes are in
 * `refused` did not commit.
 */
export type Learn = {
  readonly type: 'learn';
  readonly group: TransactionId;
  readonly transactions: Uint8Array;
  readonly refused: readonly number[];
};
/** A heartbeat from the joining node. `hasCaughtUp` is true once the node has all committed data. */
export type Learning = {
  readonly type: 'learning';
  readonly attempt: TransactionId;
  readonly hasCaughtUp: boolean;
};
/**
 * Requests store entries from a participant, starting at the key `start`. The participant responds once all
 * groups before `attempt` have ended on its node.
 */
export type Fetch = { readonly type: 'fetch'; readonly attempt: TransactionId; readonly start: string };
/** One page of the store. `next` is the first key of the next page, or null on the last page. */
export type Fetched = {
  readonly type: 'fetched';
  readonly attempt: TransactionId;
  readonly start: string;
  readonly entries: readonly (readonly [key: string, version: TransactionId, value: Value])[];
  readonly next: string | null;
};
/**
 * Invites the joining node to become a participant and vote on groups from `first` onward. No group is open,
 * and none starts until the node has flushed its store.
 */
export type Invite = {
  readonly type: 'invite';
  readonly attempt: TransactionId;
  readonly first: TransactionId;
};
/** Reports that the joining node has flushed its store. */
export type Joined = { readonly type: 'joined'; readonly attempt: TransactionId };
/** Confirms that the node is now a participant. */
export type Welcome = { readonly type: 'welcome'; readonly attempt: TransactionId };

// Messages between the actors of one node.

/** Notifies the coordinator that a group's actor has decided and has responded to the clients. */
export type Decided = { readonly type: 'decided'; readonly group: TransactionId };
/** Forwards a decision request from `asker` to the group's actor. */
export type Asked = { readonly type: 'asked'; readonly asker: Address };
/** Notifies a lock owner that it now holds all its locks. */
export type Granted = { readonly type: 'granted'; readonly ticket: number };
/**
 * The coordinator sends this to itself to start groups for the transactions that accumulated in this turn.
 */
export type BeginGroups = { readonly type: 'beginGroups' };

/** Notifies the joining actor that some of its writes have been flushed. */
export type Stored = { readonly type: 'stored' };
/** Notifies the participant that the joining actor has written to the store. */
export type Taught = { readonly type: 'taught' };

export type GroupCoordinatorMessage = VoteYes | VoteNo | Ack | Asked | ProbeReply;
export type ValidatorMessage = VoteRead | ProbeReply;
export type GroupParticipantMessage = VoteReq | CommitGroup | AbortGroup | Uncertain | End | Asked | Granted;
export type CoordinatorMessage = DecisionReq | EndReq | Decided | BeginGroups | AskToJoin | Learning | Joined;
export type JoiningMessage = Challenge | Teach | Learn | Fetched | Invite | Welcome | Stored | Probe;
export type ParticipantMessage =
  VoteReq | CommitGroup | AbortGroup | DecisionReq | End | Fetch | Granted | Taught | WriteStore | Probe;
