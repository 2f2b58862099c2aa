import type { MessagePort } from 'node:worker_threads';
import type { PackedError } from '../../platform/thread-errors.ts';
import type { Incarnations } from '../lmdb/incarnation.ts';
import type { PackedTransaction } from '../lmdb/packed-transaction.ts';
import type { Checkpoint, Upkeep } from '../wal/log-segments.ts';
import type { LogEntry } from '../wal/write-ahead-log.ts';

/** A request from the host to the disk thread. */
export type DiskRequest =
  /**
   * Opens a folder for the node at the other end of `port`, after all writes of its previous incarnation are
   * on disk.
   */
  | {
      readonly type: 'open';
      readonly request: number;
      readonly folder: string;
      /** Describes the expected owner. A folder that belongs to another owner is rejected. */
      readonly owner: string;
      /** Whether to create missing files. If false, missing files count as corruption. */
      readonly mayCreate: boolean;
      /** The node's known incarnations. Files that the last incarnation did not write are rejected. */
      readonly incarnations: Incarnations;
      readonly port: MessagePort;
    }
  /** Closes the control port after all writes are on disk and every file is closed. */
  | { readonly type: 'close' };

/**
 * The replies to an `open` request:
 * - `checking`: the progress of a verification that is taking long.
 * - `open` or `refused`: the folder is open, or why it could not be opened.
 * - `closed`: the files are closed again. Reports whether they are intact, and any error that occurred after
 *   the node stopped.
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

/**
 * A transaction to write to LMDB directly, or a log entry, which is a transaction with its position in the
 * log.
 */
export type DiskWrite = PackedTransaction | LogEntry<PackedTransaction[number]>;

/** A message from a node to the disk thread. Messages are processed in order. */
export type DiskPost =
  | DiskWrite
  | { readonly upkeep: Upkeep }
  /**
   * A checkpoint that the node blocks on. The disk thread sets `flag`, a shared integer, to {@link SETTLED}
   * or {@link UNSETTLED} and notifies it.
   */
  | { readonly settle: Checkpoint; readonly flag: Int32Array }
  /**
   * Acknowledges that these tables were replaced. `areOpen` is true if a snapshot may still be reading them.
   */
  | { readonly released: readonly number[]; readonly areOpen: boolean }
  /** The node has read corrupt data, so nothing more may be written. */
  | { readonly damage: PackedError };

export const SETTLED = 1;
export const UNSETTLED = 2;

/** The state of a write-ahead log. */
export interface LogState {
  /** The sequence number of the last entry that was applied to LMDB. */
  readonly sequence: number;
  readonly bytes: number;
  /**
   * Whether LMDB has room for a full log. If not, each transaction goes directly to LMDB, which accepts or
   * rejects it.
   */
  readonly hasRoom: boolean;
}

/**
 * A message from the disk thread to a node. It reports how many more transactions are on disk (`landed`), the
 * result of requested maintenance (`upkeep`) and replaced tables, or else the error that stopped all writes.
 */
export type DiskUpdate =
  | {
      readonly landed: number;
      readonly log?: LogState | undefined;
      readonly upkeep?: 'done' | 'refused';
      readonly replaced?: readonly number[];
    }
  | PackedError;
