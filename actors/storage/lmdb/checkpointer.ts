import { join } from 'node:path';
import { WriteCursor } from '../../encoding/packed-writes.ts';
import { Span } from '../../encoding/span.ts';
import { freshSeed, nextTurn } from '../../platform/real-time.ts';
import { DiskFullError } from '../../support/errors.ts';
import { diskErrorOf, freeBytesOf } from '../disk/disk-errors.ts';
import type { LogMark } from '../wal/log-mark.ts';
import { type Checkpoint, LogSegments } from '../wal/log-segments.ts';
import {
  damagedLog,
  HEADER_BYTES,
  LOG_VERSION,
  type LogEntry,
  SEGMENT_BYTES,
  WriteAheadLog,
} from '../wal/write-ahead-log.ts';
import type { Environment } from './environment.ts';
import { bytesOf } from './packed-transaction.ts';
import { releaseBytes } from './release-bytes.ts';

/** Two segments, so that one accepts new entries while the other is checkpointed. */
const LOG_BYTES_MIN = 2 * SEGMENT_BYTES;
const LOG_BYTES_MAX = 256 * SEGMENT_BYTES;
/**
 * A log grows only while the free space is this multiple of its size: LMDB must be able to absorb it, and
 * other nodes may share the disk.
 */
const ROOM_PER_LOG = 16;

/**
 * Manages an environment's write-ahead log on the disk thread: creates the file and applies its entries to
 * LMDB.
 */
export class Checkpointer {
  readonly log: WriteAheadLog;
  readonly #folder: string;
  readonly #environment: Environment;
  #mark: LogMark;

  private constructor(folder: string, environment: Environment, log: WriteAheadLog, mark: LogMark) {
    this.#folder = folder;
    this.#environment = environment;
    this.log = log;
    this.#mark = mark;
  }

  /**
   * Replays the previous incarnation's log into LMDB, then starts a new log. Returns undefined if there is no
   * room for a log or its contents, in which case transactions go directly to LMDB.
   */
  static async open(folder: string, environment: Environment): Promise<Checkpointer | undefined> {
    const storedMark = environment.logMark;
    let sequence = storedMark?.sequence ?? 0;
    if (storedMark?.isOpen === true) {
      const previous = new Checkpointer(
        folder,
        environment,
        WriteAheadLog.reopen(folder, storedMark),
        storedMark,
      );
      await previous.close(false);
      sequence = previous.mark.sequence;
    }
    if (!environment.hasRoom(LOG_BYTES_MIN)) return undefined;
    const mark = {
      isOpen: true,
      sequence,
      salt: freshSeed(),
      bytes: LOG_BYTES_MIN,
      logged: sequence,
      version: LOG_VERSION,
    };
    let log: WriteAheadLog | undefined;
    try {
      // Create the file before committing the mark: once the mark exists, a missing log counts as corruption.
      log = WriteAheadLog.create(folder, mark);
      environment.commit([], mark);
      return new Checkpointer(folder, environment, log, mark);
    } catch (cause) {
      // Keep the file, because the mark may have reached the disk despite the error.
      log?.close();
      const error = diskErrorOf(join(folder, 'data.mdb'), cause);
      if (error instanceof DiskFullError) return undefined;
      throw error;
    }
  }

  get mark(): LogMark {
    return this.#mark;
  }

  /** Whether LMDB has room for a full log. */
  get hasRoom(): boolean {
    return this.#environment.hasRoom(this.#mark.bytes);
  }

