import { join } from 'node:path';
import { type MessagePort, receiveMessageOnPort } from 'node:worker_threads';
import { keyBytes } from '../../encoding/key-bytes.ts';
import { payloadOf, WRITE_HEADER_BYTES } from '../../encoding/packed-writes.ts';
import { realClock } from '../../platform/real-time.ts';
import {
  type PackedError,
  packError,
  StorageFailedError,
  unpackError,
} from '../../platform/thread-errors.ts';
import { CorruptRecordError } from '../../support/errors.ts';
import { diskErrorOf, freeBytesOf, isDamage } from '../disk/disk-errors.ts';
import { type DiskPost, type DiskUpdate, SETTLED } from '../disk/disk-messages.ts';
import { type FlushTimes, noteFlush } from '../disk/flush-times.ts';
import { fileBytesOf } from '../folder/files.ts';
import type { Journal, JournalKey, JournalView, JournalWrite } from '../journal.ts';
import { readLogMark } from '../wal/log-mark.ts';
import { LogSegments } from '../wal/log-segments.ts';
import { type LogEntry, WriteAheadLog } from '../wal/write-ahead-log.ts';
import { liveBytesOf, statsOf } from './environment-stats.ts';
import { Database } from './lmdb.ts';
import { LmdbView } from './lmdb-view.ts';
import { bytesOf, type PackedTransaction, packTransaction } from './packed-transaction.ts';
import { releaseBytes } from './release-bytes.ts';

/**
 * How long a read waits for a checkpoint. The disk thread runs as long as its host, so a longer wait means
 * that it is stuck, not busy.
 */
const SETTLE_MS_MAX = 60_000;

/**
 * A longer flush counts as a stall. A node that blocks for longer risks being considered dead by its peers.
 */
const STALL_MS = 50;
/** After a stall, flushes are delegated to the disk thread for this long. */
const STALL_COOLDOWN_MS = 30_000;
/** After a request to grow the log is rejected, the journal waits this long before asking again. */
const GROW_RETRY_MS = 10_000;

/** Settings for a node's journal. */
export interface JournalSettings {
  /**
   * Whether this thread writes and flushes the write-ahead log itself. That saves two hops between threads,
   * but blocks the thread until the disk responds. By default it does so as long as flushes are fast.
   */
  readonly flushesItself?: boolean | undefined;
  /** The limit that the disk thread enforces. */
  readonly journalBytesMax?: number | undefined;
  /** Records the durations of this thread's flushes. */
  readonly flushTimes?: FlushTimes;
  /** Called once if the journal fails. Transactions that are not durable by then are never acknowledged. */
  readonly failed: (error: Error) => void;
}

interface Commit {
  readonly transaction: PackedTransaction;
  readonly durable: () => void;
}

interface Log {
  readonly file: WriteAheadLog;
  readonly segments: LogSegments;
}

/**
 * A node's journal, as used on the node's own thread. Reads go directly to LMDB through a read-only handle,
 * so terminating the thread cannot leave a lock behind. Transactions go to a write-ahead log, which the disk
 * thread applies to LMDB. If there is no log, or a transaction does not fit even in an empty one, the
 * transaction is posted to the disk thread instead.
 */
export class LmdbJournal implements Journal {
  readonly settled: JournalView = {
    get: (key) => this.#transientRecord(key) ?? this.#view.get(key),
    range: (prefix, from) => this.#view.range(prefix, from),
  };
  readonly #folder: string;
  readonly #disk: MessagePort;
  readonly #db: Database;
  readonly #view: LmdbView;
  readonly #settings: JournalSettings;
  readonly #log: Log | undefined;
  #hasRoomForLog = true;
  #isUpkeepPending = false;
  #growthRejectedMs = Number.NEGATIVE_INFINITY;
  /**
   * The time of the last stall, and the time since which a transaction has been waiting for the disk thread.
   */
  #stalledMs = Number.NEGATIVE_INFINITY;
  #waitingSinceMs = 0;
  #failure: Error | undefined;
  /** Commits that are neither placed in the log nor posted yet. */
  #waiting: Commit[] = [];
  /** Commits posted to the disk thread. Those destined for the log have a sequence number. */
  #posted: { readonly sequence: number | undefined; readonly durable: () => void }[] = [];
  #flushes = 0;

