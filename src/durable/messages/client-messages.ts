import { addressOf } from '../../../actors/core/address.ts';
import { CLIENTS } from '../../../actors/core/host.ts';
import { REVISION, type Revision } from './addresses.ts';
import type { AttemptStatus, ClosingAttempt } from './attempts/remote-attempts.ts';
import type { BackupRequest, BackupResponse } from './backup-messages.ts';
import type { Notice } from './dead-letters.ts';
import type { EventsRead, ReadEvents, ReadsLost } from './emitted-events.ts';
import { type Encoded, type Format, formatOf, listOf, PLAIN, tupleOf, variantsOf } from './format.ts';
import type { Inquire, Inquired } from './inquiries.ts';
import type { FifoNotes } from './limiter-messages.ts';
import type { Operation } from './operations.ts';

// Messages between clients and shards, and between shards. Any of them may be lost, duplicated or reordered.

/** The role that clients send their requests to. */
export const SHARD = 'shard';

/** The broadcast name: a message sent to it reaches every client. */
export const SYSTEM_NAME = 'system';
export const SYSTEM = addressOf(CLIENTS, SYSTEM_NAME);

export type OpenSession = { readonly type: 'openSession'; readonly nonce: string };
type SessionOpened = {
  readonly type: 'sessionOpened';
  readonly nonce: string;
  readonly session: number;
};
/** Closes a session. `notices` and `run` have the same meaning as in {@link Poll}. */
export type CloseSession = {
  readonly type: 'closeSession';
  readonly session: number | undefined;
  readonly notices: number | undefined;
  readonly run?: number | undefined;
};

/**
 * A batch of consecutively numbered operations from one sender. The shard applies each operation once, in
 * order.
 */
export interface Numbered<Op = Encoded<Operation>> {
  readonly first: number;
  readonly operations: readonly Op[];
  /** The sender has received the results of all operations up to this number. */
  readonly acknowledged: number;
}

export interface Submit extends Numbered {
  readonly type: 'submit';
  readonly session: number;
  /** The stream that new subscriptions belong to. */
  readonly stream: number;
  /** The numbers of the operations whose replies the client has received since its last message. */
  readonly received: readonly number[];
  /** The numbers of the operations whose replies are overdue. */
  readonly awaiting: readonly number[];
  /** Set if all callers that write have chosen to wait for longer than usual. */
  readonly isPatient?: true;
  /** Set if the operations must follow those that are committed to the inbox for their actors, and for these machines. */
  readonly inboxMachines?: readonly string[];
}

/**
 * The reason why an operation was rejected. `tooLong` means that the machine name and id do not fit into a
 * journal key. `forgotten` means that the outcome is no longer stored; this is the only case in which the
 * operation may have taken effect.
 */
export type Rejection =
  | 'noActor'
  | 'ended'
  | 'stopped'
  | 'failed'
  | 'full'
  | 'tooLong'
  | 'forgotten'
  | 'unhandled'
  | 'unknownKind'
  | KeyRejection
  | RetryRejection;

/**
 * The reason why a call with an idempotency key was rejected. `notRequested` means that a request has the key of an event
 * that could not be replied to. `keyExpired` is like `forgotten`.
 */
type KeyRejection = 'conflict' | 'notRequested' | 'keysFull' | 'keyExpired';

/**
 * The reason why an actor cannot be resumed. `noSnapshot` and `noInput` concern an actor that failed while it
 * initialized: its start cannot be skipped, and format 4 did not store its input.
 */
export type RetryRejection = 'notFailed' | 'restarting' | 'noSnapshot' | 'noInput';

/**
 * The shard's immediate result for an operation: null if it is stored, `pending` if a {@link Reply} will
 * follow, or a rejection. A call with an idempotency key gets `accepted` instead of null.
 */
export type Result = null | 'accepted' | 'pending' | Rejection;

export interface SnapshotReply {
  readonly kind: 'snapshot';
  /** An actor that failed to initialize has no snapshot. */
  readonly snapshot: Uint8Array | undefined;
  readonly error: Uint8Array | undefined;
}