  /** Grows the log. Returns false if it is at its size limit or there is not enough space. */
  grow(moreBytes: number): boolean {
    const bytes = this.#mark.bytes + moreBytes;
    if (bytes > LOG_BYTES_MAX || !this.#environment.hasRoom(4 * bytes)) return false;
    if (freeBytesOf(this.#folder) < ROOM_PER_LOG * bytes) return false;
    try {
      this.log.growTo(bytes);
    } catch (error) {
      // After any other write failure, earlier writes to this file cannot be trusted.
      if (error instanceof DiskFullError) return false;
      throw error;
    }
    this.#commit([], { bytes });
    return true;
  }

  /**
   * Applies the extents that are not in LMDB yet. @throws CorruptJournalError if one of their entries is
   * missing from the log.
   */
  checkpoint({ extents, logged }: Checkpoint): void {
    let { sequence } = this.#mark;
    for (const { start, last, dead } of extents) {
      if (last <= sequence) continue;
      if (dead !== 'all') {
        const entries = this.log.readExtent(start, sequence + 1);
        if (entries.length !== last - sequence) throw damagedLog(this.#folder, 'is missing an entry');
        // In a single run, only the last write to each key reaches LMDB.
        const run = joinWithout(entries, dead);
        this.#commit([run], { sequence: last, logged });
        releaseBytes(run);
      }
      sequence = last;
    }
    if (sequence > this.#mark.sequence) this.#commit([], { sequence, logged });
  }

  /** Verifies the entries that LMDB does not have yet. Yields the number of bytes read. @throws CorruptJournalError */
  *scrub(): Generator<number, void> {
    const { sequence } = this.#mark;
    for (const bytes of this.log.scrub(this.#mark)) {
      yield bytes;
      // After a checkpoint the node reuses segments that the remaining steps expect to be unchanged.
      if (this.#mark.sequence !== sequence) return;
    }
  }

  /**
   * Applies the whole log to LMDB, whichever thread wrote it, and removes the file. On failure the file
   * remains for the next incarnation to replay. Yields to the event loop between steps, so that other
   * journals on this thread can make progress.
   * @param isLast whether the environment will be closed next.
   */
  async close(isLast: boolean): Promise<void> {
    try {
      const segments = new LogSegments(this.#mark);
      for (const entries of this.log.recover(this.#mark)) {
        for (const entry of entries) segments.add(entry);
        this.log.rewriteUnacknowledged(entries);
        await nextTurn();
      }
      // Each checkpoint records that the log holds all these entries, so they must be durable first.
      this.log.append([]);
      const { extents, logged } = segments.checkpoint();
      for (const [index, { dead }] of extents.entries()) {
        if (dead === 'all') continue;
        this.checkpoint({ extents: extents.slice(0, index + 1), logged });
        await nextTurn();
      }
      this.#commit([], { isOpen: false, sequence: logged, logged }, isLast);
    } finally {
      this.log.close();
    }
    await this.log.remove();
  }

  #commit(runs: readonly Uint8Array[], changes: Partial<LogMark>, isLast = false): void {
    const mark = { ...this.#mark, ...changes };
    this.#environment.commit(runs, mark, isLast);
    this.#mark = mark;
  }
}

/** Copies the writes of an extent's entries into one run, omitting those at the given file positions. */
function joinWithout(entries: readonly LogEntry[], dead: readonly number[]): Uint8Array<ArrayBuffer> {
  const omitted = Uint32Array.from(dead).sort();
  // Bypass the buffer pool, because the caller releases this buffer.
  const bytes = Buffer.allocUnsafeSlow(bytesOf(entries.flatMap(({ runs }) => runs)));
  const joined = new Span(bytes);
  const kept = new Span();
  let end = 0;
  let next = 0;
  for (const { position, runs } of entries) {
    const run = runs[0]!;
    const write = new WriteCursor(run);
    const first = position + HEADER_BYTES;
    let from = 0;
    for (; next < omitted.length && omitted[next]! < first + run.length; next++) {
      const start = omitted[next]! - first;
      end = kept.pointAt(write.key, from, start).copyTo(joined, end);
      from = write.moveTo(start).record.end;
    }
    end = kept.pointAt(write.key, from, run.length).copyTo(joined, end);
  }
  return bytes.subarray(0, end);
}
