import type { Address, Message } from '../../../actors/core/address.ts';
import type { Explanation, ListedResults } from '../../shared/refusal.ts';
import type { Difference } from '../agreement/agreement.ts';
import type { VersionStatus } from '../versions/application-versions.ts';

// Messages between clients and replicas. They are the same for every replication protocol.

/** The fields that route the response to a message that a follower forwards to the leader. */
export type Forwarded = {
  /** Set when a replica forwards the message to the leader's node. */
  readonly client?: Address;
  /** Set by a client that may be cut off from the leader. The response then returns through the node that forwards. */
  readonly needsRelay?: true;
  /** The replica that relays the response. */
  readonly relay?: Address;
};

/** A chunk of commands from one session, or a request to open a session. */
export type Request = Forwarded & {
  readonly type: 'request';
  readonly chunk: Uint8Array;
  /** Routes the reply: the session number, or the nonce when opening a session. */
  readonly key: number | string;
};
/**
 * Asks which operations of a session the leader is still working on, beginning with the oldest unanswered one. A client
 * sends this instead of a large copy. It takes the path of the requests, and the reply that of their results.
 */
export type Inquiry = Forwarded & {
  readonly type: 'inquiry';
  readonly id: number;
  readonly session: number;
  readonly first: number;
};
/** The operations before `missing` will get a response. Without `missing`, all operations are waiting their turn. */
export type InquiryReply = { readonly type: 'inquiryReply'; readonly id: number; readonly missing?: number };
/** Asks a replica to pass a response on to a client. The client receives it with the field {@link Relayed}. */
export type Relay = { readonly type: 'relay'; readonly client: Address; readonly message: Message };
/** Names the node that has produced a response, if another node has passed it on. */
export type Relayed = { readonly relayedFrom?: string };
/** The outcome of a chunk. */
export type Outcome =
  | { readonly kind: 'opened'; readonly nonce: string; readonly session: number }
  /** The session is closed, by this chunk or an earlier one. */
  | { readonly kind: 'closed'; readonly session: number }
  /** One result per operation. A retried operation gets its original result, as long as that is retained. */
  | ({
      readonly kind: 'results';
      readonly session: number;
      readonly first: number;
    } & ListedResults)
  /** Nothing was applied. The client must resend its operations, starting at `expected`. */
  | { readonly kind: 'gap'; readonly session: number; readonly expected: number }
  /** The session is unknown, closed, or set back by a restore. Its unanswered operations may have been applied. */
  | { readonly kind: 'expired'; readonly session: number }
  /** A replica's barrier, which no client receives. */
  | { readonly kind: 'barrier'; readonly nonce: string }
  /** A replica's switch of versions, which no client receives. */
  | { readonly kind: 'switch' }
  /** The leader's stamp, which no client receives. */
  | { readonly kind: 'stamp' }
  /** The bytes are invalid; nothing was applied. */
  | { readonly kind: 'malformed'; readonly error: string };
export type Reply = { readonly type: 'reply'; readonly outcome: Outcome };

/** Queries to applications, either linearizable or answered from this replica's local state. */
export type Query = {
  readonly type: 'query';
  readonly id: number;
  readonly linearizable: boolean;
  readonly queries: readonly ApplicationQuery[] | PackedQueries;
};
export type ApplicationQuery = readonly [application: string, query: unknown];
/** Several queries to one application as an encoded array, which a replica may answer without decoding. */
export type PackedQueries = { readonly application: string; readonly packed: Uint8Array };
/**
 * The answers to the queries starting at index `first`, in order. Further answers follow in later messages.
 */
export type Answers = {
  readonly type: 'answers';
  readonly id: number;
  readonly first: number;
  /**
   * For {@link PackedQueries} in which no query failed, this may be an encoded array of the bare answers.
   */
  readonly answers: readonly Answer[] | Uint8Array;
  /**
   * Set in the last message if the full response would be too large. The client must resend the unanswered
   * queries.
   */
  readonly askAgain?: true;
  /** Set if the node's data differs from the majority's. Its errors are only for a client that has chosen this node. */
  readonly askElsewhere?: true;
};
/** The answer to one query, or its error. */
export type Answer = readonly [answer: unknown] | readonly [undefined, code: string, ...Explanation];

