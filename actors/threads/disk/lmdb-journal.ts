import { join } from 'node:path';
import { type MessagePort, receiveMessageOnPort } from 'node:worker_threads';
import type { Transaction } from 'lmdb';
import type { Journal, JournalKey, JournalView, JournalWrite } from '../../journal.ts';
import { realClock } from '../real-time.ts';
import { DiskFailedError, unpackError } from '../thread-errors.ts';
import { diskErrorOf } from './disk-errors.ts';
import { type DiskNews, type DiskPost, NEARLY_FULL, SETTLED } from './disk-messages.ts';
import { type FlushTimes, noteFlush } from './flush-times.ts';
import { ENVIRONMENT, open } from './lmdb.ts';
import { LmdbView, type Reader } from './lmdb-view.ts';
import { bytesOf, type PackedTransaction, packTransaction } from './packed-transaction.ts';
import { readLogMark, WriteAheadLog } from './write-ahead-log.ts';

/** The disk thread is there for as long as its host: who waits longer, whatever else it writes, waits in vain. */
const SETTLE_MS_MAX = 60_000;

/** A node that waits longer for its disk is silent for too long: others could take it for dead. */
const STALL_MS = 50;
/** For so long after a stall the disk thread waits for the disk. */
const CALM_MS = 30_000;

/** How a node writes a journal. */
export interface JournalSettings {
  /**
   * Whether this thread writes the log that runs ahead of LMDB, and waits for its flushes. What is written is durable sooner by
   * two ways between threads; but nothing else happens here until the disk has answered. By default it does as long as
   * the disk answers quickly.
   */
  readonly flushesItself?: boolean | undefined;
  /** Where the times of its own flushes go. */
  readonly flushTimes?: FlushTimes;
  /** Called once when the journal takes no more: nobody is told of what is not durable by then. */
  readonly failed: (error: Error) => void;
}

interface Commit {
  readonly transaction: PackedTransaction;
  readonly durable: () => void;
}

/**
 * A node's journal as the node's own thread sees it: reads go straight to LMDB through a handle that cannot
 * write, so that the thread may end at any instruction; transactions go to the disk thread as bytes, or first to a log.
 */
export class LmdbJournal implements Journal {
  readonly #folder: string;
  readonly #disk: MessagePort;
  readonly #db: Reader;
  readonly #view: LmdbView;
  readonly #settings: JournalSettings;
  /** The one that this thread writes; undefined while the disk thread does. */
  #log: WriteAheadLog | undefined;
  /** The flag of the half of the log that the disk thread brings to LMDB, or was the last to. */
  #bringing: Int32Array | undefined;
  /** When the disk last took long; and since when something waits for the disk thread. */
  #stalledMs = Number.NEGATIVE_INFINITY;
  #waitingSinceMs = 0;
  #hasFailed = false;
  #waiting: Commit[] = [];
  #flushes = 0;
  /** Something is durable that LMDB does not show yet. */
  #isAhead = false;

