import { rmSync } from 'node:fs';
import type { Cancel, Clock } from '../../core/world.ts';
import { WRITE_HEADER_BYTES, WriteCursor } from '../../encoding/packed-writes.ts';
import { Span } from '../../encoding/span.ts';
import { DiskFullError } from '../../support/errors.ts';
import { diskErrorOf, freeBytesOf } from '../disk/disk-errors.ts';
import { removeInParts } from '../folder/files.ts';
import { verifyTable } from '../integrity/verify-environment.ts';
import type { Environment } from '../lmdb/environment.ts';
import { bytesOf } from '../lmdb/packed-transaction.ts';
import { dueForMerge, mergesOwed } from './compaction.ts';
import { type Manifest, type TableEntry, tableBytesOf, tableFilesIn, tablePath } from './manifest.ts';
import { sortRuns } from './sorted-writes.ts';
import { TableSet } from './table-set.ts';
import { PART_BYTES, writeTable } from './table-writer.ts';

/** A transaction with at least this many writes is heavy. */
export const HEAVY_WRITES = 8192;
/** The tables are drained into LMDB this long after the last heavy transaction. */
export const DRAIN_DELAY_MS = 30_000;
/**
 * A store may use tables while its size limit has room for this multiple of their size, for a merge or for
 * half-full LMDB pages.
 */
const ROOM_PER_BYTE = 4;
/**
 * Tables take more space than LMDB, so a store does not start using them on a disk with less free space than
 * this.
 */
const FREE_BYTES_MIN = 1024 ** 3;
/**
 * A job starts only if the free space is this multiple of its tables' size, because other nodes may run jobs
 * on the same disk.
 */
const FREE_PER_MERGED = 3;
const FREE_PER_DRAINED = 8;
/** When space is short, a drain needs this many times what it adds to LMDB, whose pages may be half full. */
const FREE_PER_ADDED = 2.5;
/** If no space could be reclaimed, the next attempt waits until the tables or the free space have grown by this factor. */
const RETRY_GROWTH = 1.25;
/** The extra job steps that a crowded store runs per part written, so that its drain outpaces the load. */
const CROWDED_STEPS = 8;
/** The maximum number of writes in one step of a drain. Each write may touch a different page. */
const DRAINED_WRITES_MAX = 2048;

/** A merge or a drain of consecutive tables. */
interface Job {
  readonly isDrain: boolean;
  readonly tables: Manifest;
  /** Returns the replacement table, undefined if there is none, or 'kept' if the tables remain. */
  readonly steps: Generator<void, TableEntry | undefined | 'kept'>;
}

/** Receives the results of background jobs. */
export interface StackListener {
  /**
   * The files of replaced tables remain until {@link TableStack.remove}, because a reader may be about to
   * open them.
   */
  replaced(tables: readonly number[]): void;
  failed(cause: unknown): void;
}

/**
 * Commits the transactions of a store. When a transaction is scattered across a large tree, LMDB writes one
 * page per record. A heavy transaction is therefore written as a sorted table, as in a log-structured merge
 * tree, and so are the ones after it:
 *
 *   transactions ──▶ newest table ─ ... ─ oldest table ──drained when the load has passed──▶ LMDB
 *                    └───── merged in tiers ─────┘
 *
 * Tables shadow the records in LMDB. A table takes effect with the LMDB commit that adds it to the manifest.
 * Merges and drains are invisible to readers and can be canceled at any step. When the disk runs short of
 * space, the tables are drained regardless of load, or merged if a drain would not fit.
 */
export class TableStack {
  readonly #folder: string;
  readonly #environment: Environment;
  readonly #clock: Clock;
  readonly #listener: StackListener;
  #manifest: Manifest;
  #nextNumber: number;
  readonly #replaced = new Set<number>();
  /** Ordered like their tables. The last job is the smallest and runs first. */
  #jobs: Job[] = [];
  #heavyMs: number;
  /** When a job last ran out of disk space. */
  #fullMs = Number.NEGATIVE_INFINITY;
  /** The sizes at the last failed attempt to reclaim space. */
  #unreclaimed: { readonly tableBytes: number; readonly freeBytes: number } | undefined;
  #cancel: Cancel = () => {};

