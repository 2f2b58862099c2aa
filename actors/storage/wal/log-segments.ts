import { keyBytes } from '../../encoding/key-bytes.ts';
import { WriteCursor } from '../../encoding/packed-writes.ts';
import { Span } from '../../encoding/span.ts';
import type { JournalKey } from '../journal.ts';
import { bytesOf } from '../lmdb/packed-transaction.ts';
import type { LogMark } from './log-mark.ts';
import { ExtentRecords, type LogLocation, TransientRecords } from './transient-records.ts';
import { entryBytesOf, HEADER_BYTES, type LogEntry, SEGMENT_BYTES, segmentsFor } from './write-ahead-log.ts';

/**
 * The maximum number of extents that one checkpoint reads, because the disk thread also serves other
 * journals.
 */
const READ_EXTENTS_MAX = 4;
/** The number of free segments that a growing log keeps in reserve. */
const SPARE_SEGMENTS = 2;

/** Consecutive entries in one segment, or in several segments if the first entry needs them. */
interface Extent {
  readonly start: number;
  readonly end: number;
  /** The position of the next entry. */
  next: number;
  /** The sequence number of the last entry. */
  last: number;
  readonly transient: ExtentRecords;
  hasOtherWrites: boolean;
}

/** The oldest extents of a log, to be applied to LMDB. */
export interface Checkpoint {
  readonly extents: readonly {
    readonly start: number;
    readonly last: number;
    /** The positions of the writes to skip. */
    readonly dead: readonly number[] | 'all';
  }[];
  /** The sequence number of the last entry in the log. */
  readonly logged: number;
}

/** An operation that makes room in a log: a checkpoint, or growing the file. */
export type Upkeep = Checkpoint | { readonly growBy: number };

/**
 * Tracks which segments of a write-ahead log are in use and where its transient records are. A full segment
 * is checkpointed to LMDB immediately, unless it consists largely of transient records. In that case the log
 * grows until they are deleted, so they are written only once and never reach LMDB.
 *
 *   free ──place──▶ open ──▶ full ──checkpoint──▶ being applied to LMDB ──release──▶ free
 */
export class LogSegments {
  readonly #isFree: boolean[] = [];
  /** Oldest first. */
  readonly #extents: Extent[] = [];
  #open: Extent | undefined;
  readonly #transient = new TransientRecords();
  #sequence: number;

  constructor(mark: Pick<LogMark, 'sequence' | 'bytes'>) {
    this.#sequence = mark.sequence;
    this.release(mark);
  }

  /** Whether all entries have been applied to LMDB. */
  get isEmpty(): boolean {
    return this.#extents.length === 0;
  }