  /**
   * @param disk the port to the disk thread that has opened `folder`.
   * @throws CorruptJournalError if LMDB rejects the file or the log is missing, or an error from
   * {@link diskErrorOf}.
   */
  constructor(folder: string, disk: MessagePort, settings: JournalSettings) {
    this.#folder = folder;
    this.#disk = disk;
    this.#settings = settings;
    let db: Database;
    try {
      db = new Database(folder, { readOnly: true });
    } catch (cause) {
      throw diskErrorOf(join(folder, 'data.mdb'), cause);
    }
    this.#db = db;
    this.#view = new LmdbView(folder, db, (damage) => this.#failDamaged(damage));
    this.#view.refresh();
    this.#log = openLog(folder, db);
    disk.on('message', (update: DiskUpdate) => {
      if ('landed' in update) this.#handleUpdate(update);
      else this.#fail(unpackError(update));
    });
    disk.on('close', () =>
      this.#fail(new StorageFailedError(folder, new Error('the disk thread has exited'))),
    );
  }

  get(key: JournalKey): Uint8Array | undefined {
    this.#settle();
    return this.#view.get(key);
  }

  range(
    prefix: JournalKey,
    from?: JournalKey,
    withDeletes?: boolean,
  ): IterableIterator<readonly [JournalKey, Uint8Array]> {
    this.#settle();
    return this.#view.range(prefix, from, withDeletes);
  }