/** A query that is answered once the application has applied more than `newerThan` operations. Not linearizable. */
export type Follow = {
  readonly type: 'follow';
  readonly id: number;
  readonly application: string;
  readonly query: unknown;
  readonly newerThan: number;
};
/** The response to a {@link Follow}, as of the application's first `version` operations. */
export type Followed = {
  readonly type: 'followed';
  readonly id: number;
  readonly answer: Answer;
  readonly version: number;
};

export type StatusRequest = { readonly type: 'status'; readonly id: number };
export type ReplicaStatus = {
  readonly type: 'replicaStatus';
  readonly id: number;
  /** The leader, if known. */
  readonly leader: string | undefined;
  /** The last applied slot. `durable` is the last slot whose applied state is on disk. */
  readonly applied: number;
  readonly durable: number;
  /** Whether the replica has applied every slot that it knows to be decided. */
  readonly current: boolean;
  /** Set until the replica has caught up after its start, or after it needed a snapshot. */
  readonly isCatchingUp?: true;
  /** Set while the replica replays deferred operations, and until the outcome is on disk. */
  readonly isReplaying?: true;
  /** The number of deferred operations of each application that has any. */
  readonly deferred?: readonly (readonly [application: string, count: number])[];
  /** The versions of the applications that have any. */
  readonly versions?: readonly VersionStatus[];
  /** Set while the replica does not know yet whether it can serve with its code: what it is waiting for. */
  readonly awaitsCode?: string;
  /** The current divergences from other nodes. Only the leader reports them. */
  readonly differences?: readonly Difference[];
  /** Set while the replica's data differs from the majority's. */
  readonly outvoted?: {
    readonly applications: readonly string[];
    /** The message of the node's error. */
    readonly reason: string;
  };
  /** Set while the replica supplies no backup, because no majority agrees with its data. */
  readonly whyNoSource?: string;
  /** Set while the replica cannot catch up, because the others supply no snapshot. */
  readonly isStranded?: true;
};

/** The members of a cluster. */
export interface Members {
  readonly voters: readonly string[];
  /** Nodes that receive the log but do not vote yet. */
  readonly learners: readonly string[];
  /** Whether a membership change is in progress. */
  readonly changing: boolean;
  /** The new voters, while the configuration is joint. */
  readonly nextVoters?: readonly string[];
  /** The voters that the leader is working towards, if it has an unfinished request. */
  readonly target?: readonly string[];
  /** The nodes that have been removed, if any. */
  readonly removed?: readonly string[];
}

/** The status of the role that orders commands. */
export type LeaderStatus = {
  readonly type: 'leaderStatus';
  readonly id: number;
  readonly leads: boolean;
  /**
   * A higher term is more recent. If two nodes report the same term, the one with the higher name is more
   * recent.
   */
  readonly term: number;
  /** Present only if the protocol supports membership changes. */
  readonly members?: Members;
  /**
   * The number of the last administrative request that the leader accepted in this term. Earlier requests are
   * ignored. Present only if the protocol supports membership changes.
   */
  readonly request?: number;
  /**
   * The state of the last leadership transfer: in progress (`underWay`), the target does not respond
   * (`unheard`), or the target was not elected in time (`failed`).
   */
  readonly transfer?: 'underWay' | 'unheard' | 'failed';
  /** The number of undecided slots. `pending` is the number of chunks waiting for a slot. */
  readonly open: number;
  readonly pending: number;
  /**
   * Whether the node counts towards majorities. False for a learner, and for a node that has lost its
   * journal.
   */
  readonly hasVote: boolean;
  /** Set while the node has no vote because it has lost its journal. */
  readonly isRejoining?: true;
};

/**
 * Requests a snapshot of the durable state at index `atLeast` or later. `snapshotSender/TICKET` responds with
 * a {@link SnapshotOffer} that has the same `id`, and then serves the pieces. The ticket must be unique.
 */
export type BackupRequest = {
  readonly type: 'backup';
  readonly id: number;
  readonly ticket: string;
  readonly atLeast: number;
  /** Set if an operator has chosen this node's data, although no majority agrees with it. */
  readonly isForced?: true;
};

export type ClientMessage = Request | Inquiry | Relay | Query | Follow | StatusRequest | BackupRequest;