/** The packed `Response` that a machine has given to a request. */
export interface ResponseReply {
  readonly kind: 'response';
  readonly data: Uint8Array;
}

/** The outcome of an operation whose result was `pending`. */
export type Reply =
  | null
  | SnapshotReply
  | ResponseReply
  | { readonly kind: Rejection; readonly error?: Uint8Array | undefined };

type Bytes = Uint8Array | undefined;
type ReplyData =
  | null
  | readonly ['snapshot', snapshot: Bytes, error: Bytes]
  | readonly ['response', data: Uint8Array]
  | readonly [Rejection, error?: Bytes];

export const REPLY: Format<Reply> = formatOf<Reply, ReplyData>(
  (reply) => {
    if (reply?.kind === 'snapshot') return [reply.kind, reply.snapshot, reply.error];
    if (reply?.kind === 'response') return [reply.kind, reply.data];
    return reply && ('error' in reply ? [reply.kind, reply.error] : [reply.kind]);
  },
  (data) => {
    if (data?.[0] === 'snapshot') return { kind: data[0], snapshot: data[1], error: data[2] };
    if (data?.[0] === 'response') return { kind: data[0], data: data[1] };
    return data && (data.length > 1 ? { kind: data[0], error: data[1] } : { kind: data[0] });
  },
);

export interface NumberedReply {
  /** The number of the operation. */
  readonly number: number;
  readonly reply: Reply;
}

export const NUMBERED_REPLY: Format<NumberedReply> = tupleOf<NumberedReply>({
  number: PLAIN,
  reply: REPLY,
});

export type Submitted = {
  readonly type: 'submitted';
  readonly session: number;
  readonly first: number;
  readonly results: readonly Result[];
};
export type Replies = {
  readonly type: 'replies';
  readonly session: number;
  readonly replies: readonly Encoded<NumberedReply>[];
};
/** Reports that the message was not applied, because the operations starting at `expected` are missing. */
type SessionGap = { readonly type: 'sessionGap'; readonly session: number; readonly expected: number };
/** Reports that the shard does not know the session. The batch that started at `first` was not applied. */
type SessionExpired = {
  readonly type: 'sessionExpired';
  readonly session: number;
  readonly first: number;
};

/**
 * Carries operations sent by the actors of another shard. `run` is 0 for a durable shard, and increases with
 * each restart of an in-memory shard.
 */
export interface Forward extends Numbered {
  readonly type: 'forward';
  readonly run: number;
}
export type Forwarded = { readonly type: 'forwarded'; readonly run: number; readonly upTo: number };

/**
 * A snapshot or an emitted event that a macrostep produces for subscribers. Notifications are delivered in order.
 */
export interface Notification {
  /** `silent`: a snapshot that observers do not see, but to which the next patch applies. */
  readonly kind: 'snapshot' | 'emitted' | 'silent';
  /** A snapshot may be a patch for the previous one. */
  readonly data: Uint8Array;
}

export type Change =
  /** The first change that a subscription receives, unless the actor does not exist or has failed. */
  | { readonly kind: 'current'; readonly revision: Revision; readonly snapshot: Uint8Array }
  | { readonly kind: 'step'; readonly revision: Revision; readonly notifications: readonly Notification[] }
  | { readonly kind: 'failed'; readonly error: Uint8Array }
  /** `conflict`: the actor has another input than the subscriber expects. */
  | { readonly kind: 'absent' | 'stopped' | 'conflict' };

export interface Update {
  readonly subscriptions: readonly number[];
  readonly change: Change;
  /** Set if the shard has ended these subscriptions, so the client need not. */
  readonly isLast?: boolean | undefined;
}

export const UPDATE: Format<Update> = tupleOf<Update>({
  subscriptions: PLAIN,
  change: variantsOf<Change>({
    current: { revision: REVISION, snapshot: PLAIN },
    step: { revision: REVISION, notifications: listOf(tupleOf<Notification>({ kind: PLAIN, data: PLAIN })) },
    failed: { error: PLAIN },
    absent: {},
    stopped: {},
    conflict: {},
  }),
  isLast: PLAIN,
});