  roomBytes(): number {
    const { journalBytesMax = Number.POSITIVE_INFINITY } = this.#settings;
    const diskBytes = fileBytesOf(this.#folder) + freeBytesOf(this.#folder);
    return Math.min(journalBytesMax, diskBytes) - liveBytesOf(statsOf(this.#db));
  }

  /** @throws RecordTooLargeError, or RangeError for an invalid key. In both cases nothing is written. */
  commit(writes: readonly JournalWrite[], durable: () => void): void {
    const transaction = packTransaction(writes);
    if (this.#failure !== undefined || this.#waiting.push({ transaction, durable }) > 1) return;
    // Defer by two microtasks, so that the turn's early messages do not wait for the flush. Sockets write
    // them in a microtask that is queued after this one.
    if (this.#mayFlush()) queueMicrotask(() => queueMicrotask(() => this.#write()));
    else this.#write(false);
  }

  snapshot(): JournalView & Disposable {
    this.#settle();
    return this.#view.snapshot();
  }

  get flushes(): number {
    return this.#flushes;
  }

  /** Returns whether this thread, rather than the disk thread, writes the next log entry. */
  #mayFlush(): boolean {
    if (this.#log === undefined || this.#posted.length > 0) return false;
    return this.#settings.flushesItself ?? realClock.now() - this.#stalledMs > STALL_COOLDOWN_MS;
  }

  /** Writes as many waiting commits as fit. The rest wait until the log is checkpointed or grown. */
  #write(mayFlush = this.#mayFlush()): void {
    if (this.#failure !== undefined) return;
    const segments = this.#log?.segments;
    const entries: LogEntry[] = [];
    let count = 0;
    for (const { transaction, durable } of this.#waiting) {
      const entry = this.#hasRoomForLog ? segments?.place(transaction) : undefined;
      if (entry === undefined && segments?.isEmpty === false) break;
      count += 1;
      if (entry !== undefined && mayFlush && this.#posted.length === 0) {
        entries.push(entry);
      } else {
        if (this.#posted.push({ sequence: entry?.sequence, durable }) === 1)
          this.#waitingSinceMs = realClock.now();
        this.#disk.postMessage((entry ?? transaction) satisfies DiskPost, buffersOf(transaction));
      }
    }
    const commits = this.#waiting.splice(0, count);
    if (entries.length > 0) this.#flush(entries);
    if (this.#failure !== undefined) return;
    // This must follow the flush, because a checkpoint omits the records that these entries replace.
    if (segments !== undefined && !this.#isUpkeepPending) this.#requestUpkeep(segments);
    if (entries.length > 0) for (const { durable } of commits) durable();
  }

  #flush(entries: readonly LogEntry[]): void {
    const { flushTimes } = this.#settings;
    const sinceMs = realClock.now();
    try {
      this.#log!.file.append(entries);
    } catch (cause) {
      this.#fail(diskErrorOf(this.#folder, cause));
      return;
    }
    const nowMs = realClock.now();
    for (const { runs } of entries) for (const run of runs) releaseBytes(run);
    if (nowMs - sinceMs > STALL_MS) this.#stalledMs = nowMs;
    if (flushTimes !== undefined) noteFlush(flushTimes, nowMs - sinceMs);
    this.#flushes += 1;
  }

  #requestUpkeep(segments: LogSegments): void {
    const [next] = this.#waiting;
    const mayGrow = this.#hasRoomForLog && realClock.now() - this.#growthRejectedMs > GROW_RETRY_MS;
    const upkeep = segments.upkeep(mayGrow, next && bytesOf(next.transaction));
    if (upkeep === undefined) return;
    this.#isUpkeepPending = true;
    this.#disk.postMessage({ upkeep } satisfies DiskPost);
  }

  #handleUpdate({ landed, log, upkeep, replaced }: Exclude<DiskUpdate, PackedError>): void {
    const nowMs = realClock.now();
    try {
      // Log entries do not change LMDB, so they need no refresh.
      if (landed === 0 || this.#posted[0]?.sequence === undefined) this.#view.refresh();
    } catch (error) {
      this.#fail(error as Error);
    }
    if (replaced !== undefined)
      this.#disk.postMessage({ released: replaced, areOpen: this.#view.hasSnapshots } satisfies DiskPost);
    if (log !== undefined) {
      this.#log?.segments.release(log);
      this.#hasRoomForLog = log.hasRoom;
    }
    if (upkeep !== undefined) this.#isUpkeepPending = false;
    if (upkeep === 'refused') this.#growthRejectedMs = nowMs;
    if (landed > 0) {
      if (nowMs - this.#waitingSinceMs > STALL_MS) this.#stalledMs = nowMs;
      this.#waitingSinceMs = nowMs;
      this.#flushes += 1;
      for (const { durable } of this.#posted.splice(0, landed)) durable();
    }
    this.#write();
  }

  /** Returns a durable transient record from the log, if the log holds one for the key. */
  #transientRecord(key: JournalKey): Uint8Array | undefined {
    const location = this.#log?.segments.locationOf(key);
    if (location === undefined || this.#posted.some(({ sequence }) => sequence === location.sequence))
      return undefined;
    if (this.#failure !== undefined) throw this.#failure;
    const bytes = keyBytes(key);
    try {
      const write = this.#log!.file.read(location.position, location.bytes);
      const payload = payloadOf(bytes, write.subarray(WRITE_HEADER_BYTES + bytes.length));
      if (payload === undefined) throw new CorruptRecordError(this.#folder, JSON.stringify(key));
      return payload;
    } catch (error) {
      if (isDamage(error)) this.#failDamaged(error);
      throw error;
    }
  }

  /**
   * Blocks until LMDB reflects all durable transactions. Blocking is acceptable because a journal is rarely
   * read after startup.
   */
  #settle(): void {
    const segments = this.#log?.segments;
    if (segments === undefined || segments.isEmpty) return;
    if (this.#failure !== undefined) throw this.#failure;
    const flag = new Int32Array(new SharedArrayBuffer(4));
    const settle = segments.checkpoint();
    this.#disk.postMessage({ settle, flag } satisfies DiskPost);
    Atomics.wait(flag, 0, 0, SETTLE_MS_MAX);
    if (Atomics.load(flag, 0) !== SETTLED) {
      this.#fail(this.#checkpointError());
      throw this.#failure;
    }
    this.#view.refresh();
    segments.release({ sequence: settle.logged });
  }

  /** Returns the error that made the disk thread fail a checkpoint. */
  #checkpointError(): Error {
    for (;;) {
      const update = receiveMessageOnPort(this.#disk)?.message as DiskUpdate | undefined;
      if (update === undefined)
        return new StorageFailedError(
          this.#folder,
          new Error(
            `the disk thread did not respond for ${SETTLE_MS_MAX} ms; check whether the disk has stalled`,
          ),
        );
      if (!('landed' in update)) return unpackError(update);
    }
  }

  /** Stops the node even if the caller of the read catches the error. */
  #failDamaged(damage: Error): void {
    this.#disk.postMessage({ damage: packError(damage) } satisfies DiskPost);
    this.#fail(damage);
  }

  #fail(error: Error): void {
    if (this.#failure !== undefined) return;
    this.#failure = error;
    this.#waiting = [];
    this.#posted = [];
    this.#log?.file.close();
    this.#settings.failed(error);
  }
}

/** The log that the disk thread has made; a store has none, nor has a journal without room for one. */
function openLog(folder: string, db: Database): Log | undefined {
  const mark = readLogMark(db);
  if (mark?.isOpen !== true) return undefined;
  return { file: WriteAheadLog.reopen(folder, mark), segments: new LogSegments(mark) };
}

function buffersOf(transaction: PackedTransaction): ArrayBuffer[] {
  return transaction.map(({ buffer }) => buffer);
}