  /**
   * @param disk the port at whose other end the disk thread has opened `folder`.
   * @throws CorruptJournalError when LMDB will not have it, or its log is gone; as {@link diskErrorOf}.
   */
  constructor(folder: string, disk: MessagePort, settings: JournalSettings) {
    this.#folder = folder;
    this.#disk = disk;
    this.#settings = settings;
    try {
      this.#db = open<Buffer, Uint8Array>(folder, { ...ENVIRONMENT, readOnly: true });
    } catch (cause) {
      throw diskErrorOf(join(folder, 'data.mdb'), cause);
    }
    this.#view = this.#viewIn(undefined);
    this.#log = settings.flushesItself === false ? undefined : openLog(folder, this.#db);
    disk.on('message', (news: DiskNews) => {
      if ('landed' in news) this.#landed(news.landed, news.isAhead);
      else this.#fail(unpackError(news));
    });
    disk.on('close', () => this.#fail(new DiskFailedError(folder, new Error('the disk thread has ended'))));
  }

  get(key: JournalKey): Uint8Array | undefined {
    this.#settleForReading();
    return this.#view.get(key);
  }

  range(prefix: JournalKey, from?: JournalKey): IterableIterator<readonly [JournalKey, Uint8Array]> {
    this.#settleForReading();
    return this.#view.range(prefix, from);
  }

  /** @throws RecordTooLargeError, or RangeError for a key that is none; then nothing is written. */
  commit(writes: readonly JournalWrite[], durable: () => void): void {
    const transaction = packTransaction(writes);
    const isFirst = this.#waiting.length === 0;
    if (isFirst) this.#waitingSinceMs = realClock.now();
    if (isFirst && this.#log === undefined && this.#mayTakeBack()) this.#takeBack();
    this.#waiting.push({ transaction, durable });
    if (this.#log === undefined) this.#post(transaction);
    // What the turn sends early does not wait for the disk; sockets hand it to the system in a microtask that comes after this.
    else if (isFirst) queueMicrotask(() => queueMicrotask(() => this.#flush()));
  }

  snapshot(): JournalView & Disposable {
    this.#settleForReading();
    this.#db.resetReadTxn();
    const transaction = this.#db.useReadTransaction();
    return this.#viewIn(transaction);
  }

  get settled(): JournalView {
    return this.#view;
  }

  get flushes(): number {
    return this.#flushes;
  }

  #viewIn(transaction: Transaction | undefined): LmdbView {
    return new LmdbView(this.#folder, this.#db, transaction, () =>
      this.#disk.postMessage({ isDamaged: true } satisfies DiskPost),
    );
  }

  #flush(): void {
    if (this.#log === undefined) return;
    const { flushTimes, flushesItself } = this.#settings;
    let longestMs = 0;
    for (const { transaction, durable } of this.#waiting.splice(0)) {
      if (this.#hasFailed) return;
      const sinceMs = realClock.now();
      try {
        this.#write(transaction);
      } catch (cause) {
        this.#fail(diskErrorOf(this.#folder, cause));
        return;
      }
      const tookMs = realClock.now() - sinceMs;
      longestMs = Math.max(longestMs, tookMs);
      if (flushTimes !== undefined) noteFlush(flushTimes, tookMs);
      this.#flushes += 1;
      durable();
    }
    if (longestMs > STALL_MS && flushesItself === undefined) this.#handOver();
  }

  #write(transaction: PackedTransaction): void {
    const log = this.#log!;
    const bytes = bytesOf(transaction);
    if (!log.hasRoomFor(bytes)) {
      const mayTurnOver = this.#bringing === undefined || this.#outcomeOf(this.#bringing) === SETTLED;
      if (mayTurnOver) this.#turnOver(log);
      if (!mayTurnOver || !log.hasRoomFor(bytes)) {
        this.#settle(transaction);
        return;
      }
    }
    log.append(transaction);
    this.#isAhead = true;
  }

  /** The disk thread brings to LMDB what this half of the log has, and the other one takes what comes. */
  #turnOver(log: WriteAheadLog): void {
    this.#bringing = this.#postSettle([]);
    log.turnOver();
  }

  #post(transaction: PackedTransaction): void {
    this.#disk.postMessage(transaction satisfies DiskPost, buffersOf(transaction));
  }

  /** From here on the disk thread writes the log, once it has brought to LMDB what this one has written. */
  #handOver(): void {
    if (this.#log === undefined || this.#hasFailed) return;
    this.#postSettle([]);
    this.#log.close();
    this.#log = undefined;
    this.#stalledMs = realClock.now();
    // What has come meanwhile.
    for (const { transaction } of this.#waiting) this.#post(transaction);
  }

  #mayTakeBack(): boolean {
    const { flushesItself } = this.#settings;
    return flushesItself === undefined && !this.#hasFailed && realClock.now() - this.#stalledMs > CALM_MS;
  }

  /** Nothing waits for the disk thread: this one writes the log again. */
  #takeBack(): void {
    this.#stalledMs = realClock.now();
    try {
      this.#settle([]);
      this.#log = openLog(this.#folder, this.#db);
    } catch {
      // The disk thread goes on, and tells what ails the disk.
    }
  }

  /** A journal is read where a node starts, and hardly ever later. */
  #settleForReading(): void {
    if (this.#isAhead) this.#settle([]);
  }

  /** Has LMDB show all that is durable, and this. It blocks. @throws why it does not. */
  #settle(transaction: PackedTransaction): void {
    this.#outcomeOf(this.#postSettle(transaction));
    this.#bringing = undefined;
    this.#isAhead = false;
    this.#db.resetReadTxn();
    this.#log?.restart();
  }

  #postSettle(transaction: PackedTransaction): Int32Array {
    const flag = new Int32Array(new SharedArrayBuffer(4));
    const logged = this.#log?.start.sequence;
    this.#disk.postMessage({ transaction, logged, flag } satisfies DiskPost, buffersOf(transaction));
    return flag;
  }

  /** Blocks until LMDB shows what was to be brought there. @throws why it does not. */
  #outcomeOf(flag: Int32Array): number {
    Atomics.wait(flag, 0, 0, SETTLE_MS_MAX);
    const outcome = Atomics.load(flag, 0);
    if (outcome !== SETTLED && outcome !== NEARLY_FULL) throw this.#reason();
    return outcome;
  }

  /** Why the disk thread could not. */
  #reason(): Error {
    // Its port hears of nothing else where this thread writes the log; what is taken from it here is heard nowhere else.
    const news = this.#log && (receiveMessageOnPort(this.#disk)?.message as DiskNews | undefined);
    if (news === undefined || 'landed' in news)
      return new DiskFailedError(this.#folder, new Error('what is durable cannot be read'));
    const error = unpackError(news);
    this.#fail(error);
    return error;
  }

  #landed(transactions: number, isAhead: boolean): void {
    const nowMs = realClock.now();
    if (nowMs - this.#waitingSinceMs > STALL_MS) this.#stalledMs = nowMs;
    this.#waitingSinceMs = nowMs;
    this.#flushes += 1;
    this.#isAhead = isAhead;
    // Else reads would go on showing the state that this turn of the event loop has first seen.
    this.#db.resetReadTxn();
    for (const { durable } of this.#waiting.splice(0, transactions)) durable();
  }

  #fail(error: Error): void {
    if (this.#hasFailed) return;
    this.#hasFailed = true;
    this.#waiting = [];
    this.#log?.close();
    this.#settings.failed(error);
  }
}

/** The log that the disk thread has made; where there was no room for one there is none. */
function openLog(folder: string, db: Reader): WriteAheadLog | undefined {
  const mark = readLogMark(db);
  if (mark?.isOpen !== true) return undefined;
  return WriteAheadLog.reopen(folder, mark);
}

function buffersOf(transaction: PackedTransaction): ArrayBuffer[] {
  return transaction.map(({ buffer }) => buffer);
}
