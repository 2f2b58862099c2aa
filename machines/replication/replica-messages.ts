import type { Address } from '../../actors/core/address.ts';
import type { SnapshotChunk, SnapshotCursor } from './snapshots/snapshot.ts';

// Messages between a replica and the role that orders commands, on the same node or on the leader's.

/** Proposes a chunk of commands for the log. */
export type Propose = { readonly type: 'propose'; readonly chunk: Uint8Array; readonly client: Address };
/** Announces the current leader, if known. */
export type Leadership = { readonly type: 'leadership'; readonly leader: string | undefined };
/** The host is closing, or its release is too old. The role that orders commands must give up leadership, and never seek it again. */
export type Resign = { readonly type: 'resign' };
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

// Messages between a snapshot sender and its receiver, which is either a replica too far behind to use the
// log or a client making a backup. A client's requests have an id, which the responses repeat.

/**
 * Set in all messages about a snapshot with deferred operations. Snapshots of one index have different records before,
 * during and after a replay, and their pieces must not be mixed. Releases before 0.5.0 never set it.
 */
export type SnapshotVariant = { readonly variant?: string };
/** Offers the state as of `index`. */
export type SnapshotOffer = SnapshotVariant & {
  readonly type: 'snapshotOffer';
  readonly index: number;
  readonly id?: number;
};
/** Requests the piece at the cursor, or the first piece if the cursor is null. */
export type SnapshotRequest = SnapshotVariant & {
  readonly type: 'snapshotRequest';
  readonly index: number;
  readonly cursor: SnapshotCursor | null;
  readonly id?: number;
};
export type SnapshotPiece = SnapshotVariant & {
  readonly type: 'snapshotPiece';
  readonly piece: SnapshotChunk;
  readonly id?: number;
};
/**
 * Sent by a replica to its snapshot sender when the receiver is still missing the slots after `applied`, so
 * the offer may have been lost.
 */
export type OfferAgain = { readonly type: 'offerAgain'; readonly applied: number };
