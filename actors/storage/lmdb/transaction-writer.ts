import { join } from 'node:path';
import type { Cancel } from '../../core/world.ts';
import { realClock } from '../../platform/real-time.ts';
import { DiskFullError } from '../../support/errors.ts';
import { diskErrorOf } from '../disk/disk-errors.ts';
import type { DiskWrite, LogState } from '../disk/disk-messages.ts';
import { type FlushTimes, noteFlush } from '../disk/flush-times.ts';
import { Scrubber } from '../integrity/scrubber.ts';
import { TableStack } from '../tables/table-stack.ts';
import type { Upkeep } from '../wal/log-segments.ts';
import { Checkpointer } from './checkpointer.ts';
import { Environment, type EnvironmentSettings } from './environment.ts';
import type { Incarnations } from './incarnation.ts';
import { bytesOf, type PackedTransaction } from './packed-transaction.ts';
import { releaseBytes } from './release-bytes.ts';

/** A batch is flushed when no transaction has arrived for this long. */
const QUIET_MS = 50;
/** A batch is flushed when it reaches this size. */
const COLLECTED_BYTES_MAX = 16 * 1024 * 1024;

/** Receives the results of transactions, in the order in which they were written. */
export interface TransactionListener {
  /** Reports that the next `transactions` transactions are on disk. */
  durable(transactions: number): void;
  /** Reports tables that a merge has replaced. See {@link TableStack}. */
  replaced?(tables: readonly number[]): void;
  /**
   * Reports that no more transactions will be acknowledged. Writes in progress may still be visible to the
   * next incarnation.
   */
  failed(error: Error): void;
}

/** Settings for writing to a folder. */
export interface WriterSettings extends EnvironmentSettings {
  /**
   * The maximum time that a transaction waits to share a flush with later ones; 0 disables waiting. LMDB
   * writes every page that a commit touches, so batching many small writes across a large store amortizes
   * most of their cost.
   */
  readonly collectMs: number;
  /** Records the durations of flushes. */
  readonly flushTimes?: FlushTimes;
}

/**
 * Makes the transactions of one journal or store durable, in order. Transactions share a flush if they arrive
 * in the same turn of the event loop or, with `collectMs`, before the next pause in arrivals:
 *
 *   idle ──write──▶ collecting ──written and flushed in one step──▶ idle, or collecting again
 *                   (more join)
 *
 * If `collectMs` is 0, the folder is a journal with a write-ahead log, in which the node assigns positions
 * (see LmdbJournal). Otherwise it is a store, which may have tables (see TableStack).
 *
 * Flushes block this thread. Sequential flushes finish sooner on average than concurrent ones, which the disk
 * interleaves, and a majority of three is reached after the second flush. Blocking also guarantees that
 * nothing is written after a failed flush.
 */
export class TransactionWriter {
  readonly #folder: string;
  readonly #environment: Environment;
  readonly #settings: WriterSettings;
  readonly #checkpointer: Checkpointer | undefined;
  readonly #tables: TableStack | undefined;
  readonly #scrubber: Scrubber;
  #listener: TransactionListener | undefined;
  #waiting: DiskWrite[] = [];
  #waitingBytes = 0;
  #isCollecting = false;
  #cancelCollecting: Cancel = () => {};
  /** When the last transaction arrived. */
  #lastArrivalMs = 0;
  #failure: Error | undefined;