/** A batch of updates. A stream carries the numbered updates for all subscriptions of one client. */
export type Updates = {
  readonly type: 'updates';
  readonly stream: number;
  readonly first: number;
  readonly updates: readonly Encoded<Update>[];
};
/**
 * Reports that the shard has dropped a stream and its subscriptions. The client must resubscribe on a new
 * stream.
 */
export type StreamLost = { readonly type: 'streamLost'; readonly stream: number };

/** A page of notices, starting at number `first`. `last` is the number of the shard's latest notice. */
export interface NoticePage<Item = Encoded<Notice>> {
  readonly first: number;
  readonly notices: readonly Item[];
  readonly last: number;
  /** The current run of the shard. Only set if its database can go back in time, and so reuse numbers. */
  readonly run?: number;
}
export interface NewNotices extends NoticePage {
  readonly type: 'newNotices';
}

/** Acknowledges updates and notices, and requests any that were lost. */
export type Poll = {
  readonly type: 'poll';
  readonly session: number | undefined;
  readonly stream: number;
  /** The number of the last update that the client has received. */
  readonly received: number;
  readonly isMissingUpdates: boolean;
  /**
   * The number of the last notice that the client has reported to the application. Undefined in the first
   * poll.
   */
  readonly notices: number | undefined;
  /** The `run` of the page from which the client has that number. */
  readonly run?: number | undefined;
};
export interface Polled extends NoticePage {
  readonly type: 'polled';
  /** Echoes the `notices` field of the poll. */
  readonly after: number | undefined;
  readonly stream: number;
  /** The number of the last update that the shard has sent. */
  readonly sent: number;
}

export type Count = { readonly type: 'count'; readonly id: number; readonly withAttempts?: true };
export type Counted = {
  readonly type: 'counted';
  readonly id: number;
  /** The number of actors in memory. */
  readonly inMemory: number;
  /** The number of dead letters since the shard started. */
  readonly deadLetters: number;
  /** Set if the actors are divided into partitions. */
  readonly executors?: readonly ExecutorStatus[] | undefined;
  /** Set if the request has asked for them, and the shard knows them all. */
  readonly attempts?: readonly ClosingAttempt[] | undefined;
  readonly isClosing?: boolean;
};

/** An executor thread of a replicated system that has partitions. */
export interface ExecutorStatus {
  readonly node: number;
  readonly thread: number;
  /**
   * - `starting`: the thread is loading the machines.
   * - `mismatched`: its machines differ from those of the leader, so it gets no partitions.
   * - `leaving`: its host is closing.
   */
  readonly state: 'starting' | 'running' | 'mismatched' | 'leaving';
  /** The number of partitions that it runs. */
  readonly partitions: number;
}

/** Says that an `enqueue` has ended, so that the inbox, if any, has new rows. If the message is lost, the shard notices that later. */
export type ReadInbox = { readonly type: 'readInbox' };

export type ToShard =
  | ReadInbox
  | OpenSession
  | CloseSession
  | Submit
  | Poll
  | Inquire
  | ReadEvents
  | Count
  | BackupRequest
  | Forward
  | Forwarded
  | FifoNotes
  | AttemptStatus;
export type FromShard =
  | SessionOpened
  | Submitted
  | Replies
  | SessionGap
  | SessionExpired
  | Updates
  | StreamLost
  | NewNotices
  | Polled
  | Inquired
  | EventsRead
  | ReadsLost
  | Counted
  | BackupResponse;

const REPLY_OVERHEAD_BYTES = 128;
const TRANSIT_MS_PER_MIB = 100;

/** Returns the approximate size of a reply in bytes. */
export function bytesOfReply(reply: Reply): number {
  if (reply?.kind === 'response') return REPLY_OVERHEAD_BYTES + reply.data.byteLength;
  const snapshot = reply?.kind === 'snapshot' ? reply.snapshot : undefined;
  return REPLY_OVERHEAD_BYTES + (snapshot?.byteLength ?? 0) + (reply?.error?.byteLength ?? 0);
}

/** Returns the extra time to allow for a response while this many bytes are in flight. */
export function transitMs(bytes: number): number {
  return (bytes / 2 ** 20) * TRANSIT_MS_PER_MIB;
}