  /** Allocates the next log entry for a transaction. Returns undefined if there is currently no room. */
  place<Run extends Uint8Array>(runs: readonly Run[]): LogEntry<Run> | undefined {
    const bytes = entryBytesOf(bytesOf(runs));
    const open = this.#open;
    const position =
      open !== undefined && open.next + bytes <= open.end ? open.next : this.#freeRoom(segmentsFor(bytes));
    if (position === undefined) return undefined;
    const entry = { sequence: this.#sequence + 1, position, runs };
    this.add(entry);
    return entry;
  }

  /** Registers the next entry, whose position is already assigned. */
  add({ sequence, position, runs }: LogEntry): void {
    const bytes = entryBytesOf(bytesOf(runs));
    const open = this.#open;
    const extent = open?.next === position && position < open.end ? open : this.#begin(position, bytes);
    extent.next += bytes;
    extent.last = sequence;
    this.#sequence = sequence;
    let start = position + HEADER_BYTES;
    for (const run of runs) {
      this.#addWrites(extent, run, start);
      start += run.length;
    }
  }

  /** Returns the location of a key's last write if that is a transient record that may not be in LMDB yet. */
  locationOf(key: JournalKey): LogLocation | undefined {
    return this.#transient.isEmpty ? undefined : this.#transient.get(new Span(keyBytes(key)));
  }

  /**
   * Returns the operation needed to make room, if any. Call {@link release} after it completes and before
   * calling this again.
   * @param waitingBytes the size of a transaction for which {@link place} found no room.
   */
  upkeep(mayGrow: boolean, waitingBytes?: number): Upkeep | undefined {
    const spent = this.#spentExtents();
    if (spent > 0) return this.checkpoint(spent);
    const isWaiting = waitingBytes !== undefined;
    if (this.isEmpty) return undefined;
    if (!isWaiting && (this.#extents[0] === this.#open || this.#hasSpare())) return undefined;
    if (!mayGrow || !isWorthKeeping(this.#extents)) return this.checkpoint(1);
    return { growBy: Math.max(SPARE_SEGMENTS, segmentsFor(entryBytesOf(waitingBytes ?? 0))) * SEGMENT_BYTES };
  }

  /** Returns a checkpoint of the oldest `count` extents, which then accept no more entries. */
  checkpoint(count = this.#extents.length): Checkpoint {
    if (count >= this.#extents.length) this.#open = undefined;
    const extents = this.#extents.slice(0, count).map((extent) => {
      const { start, last, transient } = extent;
      return { start, last, dead: isDead(extent) ? ('all' as const) : [...transient.dead] };
    });
    return { extents, logged: this.#sequence };
  }

  /**
   * Frees the extents up to `sequence`, which are now in LMDB, and records that the file has at least `bytes`
   * bytes.
   */
  release({ sequence, bytes = 0 }: { readonly sequence: number; readonly bytes?: number }): void {
    while (this.#isFree.length * SEGMENT_BYTES < bytes) this.#isFree.push(true);
    while (this.#extents[0] !== undefined && this.#extents[0].last <= sequence) {
      const extent = this.#extents.shift()!;
      this.#isFree.fill(true, extent.start / SEGMENT_BYTES, extent.end / SEGMENT_BYTES);
      this.#transient.release(extent.transient);
    }
  }

  #begin(start: number, bytes: number): Extent {
    const end = start + segmentsFor(bytes) * SEGMENT_BYTES;
    this.#isFree.fill(false, start / SEGMENT_BYTES, end / SEGMENT_BYTES);
    this.#open = { start, end, next: start, last: 0, transient: new ExtentRecords(), hasOtherWrites: false };
    this.#extents.push(this.#open);
    return this.#open;
  }

  #addWrites(extent: Extent, run: Uint8Array, position: number): void {
    const write = new WriteCursor(run);
    for (let start = 0; start < run.length; start = write.record.end) {
      const { isTransient, key, record } = write.moveTo(start);
      if (isTransient) {
        const location = { sequence: extent.last, position: position + start, bytes: record.end - start };
        this.#transient.put(key, extent.transient, location);
        continue;
      }
      extent.hasOtherWrites = true;
      if (write.operation === 'clear') this.#transient.replaceBelow(key);
      else this.#transient.replace(key);
    }
  }

  /** Returns how many of the oldest extents are full and not worth keeping. */
  #spentExtents(): number {
    let count = 0;
    let read = 0;
    for (const extent of this.#extents) {
      if (extent === this.#open || read === READ_EXTENTS_MAX) break;
      // Also keep this extent if the next one is worth keeping, because deletions are probably about to empty
      // this one.
      if (
        extent.transient.liveBytes > 0 &&
        this.#extents.slice(count, count + 2).some((candidate) => isWorthKeeping([candidate]))
      )
        break;
      count += 1;
      if (!isDead(extent)) read += 1;
    }
    return count;
  }

  #hasSpare(): boolean {
    let free = 0;
    return this.#isFree.some((isFree) => isFree && ++free === SPARE_SEGMENTS);
  }

  /** Returns the position of the first run of `segments` consecutive free segments. */
  #freeRoom(segments: number): number | undefined {
    let free = 0;
    for (let segment = 0; segment < this.#isFree.length; segment++) {
      free = this.#isFree[segment] ? free + 1 : 0;
      if (free === segments) return (segment + 1 - free) * SEGMENT_BYTES;
    }
    return undefined;
  }
}

function isDead({ transient, hasOtherWrites }: Extent): boolean {
  return transient.liveBytes === 0 && !hasOtherWrites;
}

/** Returns whether more than a third of the extents' content may still be deleted before it reaches LMDB. */
function isWorthKeeping(extents: readonly Extent[]): boolean {
  return (
    extents.reduce((sum, { start, next, transient }) => sum + 3 * transient.liveBytes - (next - start), 0) > 0
  );
}
