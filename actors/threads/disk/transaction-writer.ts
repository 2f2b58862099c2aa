import { join } from 'node:path';
import { DiskFullError } from '../../errors.ts';
import type { Cancel } from '../../world.ts';
import { freshSeed, realClock } from '../real-time.ts';
import { diskErrorOf } from './disk-errors.ts';
import type { Settle } from './disk-messages.ts';
import { Environment, type EnvironmentSettings } from './environment.ts';
import { type FlushTimes, noteFlush } from './flush-times.ts';
import type { Incarnations } from './incarnation.ts';
import { bytesOf, type PackedTransaction } from './packed-transaction.ts';
import { damagedLog, LOG_BYTES, type LogMark, WriteAheadLog } from './write-ahead-log.ts';

/** Who waits for company waits no longer when none has come for this long. */
const QUIET_MS = 50;
/** Bytes of transactions that wait for company, at most. */
const COLLECTED_BYTES_MAX = 16 * 1024 * 1024;

const NOTHING_MORE = { transaction: [], logged: undefined };

/** Told of transactions, in the order in which they were written. */
export interface TransactionListener {
  /** So many more transactions are on disk. `isAhead`: readers of LMDB do not see all of them before {@link TransactionWriter.settle}. */
  durable(transactions: number, isAhead: boolean): void;
  /** Nobody is told of the transactions from here on. What was being written may be there in the next life. */
  failed(error: Error): void;
}

/** How a folder is written. */
export interface WriterSettings extends EnvironmentSettings {
  /**
   * How long transactions wait at most, while others come, to share a flush with these. LMDB writes every page that a commit
   * touches: of many small writes all over a large store, most of the cost is shared. 0: nobody waits.
   */
  readonly collectMs: number;
  /** Where the times of flushes go. */
  readonly flushTimes?: FlushTimes;
}

/**
 * Makes the transactions of one journal or store durable, in their order. Those that arrive in one turn of the event loop,
 * or, where `collectMs` says so, until no more come for a while, share a flush:
 *
 *   idle ──write──▶ collecting ──written and flushed in one step──▶ idle, or collecting again
 *                   (more join)
 *
 * Where nobody waits for company they go to a log first. When that is full, all that it has becomes one commit of LMDB:
 *
 *   transactions ──▶ log, durable ──▶ ... ──▶ log is full ──▶ LMDB, and the log begins anew
 *
 * A node may also write the log itself (see LmdbJournal), and come here only to have what is in it brought to LMDB.
 *
 * This thread waits for the disk: one flush after another is done sooner in the mean than several at a time, which a disk
 * serves in turns; who needs a majority of them has it with the second of three. And nothing is ever written after one
 * that failed.
 */
export class TransactionWriter {
  readonly #folder: string;
  readonly #environment: Environment;
  readonly #settings: WriterSettings;
  readonly #log: WriteAheadLog | undefined;
  #listener: TransactionListener | undefined;
  #waiting: PackedTransaction[] = [];
  #waitingBytes = 0;
  /** What it has written to the log itself: it need not read that back. */
  #ahead: Uint8Array[] = [];
  #isCollecting = false;
  #cancelCollecting: Cancel = () => {};
  /** When the last transaction came. */
  #cameMs = 0;
  #failure: Error | undefined;

  private constructor(
    folder: string,
    environment: Environment,
    log: WriteAheadLog | undefined,
    settings: WriterSettings,
  ) {
    this.#folder = folder;
    this.#environment = environment;
    this.#log = log;
    this.#settings = settings;
  }

  /**
   * Opens a folder, with all that its last life has made durable. Verify it before.
   * @param incarnations those of the node that writes.
   * @throws CorruptJournalError when it cannot be read; WrongFolderError when it is another owner's; OldCopyError when it is
   * not the last incarnation's; DiskFullError.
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
      const log = settings.collectMs === 0 ? openLog(folder, environment) : undefined;
      return new TransactionWriter(folder, environment, log, settings);
    } catch (error) {
      await environment.close();
      throw diskErrorOf(join(folder, 'data.mdb'), error);
    }
  }

  /** Whether nothing was ever written. */
  get isEmpty(): boolean {
    return this.#environment.isEmpty;
  }