  private constructor(
    folder: string,
    environment: Environment,
    checkpointer: Checkpointer | undefined,
    settings: WriterSettings,
  ) {
    this.#folder = folder;
    this.#environment = environment;
    this.#checkpointer = checkpointer;
    this.#settings = settings;
    if (settings.collectMs > 0) {
      this.#tables = new TableStack(folder, environment, realClock, {
        replaced: (tables) => this.#listener?.replaced?.(tables),
        failed: (cause) => this.#fail(cause),
      });
    }
    this.#scrubber = new Scrubber(
      realClock,
      () => this.#scrub(),
      (cause) => this.#fail(cause),
    );
  }

  /**
   * Opens a folder and recovers everything that the previous incarnation made durable. The caller must verify
   * the folder first.
   * @param incarnations the known incarnations of the node that owns the folder.
   * @throws CorruptJournalError if the folder cannot be read.
   * @throws WrongFolderError if the folder has another owner.
   * @throws OldCopyError if the files are older than the last incarnation.
   * @throws DiskFullError
   */
  static async open(
    folder: string,
    owner: string,
    settings: WriterSettings,
    incarnations: Incarnations = {},
  ): Promise<TransactionWriter> {
    const environment = new Environment(folder, settings);
    try {
      environment.claim(owner, incarnations);
      const checkpointer =
        settings.collectMs === 0 ? await Checkpointer.open(folder, environment) : undefined;
      return new TransactionWriter(folder, environment, checkpointer, settings);
    } catch (error) {
      await environment.close();
      throw diskErrorOf(join(folder, 'data.mdb'), error);
    }
  }

  /** Whether the environment holds no records. */
  get isEmpty(): boolean {
    return this.#environment.isEmpty;
  }

  /** The state of the log. Undefined if there is no log, or after a failure. */
  get logState(): LogState | undefined {
    if (this.#checkpointer === undefined || this.#failure !== undefined) return undefined;
    const { mark, hasRoom } = this.#checkpointer;
    return { sequence: mark.sequence, bytes: mark.bytes, hasRoom };
  }

  /** Sets the listener for all further notifications. */
  attach(listener: TransactionListener): void {
    this.#listener = listener;
  }

  /**
   * Queues a transaction, which is written atomically and in order. The writer takes ownership of its
   * buffers.
   */
  write(transaction: DiskWrite): void {
    if (this.#failure !== undefined) return;
    this.#waiting.push(transaction);
    this.#waitingBytes += bytesOf(runsOf(transaction));
    this.#lastArrivalMs = realClock.now();
    if (!this.#isCollecting || this.#waitingBytes >= COLLECTED_BYTES_MAX) this.#collect();
  }

  /**
   * Flushes the waiting transactions, then makes room in the log by checkpointing or growing it. Returns
   * whether that succeeded.
   */
  runUpkeep(upkeep: Upkeep): boolean {
    while (this.#waiting.length > 0) this.#flush();
    if (this.#failure !== undefined || this.#checkpointer === undefined) return false;
    try {
      if ('growBy' in upkeep) return this.#checkpointer.grow(upkeep.growBy);
      this.#checkpointer.checkpoint(upkeep);
      return true;
    } catch (cause) {
      this.#fail(cause);
      return false;
    }
  }

  /** See {@link TableStack.remove}. */
  removeTables(tables: readonly number[], areOpen: boolean): void {
    try {
      this.#tables?.remove(tables, areOpen);
    } catch (cause) {
      this.#fail(cause);
    }
  }

  /** Stops writing because a reader has found damage. A write could crash on a damaged page, or hide the damage from the next start. */
  stop(damage: Error): void {
    if (this.#failure === undefined) this.#fail(damage);
  }

  /** Flushes the waiting transactions and closes the files. @returns whether all writes succeeded. */
  async close(): Promise<boolean> {
    this.#scrubber.stop();
    while (this.#waiting.length > 0) this.#flush();
    try {
      this.#tables?.close();
      // After a failure, leave the log for the next incarnation to replay.
      if (this.#failure !== undefined) this.#checkpointer?.log.close();
      else if (this.#checkpointer !== undefined) await this.#checkpointer.close(true);
      else this.#environment.commit([], undefined, true);
    } catch (cause) {
      this.#fail(cause);
    }
    await this.#environment.close();
    return this.#failure === undefined;
  }

  *#scrub(): Generator<number, void> {
    yield* this.#environment.scrub();
    if (this.#tables !== undefined) yield* this.#tables.scrub();
    if (this.#checkpointer !== undefined) yield* this.#checkpointer.scrub();
  }

  /** Schedules a flush after this turn of the event loop or, with `collectMs`, after a pause in arrivals. */
  #collect(): void {
    this.#cancelCollecting();
    this.#isCollecting = true;
    const { collectMs } = this.#settings;
    // Never flush synchronously, so that the stores on this thread take turns when they have a backlog.
    if (collectMs === 0 || this.#waitingBytes >= COLLECTED_BYTES_MAX) this.#soon(() => this.#flush());
    else this.#flushWhenQuiet(realClock.now() + collectMs);
  }

  #flushWhenQuiet(latestMs: number): void {
    const dueMs = Math.min(this.#lastArrivalMs + QUIET_MS, latestMs);
    this.#cancelCollecting = realClock.after(Math.max(0, dueMs - realClock.now()), () => {
      // If the thread was busy with other stores, more transactions for this one may be queued. Receive them
      // first.
      this.#soon(() => {
        if (Math.min(this.#lastArrivalMs + QUIET_MS, latestMs) <= realClock.now()) this.#flush();
        else this.#flushWhenQuiet(latestMs);
      });
    });
  }

  /** Calls `run` after the messages that are already queued, unless a flush happens first. */
  #soon(run: () => void): void {
    let isWanted = true;
    this.#cancelCollecting = () => {
      isWanted = false;
    };
    realClock.soon(() => {
      if (isWanted) run();
    });
  }

  /** Writes the longest prefix of the waiting transactions that goes to the same file and fits in it. */
  #flush(): void {
    this.#cancelCollecting();
    this.#isCollecting = false;
    if (this.#failure !== undefined) return;
    const isForLog = isEntry(this.#waiting[0]!);
    let bytes = 0;
    let count = 0;
    for (const write of this.#waiting) {
      const bytesAfter = bytes + bytesOf(runsOf(write));
      if (bytes >= COLLECTED_BYTES_MAX || isEntry(write) !== isForLog) break;
      if (!isEntry(write) && !this.#environment.hasRoomFor(write, bytes)) break;
      bytes = bytesAfter;
      count += 1;
    }
    const writes = this.#waiting.splice(0, count);
    this.#waitingBytes -= bytes;
    const { flushTimes, journalBytesMax } = this.#settings;
    const sinceMs = realClock.now();
    try {
      if (count === 0)
        throw new DiskFullError(this.#folder, new Error(`journalBytesMax is ${journalBytesMax} bytes`));
      if (isForLog) this.#checkpointer!.log.append(writes.filter(isEntry));
      else (this.#tables ?? this.#environment).commit(writes.flatMap(runsOf));
    } catch (cause) {
      this.#fail(cause, bytes);
      return;
    }
    if (flushTimes !== undefined) noteFlush(flushTimes, realClock.now() - sinceMs);
    this.#listener?.durable(count);
    for (const run of writes.flatMap(runsOf)) releaseBytes(run);
    if (this.#waiting.length > 0) this.#collect();
  }

  /** @param bytes the size of the write that failed. */
  #fail(cause: unknown, bytes = 0): void {
    this.#failure = diskErrorOf(join(this.#folder, 'data.mdb'), cause, bytes);
    this.#waiting = [];
    this.#listener?.failed(this.#failure);
    this.#tables?.halt();
    this.#scrubber.stop();
  }
}

function isEntry(write: DiskWrite): write is Exclude<DiskWrite, PackedTransaction> {
  return 'position' in write;
}

function runsOf(write: DiskWrite): PackedTransaction {
  return isEntry(write) ? write.runs : write;
}
