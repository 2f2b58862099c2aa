import type { MessagePort } from 'node:worker_threads';
import type { PackedError } from '../thread-errors.ts';
import type { Incarnations } from './incarnation.ts';
import type { PackedTransaction } from './packed-transaction.ts';

/** What the host asks of the disk thread. */
export type DiskRequest =
  /** Opens a node's folder for the node at the other end of `port`, when the node's former life is all on disk. */
  | {
      readonly type: 'open';
      readonly request: number;
      readonly folder: string;
      /** Whose it is, in words; another's is refused. */
      readonly owner: string;
      /** Whether it is made where there is none; else that is damage. */
      readonly mayCreate: boolean;
      /** Those of the node; files that are not the last one's are refused. */
      readonly incarnations: Incarnations;
      readonly port: MessagePort;
    }
  /** Ends the thread, when all is on disk and every file is closed. */
  | { readonly type: 'close' };

/**
 * What becomes of an `open`: its files take long to check, and so much is done; the folder is open; or it is not, and why; later, that its files are closed again, whether all was
 * well with them, and what went wrong when the node was gone already.
 */
export type DiskReply =
  | { readonly type: 'checking'; readonly request: number; readonly part: number }
  | { readonly type: 'open'; readonly request: number; readonly isEmpty: boolean }
  | {
      readonly type: 'closed';
      readonly request: number;
      readonly isSound: boolean;
      readonly error: PackedError | undefined;
    }
  | { readonly type: 'refused'; readonly request: number; readonly error: PackedError };

/** What a node posts: a packed transaction for the disk; {@link Settle}; or that it has read something damaged. */
export type DiskPost = PackedTransaction | Settle | { readonly isDamaged: true };

/**
 * LMDB is to show all that is durable, and this transaction, if there is one. The node may wait for it: its flag, one shared
 * integer, is set and notified when that is so, to {@link SETTLED}, or {@link NEARLY_FULL} when LMDB has no room for another
 * log, or to {@link UNSETTLED} when it cannot be.
 */
export interface Settle {
  readonly transaction: PackedTransaction;
  /** The last entry that the node has written to the log itself, if it does. */
  readonly logged: number | undefined;
  readonly flag: Int32Array;
}
export const SETTLED = 1;
export const UNSETTLED = 2;
export const NEARLY_FULL = 3;

/** What a node hears of its transactions: so many more are on disk, though LMDB may not show all of them yet; or why no more will be. */
export type DiskNews = { readonly landed: number; readonly isAhead: boolean } | PackedError;