  /** Whether LMDB could take all that a log holds. */
  get hasRoomForLog(): boolean {
    return this.#environment.hasRoom(LOG_BYTES);
  }

  /** Sets who is told from here on. */
  attach(listener: TransactionListener): void {
    this.#listener = listener;
  }

  /** Writes one transaction, all of it or nothing, after those before it. The bytes are the writer's from here on. */
  write(transaction: PackedTransaction): void {
    if (this.#failure !== undefined) return;
    this.#waiting.push(transaction);
    this.#waitingBytes += bytesOf(transaction);
    this.#cameMs = realClock.now();
    if (!this.#isCollecting || this.#waitingBytes >= COLLECTED_BYTES_MAX) this.#collect();
  }

  /**
   * Brings to LMDB what is in the log, for readers to see and for the log to begin anew; and, of a node that writes its log
   * itself, a transaction that the log had no room for. False when it cannot.
   */
  settle({ transaction, logged }: Pick<Settle, 'transaction' | 'logged'> = NOTHING_MORE): boolean {
    if (this.#failure !== undefined) return false;
    const bytes = bytesOf(transaction);
    this.#attempt(() => {
      if (!this.#environment.hasRoomFor(transaction, bytes)) {
        // What is ahead may have deleted something.
        this.#commit([], true, logged);
        if (!this.#environment.hasRoomFor(transaction, bytes)) throw this.#tooLarge();
      }
      this.#commit(transaction, true, logged);
    }, bytes);
    return this.#failure === undefined;
  }

  /** Writes what waits, and lets go of the files. @returns whether all was written. */
  async close(): Promise<boolean> {
    while (this.#waiting.length > 0) this.#flush();
    try {
      if (this.#failure === undefined) this.#attempt(() => this.#commit([], false));
      // What could not be brought to LMDB is for the next life to find.
      if (this.#failure === undefined) this.#log?.remove();
      else this.#log?.close();
      return this.#failure === undefined;
    } finally {
      await this.#environment.close();
    }
  }

  /** Waits for company: what else this turn of the event loop brings, or, where that was asked, what the next moments do. */
  #collect(): void {
    this.#cancelCollecting();
    this.#isCollecting = true;
    const { collectMs } = this.#settings;
    // Never at once: the stores of this thread take turns when they are behind.
    if (collectMs === 0 || this.#waitingBytes >= COLLECTED_BYTES_MAX) this.#soon(() => this.#flush());
    else this.#flushWhenQuiet(realClock.now() + collectMs);
  }

  #flushWhenQuiet(latestMs: number): void {
    const dueMs = Math.min(this.#cameMs + QUIET_MS, latestMs);
    this.#cancelCollecting = realClock.after(Math.max(0, dueMs - realClock.now()), () => {
      // A thread that was busy with other stores has more for this one in its queue: that comes first.
      this.#soon(() => {
        if (Math.min(this.#cameMs + QUIET_MS, latestMs) <= realClock.now()) this.#flush();
        else this.#flushWhenQuiet(latestMs);
      });
    });
  }

  /** After what is arriving now, unless there is a flush before. */
  #soon(run: () => void): void {
    let isWanted = true;
    this.#cancelCollecting = () => {
      isWanted = false;
    };
    realClock.soon(() => {
      if (isWanted) run();
    });
  }

  /** Writes what waits, as far as there is room for it. */
  #flush(): void {
    this.#cancelCollecting();
    this.#isCollecting = false;
    let bytes = 0;
    let count = 0;
    for (const transaction of this.#waiting) {
      const bytesAfter = bytes + bytesOf(transaction);
      if (bytes >= COLLECTED_BYTES_MAX || !this.#hasRoomFor(transaction, bytesAfter)) break;
      bytes = bytesAfter;
      count += 1;
    }
    if (this.#failure !== undefined) return;
    const runs = this.#waiting.splice(0, count).flat();
    this.#waitingBytes -= bytes;
    const { flushTimes } = this.#settings;
    const sinceMs = realClock.now();
    this.#attempt(() => {
      if (count === 0) throw this.#tooLarge();
      if (this.#log?.hasRoomFor(bytes) === true) this.#append(this.#log, runs);
      else this.#commit(runs, true);
    }, bytes);
    if (this.#failure !== undefined) return;
    if (flushTimes !== undefined) noteFlush(flushTimes, realClock.now() - sinceMs);
    this.#listener?.durable(count, this.#aheadBytes > 0);
    if (this.#waiting.length > 0) this.#collect();
  }

  #hasRoomFor(transaction: PackedTransaction, bytes: number): boolean {
    if (this.#environment.hasRoomFor(transaction, this.#aheadBytes + bytes)) return true;
    // What is ahead may have deleted something.
    return this.#aheadBytes > 0 && this.settle() && this.#environment.hasRoomFor(transaction, bytes);
  }

  get #aheadBytes(): number {
    return this.#log?.size ?? 0;
  }

  #tooLarge(): Error {
    const { journalBytesMax } = this.#settings;
    return new DiskFullError(this.#folder, new Error(`journalBytesMax is ${journalBytesMax} bytes`));
  }

  #append(log: WriteAheadLog, runs: readonly Uint8Array[]): void {
    log.append(runs);
    for (const run of runs) this.#ahead.push(run);
  }

  /**
   * Brings to LMDB what is in the log, and more.
   * @param isOpen whether more will follow before the files are closed.
   * @param logged the last entry that must be there.
   */
  #commit(runs: readonly Uint8Array[], isOpen: boolean, logged?: number): void {
    const log = this.#log;
    const ahead = log === undefined || this.#ahead.length > 0 ? this.#ahead : log.read(logged);
    if (logged !== undefined && (log === undefined || log.start.sequence < logged))
      throw damagedLog(this.#folder, 'has lost its last entry');
    this.#environment.commit([...ahead, ...runs], log && { ...log.start, isOpen }, !isOpen);
    this.#ahead = [];
    log?.restart();
  }

  /** @param bytes what it is to write. */
  #attempt(write: () => void, bytes = 0): void {
    try {
      write();
    } catch (cause) {
      this.#failure = diskErrorOf(join(this.#folder, 'data.mdb'), cause, bytes);
      this.#waiting = [];
      this.#listener?.failed(this.#failure);
    }
  }
}