  /** Removes any unlisted table files that a crash left behind. */
  constructor(folder: string, environment: Environment, clock: Clock, listener: StackListener) {
    this.#folder = folder;
    this.#environment = environment;
    this.#clock = clock;
    this.#listener = listener;
    this.#manifest = environment.manifest;
    const listed = this.#manifest.map(({ number }) => number);
    for (const number of tableFilesIn(folder))
      if (!listed.includes(number)) rmSync(tablePath(folder, number));
    this.#nextNumber = Math.max(0, ...listed) + 1;
    this.#heavyMs = listed.length > 0 ? clock.now() : Number.NEGATIVE_INFINITY;
    this.#plan();
  }

  /** Writes runs atomically. After an error, the caller must call {@link halt}. */
  commit(runs: readonly Uint8Array[]): void {
    const bytes = bytesOf(runs);
    if (this.#manifest.length > 0 && freeBytesOf(this.#folder) < FREE_PER_DRAINED * bytes) this.#reclaimNow();
    const tableBytes = tableBytesOf(this.#manifest);
    if (isHeavy(runs)) this.#heavyMs = this.#clock.now();
    const isWanted =
      tableBytes > PART_BYTES || (!this.#isCalm() && freeBytesOf(this.#folder) > FREE_BYTES_MIN);
    if (isWanted && this.#environment.hasRoom(ROOM_PER_BYTE * (tableBytes + bytes))) {
      this.#push(runs);
      const owed =
        ((mergesOwed(this.#manifest) + (this.#isCrowded() ? CROWDED_STEPS : 0)) * bytes) / PART_BYTES;
      for (let paid = 0; paid < owed && this.#jobs.length > 0; paid++) this.#step();
    } else {
      this.#cancelJobs(this.#jobs);
      if (tableBytes > 0) this.#replace(this.#manifest, finish(this.#drain(this.#manifest)));
      this.#environment.commit(runs);
    }
    this.#plan();
  }

  /** Deletes the files of replaced tables. @param areOpen whether a snapshot may still be reading them. */
  remove(tables: readonly number[], areOpen: boolean): void {
    for (const number of tables) {
      if (!this.#replaced.delete(number)) continue;
      const path = tablePath(this.#folder, number);
      if (areOpen) rmSync(path, { force: true });
      else finish(removeInParts(path));
    }
  }

  /** Verifies the current tables, except those that are replaced between two steps. Yields the number of bytes read. */
  *scrub(): Generator<number, void> {
    for (const table of this.#manifest) {
      const isListed = (): boolean => this.#manifest.some(({ number }) => number === table.number);
      if (!isListed()) continue;
      for (const bytes of verifyTable(this.#folder, table)) {
        yield bytes;
        if (!isListed()) break;
      }
    }
  }

  /** Stops all background writes. Never throws. */
  halt(): void {
    this.#cancel();
  }

  /**
   * Cancels the jobs and deletes replaced tables, leaving the current ones. Call it after the reader has
   * disconnected.
   */
  close(): void {
    this.halt();
    this.#cancelJobs(this.#jobs);
    this.remove([...this.#replaced], true);
  }

  #isCalm(): boolean {
    return this.#clock.now() - this.#heavyMs >= DRAIN_DELAY_MS;
  }

  /**
   * Returns whether the tables use half of their allowance or the disk is short of space. They are then
   * drained regardless of load, because at the limit writes would have to wait for a drain or fail.
   */
  #isCrowded(): boolean {
    return this.#isNearBound() || this.#isShortOfSpace(freeBytesOf(this.#folder));
  }

  #isNearBound(): boolean {
    return !this.#environment.hasRoom(2 * ROOM_PER_BYTE * tableBytesOf(this.#manifest));
  }

  /**
   * Returns whether the disk lacks room for an ordinary merge of all tables, or for starting to use tables.
   */
  #isShortOfSpace(freeBytes: number): boolean {
    return freeBytes < Math.max(FREE_BYTES_MIN, FREE_PER_MERGED * tableBytesOf(this.#manifest));
  }

  /** Runs the jobs to completion synchronously, because another table could take the space that they need. */
  #reclaimNow(): void {
    while (this.#jobs.length > 0) this.#step();
    this.#beginJob();
    while (this.#jobs.length > 0) this.#step();
  }

  #push(runs: readonly Uint8Array[]): void {
    const { cleared, writes } = sortRuns(runs);
    // Running jobs would resurrect the records that are being cleared.
    if (cleared.length > 0) this.#cancelJobs(this.#jobs);
    else if (!this.#isCalm() && !this.#isCrowded())
      this.#cancelJobs(this.#jobs.filter(({ isDrain }) => isDrain));
    const table = finish(writeTable(this.#folder, this.#nextNumber++, writes));
    const older = this.#manifest.map((entry) => ({ ...entry, cleared: [...entry.cleared, ...cleared] }));
    this.#manifest = table === undefined ? older : [...older, table];
    this.#environment.commitManifest(this.#manifest, cleared);
  }

  /** Starts any job that is due, and schedules the next step. */
  #plan(): void {
    this.#cancel();
    if (this.#manifest.length === 0) return;
    this.#beginJob();
    this.#cancel = this.#clock.after(this.#jobs.length > 0 ? 0 : DRAIN_DELAY_MS / 4, () => {
      try {
        if (this.#jobs.length > 0) this.#step();
        this.#plan();
      } catch (cause) {
        this.#listener.failed(cause);
      }
    });
  }

  #beginJob(): void {
    const manifest = this.#manifest;
    if (manifest.length === 0 || this.#clock.now() - this.#fullMs < DRAIN_DELAY_MS) return;
    const freeBytes = freeBytesOf(this.#folder);
    const tableBytes = tableBytesOf(manifest);
    const busy = this.#jobs.at(-1)?.tables.at(-1)?.number;
    const mayDrain = busy === undefined && freeBytes > FREE_PER_DRAINED * tableBytes;
    if (mayDrain && (this.#isCalm() || this.#isCrowded())) {
      this.#jobs.push({ isDrain: true, tables: manifest, steps: this.#drain(manifest) });
      return;
    }
    const last = this.#unreclaimed;
    const isWorthTrying =
      last === undefined ||
      tableBytes > RETRY_GROWTH * last.tableBytes ||
      freeBytes > RETRY_GROWTH * last.freeBytes;
    if (busy === undefined && this.#isShortOfSpace(freeBytes) && isWorthTrying) {
      this.#jobs.push({ isDrain: true, tables: manifest, steps: this.#reclaim(manifest) });
      return;
    }
    const first = manifest.findIndex(({ number }) => number === busy) + 1;
    const tables = dueForMerge(manifest, first, freeBytes / FREE_PER_MERGED);
    if (tables.length > 0) this.#jobs.push({ isDrain: false, tables, steps: this.#merge(tables) });
  }

  #step(): void {
    const { tables, steps } = this.#jobs.at(-1)!;
    let step: ReturnType<Job['steps']['next']>;
    try {
      step = steps.next();
    } catch (cause) {
      if (!(diskErrorOf(this.#folder, cause, PART_BYTES) instanceof DiskFullError)) throw cause;
      // Not fatal: no caller waits for the job, and transactions may still fit.
      this.#fullMs = this.#clock.now();
      this.#cancelJobs(this.#jobs);
      return;
    }
    if (step.done !== true) return;
    this.#jobs.pop();
    if (step.value !== 'kept') this.#replace(tables, step.value);
  }

  #cancelJobs(jobs: readonly Job[]): void {
    this.#jobs = this.#jobs.filter((job) => !jobs.includes(job));
    for (const { steps } of jobs) steps.return(undefined);
  }

  #replace(tables: Manifest, table: TableEntry | undefined): void {
    const first = this.#manifest.findIndex(({ number }) => number === tables[0]!.number);
    if (first === 0) this.#unreclaimed = undefined;
    this.#manifest = this.#manifest.toSpliced(first, tables.length, ...(table === undefined ? [] : [table]));
    this.#environment.commitManifest(this.#manifest);
    const numbers = tables.map(({ number }) => number);
    for (const number of numbers) this.#replaced.add(number);
    this.#listener.replaced(numbers);
  }

  /**
   * Frees the space of overwritten records on a disk that is short of space. The size of the tables
   * overstates the space needed, so their live records are measured first. A drain that ran out of space
   * would leave the disk full, because LMDB's file never shrinks.
   */
  *#reclaim(tables: Manifest): Job['steps'] {
    const { liveBytes, addedBytes } = yield* this.#measure(tables);
    const tableBytes = tableBytesOf(tables);
    const freeBytes = freeBytesOf(this.#folder);
    // A step of a drain also copies the pages that it changes.
    if (freeBytes > FREE_PER_ADDED * (addedBytes + Math.min(liveBytes, PART_BYTES)))
      return yield* this.#drain(tables);
    if (RETRY_GROWTH * liveBytes < Math.min(freeBytes, tableBytes)) return yield* this.#merge(tables);
    this.#unreclaimed = { tableBytes, freeBytes };
    return 'kept';
  }

  /** Returns the total size of the newest write of each key, and how much these writes would add to LMDB. */
  *#measure(tables: Manifest): Generator<void, { liveBytes: number; addedBytes: number }> {
    using set = new TableSet(this.#folder, tables);
    const writes = set.writes();
    let liveBytes = 0;
    let addedBytes = 0;
    for (let stepBytes = 0; writes.next();) {
      const { key, record } = writes.write;
      const bytes = WRITE_HEADER_BYTES + key.length + record.length;
      const storedBytes = this.#environment.recordBytesOf(key);
      if (storedBytes > 0) addedBytes += Math.max(0, record.length - storedBytes);
      else if (record.length > 0) addedBytes += bytes;
      if (storedBytes > 0 || record.length > 0) liveBytes += bytes;
      stepBytes += bytes;
      if (stepBytes < PART_BYTES) continue;
      stepBytes = 0;
      yield;
    }
    return { liveBytes, addedBytes };
  }

  *#merge(tables: Manifest): Generator<void, TableEntry | undefined> {
    using set = new TableSet(this.#folder, tables);
    const hasOlder = tables[0]!.number !== this.#manifest[0]!.number;
    const writes = set.writes(undefined, (key) => hasOlder || this.#environment.recordBytesOf(key) > 0);
    return yield* writeTable(this.#folder, this.#nextNumber++, writes);
  }

  *#drain(tables: Manifest): Generator<void, undefined> {
    using set = new TableSet(this.#folder, tables);
    const writes = set.writes();
    const run = new Span();
    const whole = new Span();
    for (let hasMore = writes.next(); hasMore; run.end = 0) {
      for (let count = 0; hasMore && count < DRAINED_WRITES_MAX && run.end < PART_BYTES; count++) {
        const { key, record } = writes.write;
        run.append(whole.pointAt(key, key.start - WRITE_HEADER_BYTES, record.end));
        hasMore = writes.next();
      }
      this.#environment.commit([run.bytes.subarray(0, run.end)]);
      yield;
    }
    return undefined;
  }
}

function isHeavy(runs: readonly Uint8Array[]): boolean {
  let count = 0;
  for (const run of runs) {
    const write = new WriteCursor(run);
    for (let start = 0; start < run.length; start = write.moveTo(start).record.end)
      if (++count === HEAVY_WRITES) return true;
  }
  return false;
}

function finish<Result>(steps: Generator<void, Result>): Result {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}
