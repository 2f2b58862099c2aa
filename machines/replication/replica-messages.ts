import type { Address } from '../../actors/core/address.ts';
import type { SnapshotChunk, SnapshotCursor } from './snapshots/snapshot.ts';
import type { NodeVersions } from './versions/rollout-rules.ts';

// Messages between a replica and the role that orders commands, on the same node or on the leader's.

/** Proposes a chunk of commands for the log. */
export type Propose = { readonly type: 'propose'; readonly chunk: Uint8Array; readonly client: Address };
/** Notifies the replica that its {@link Propose} was dropped, because the queue is full or the node no longer leads. */
export type ProposalRefused = Omit<Propose, 'type'> & { readonly type: 'proposalRefused' };
/** Announces the current leader, if known. */
export type Leadership = { readonly type: 'leadership'; readonly leader: string | undefined };
/** The host is closing. The role that orders commands must give up leadership, and never seek it again. */
export type Resign = { readonly type: 'resign' };
/** The host is closing, so the replica must save its state. No other start of any node uses the nonce. */
export type Close = { readonly type: 'close'; readonly nonce: string };
/**
 * Asks the leader for the read index: the log index that must be applied before a new read is answered. The
 * ticket is unique.
 */
export type ConfirmRead = { readonly type: 'confirmRead'; readonly ticket: string };
export type ReadConfirmed = {
  readonly type: 'readConfirmed';
  readonly ticket: string;
  readonly index: number;
};

/**
 * Asks the replica to write its store immediately. Sent by a role on the same node that is waiting for the
 * write.
 */
export type WriteStore = { readonly type: 'writeStore' };

// Messages between replicas, while an application's version changes.

/** Asks for a {@link VersionsReport}. A blocked replica describes itself, and so asks for a snapshot too. */
export type AskVersions = { readonly type: 'askVersions'; readonly blocked?: NodeVersions };
export type VersionsReport = NodeVersions & { readonly type: 'versionsReport' };
/** From a replica to itself: another node has confirmed that it may apply the slot that has blocked it. */
export type Unblocked = { readonly type: 'unblocked' };

// Messages between a snapshot sender and its receiver, which is either a replica too far behind to use the
// log or a client making a backup.

/**
 * Distinguishes the snapshots of one index, whose pieces must not be mixed. Their records differ before, during and after
 * a replay of deferred operations, and after a restore.
 */
export type SnapshotVariant = { readonly variant: number };
/** Offers the state as of `index`. */
export type SnapshotOffer = SnapshotVariant & {
  readonly type: 'snapshotOffer';
  readonly index: number;
  /** The id of a client's backup request. */
  readonly id?: number;
};
/** Requests the piece at the cursor, or the first piece if the cursor is null. */
export type SnapshotRequest = SnapshotVariant & {
  readonly type: 'snapshotRequest';
  readonly index: number;
  readonly cursor: SnapshotCursor | null;
  /** A retry after a timeout has the same id. */
  readonly id: number;
};
/** The response to the {@link SnapshotRequest} with this id. */
export type SnapshotPiece = SnapshotVariant & {
  readonly type: 'snapshotPiece';
  readonly id: number;
  readonly piece?: SnapshotChunk;
  /**
   * In the response to a retry, the piece's sequence number replaces the piece, which may still be queued on a slow link.
   * This response travels behind the piece. If it arrives first, the piece is lost, and the receiver asks with a new id.
   */
  readonly alreadySent?: number;
};
/**
 * Sent by a replica to its snapshot sender when the receiver is still missing the slots after `applied`, so
 * the offer may have been lost.
 */
export type OfferAgain = { readonly type: 'offerAgain'; readonly applied: number };