/**
 * Opens the log that runs ahead of an environment, once all that the last life has left there is in LMDB. None where there is
 * no room for one, or for what it would bring: then LMDB has to do alone.
 */
function openLog(folder: string, environment: Environment): WriteAheadLog | undefined {
  const mark = environment.logMark;
  const left = mark?.isOpen === true ? recoverLog(folder, environment, mark) : undefined;
  const hasRoom = environment.hasRoom(LOG_BYTES);
  if (left !== undefined) {
    if (hasRoom && left.start.bytes === LOG_BYTES) return left;
    environment.commit([], { ...left.start, isOpen: false });
    left.remove();
  }
  return hasRoom ? beginLog(folder, environment, (left?.start ?? mark)?.sequence ?? 0) : undefined;
}

function recoverLog(folder: string, environment: Environment, mark: LogMark): WriteAheadLog {
  const log = WriteAheadLog.reopen(folder, mark);
  try {
    const left = log.read();
    if (left.length > 0) environment.commit(left, { ...log.start, isOpen: true });
    log.restart();
    return log;
  } catch (error) {
    log.close();
    throw error;
  }
}

function beginLog(folder: string, environment: Environment, sequence: number): WriteAheadLog | undefined {
  const start = { sequence, salt: freshSeed(), bytes: LOG_BYTES };
  let log: WriteAheadLog | undefined;
  try {
    // The file first: where there must be one, its absence is damage.
    log = WriteAheadLog.create(folder, start);
    environment.commit([], { ...start, isOpen: true });
    return log;
  } catch (cause) {
    // The file stays: the mark may have reached the disk all the same.
    log?.close();
    const error = diskErrorOf(join(folder, 'data.mdb'), cause);
    if (error instanceof DiskFullError) return undefined;
    throw error;
  }
}
