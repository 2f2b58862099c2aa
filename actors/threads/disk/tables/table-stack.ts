import { rmSync } from 'node:fs';
import { DiskFullError } from '../../../errors.ts';
import { WRITE_HEADER_BYTES, WriteCursor } from '../../../packed-writes.ts';
import { Span } from '../../../span.ts';
import type { Cancel, Clock } from '../../../world.ts';
import { diskErrorOf, freeBytesOf } from '../disk-errors.ts';
import type { Environment } from '../environment.ts';
import { removeInParts } from '../files.ts';
import { verifyTable } from '../integrity/verify-environment.ts';
import { bytesOf } from '../packed-transaction.ts';
import { dueForMerge, mergesOwed } from './compaction.ts';
import { type Manifest, type TableEntry, tableBytesOf, tableFilesIn, tablePath } from './manifest.ts';
import { sortRuns } from './sorted-writes.ts';
import { TableSet } from './table-set.ts';
import { PART_BYTES, writeTable } from './table-writer.ts';

/** A transaction of so many writes is heavy. */
export const HEAVY_WRITES = 8192;
/** So long after the last heavy one the tables are drained. */
export const CALM_MS = 30_000;
/** A store may have tables while there is room for so many times their size: for a merge, or for half-full pages of LMDB. */
const ROOM_PER_BYTE = 4;
/** Tables take more room than LMDB: none is begun on a disk with less than this free. */
const FREE_BYTES_MIN = 1024 ** 3;
/** A job begins if so many times the size of its tables is free: other nodes may do the same on this disk. */
const FREE_PER_MERGED = 3;
const FREE_PER_DRAINED = 8;
/** Steps that a crowded store does for each part that is added, so that its drain gains on the load. */
const CROWDED_STEPS = 8;
/** A step of a drain, which may touch as many pages. */
const DRAINED_WRITES_MAX = 2048;

/** A merge or a drain of consecutive tables. */
interface Job {
  readonly isDrain: boolean;
  readonly tables: Manifest;
  /** Returns the table that takes their place, if any. */
  readonly steps: Generator<void, TableEntry | undefined>;
}

/** Told of what happens between commits. */
export interface StackListener {
  /** Their files stay until {@link TableStack.remove}: a reader may be about to open them. */
  replaced(tables: readonly number[]): void;
  failed(cause: unknown): void;
}

/**
 * Takes the transactions of a store. LMDB writes a page for each record of a transaction that goes all over a large tree. So
 * a heavy one becomes a sorted table instead, as in a log-structured merge tree, and so do all that follow it:
 *
 *   transactions ──▶ newest table ─ ... ─ oldest table ──drained when the load has passed──▶ LMDB
 *                    └───── merged in tiers ─────┘
 *
 * Tables hide what LMDB has. A table counts from the commit of LMDB that lists it in the manifest. A merge or a drain changes
 * nothing that a reader sees, and may be given up at any step.
 */
export class TableStack {
  readonly #folder: string;
  readonly #environment: Environment;
  readonly #clock: Clock;
  readonly #listener: StackListener;
  #manifest: Manifest;
  #nextNumber: number;
  readonly #replaced = new Set<number>();
  /** In the order of their tables. The last one is the smallest, and goes first. */
  #jobs: Job[] = [];
  #heavyMs: number;
  /** When the disk had no room for a job. */
  #fullMs = Number.NEGATIVE_INFINITY;
  #cancel: Cancel = () => {};

  /** Removes the files that a crash has left. */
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

  /** Writes runs, all of them or nothing. After an error it must be halted. */
  commit(runs: readonly Uint8Array[]): void {
    const bytes = bytesOf(runs);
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
      this.#giveUp(this.#jobs);
      if (tableBytes > 0) this.#replace(this.#manifest, finish(this.#drain(this.#manifest)));
      this.#environment.commit(runs);
    }
    this.#plan();
  }

  /** Removes the files of tables that were replaced. `areOpen`: a snapshot may go on reading them. */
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

  /** Nothing more is written. It does not throw. */
  halt(): void {
    this.#cancel();
  }

  /** When the reader has gone. The tables stay as they are. */
  close(): void {
    this.halt();
    this.#giveUp(this.#jobs);
    this.remove([...this.#replaced], true);
  }

  #isCalm(): boolean {
    return this.#clock.now() - this.#heavyMs >= CALM_MS;
  }

  /** Whether the tables take half of what they may. Then they are drained under any load: at the limit, writes would wait for that. */
  #isCrowded(): boolean {
    return !this.#environment.hasRoom(2 * ROOM_PER_BYTE * tableBytesOf(this.#manifest));
  }

  #push(runs: readonly Uint8Array[]): void {
    const { cleared, writes } = sortRuns(runs);
    // They would bring back what is cleared now.
    if (cleared.length > 0) this.#giveUp(this.#jobs);
    else if (!this.#isCalm() && !this.#isCrowded()) this.#giveUp(this.#jobs.filter(({ isDrain }) => isDrain));
    const table = finish(writeTable(this.#folder, this.#nextNumber++, writes));
    const older = this.#manifest.map((entry) => ({ ...entry, cleared: [...entry.cleared, ...cleared] }));
    this.#manifest = table === undefined ? older : [...older, table];
    this.#environment.commitManifest(this.#manifest, cleared);
  }

  /** Begins what is due, and sees to the next step. */
  #plan(): void {
    this.#cancel();
    if (this.#manifest.length === 0) return;
    if (this.#clock.now() - this.#fullMs >= CALM_MS) this.#beginJob();
    this.#cancel = this.#clock.after(this.#jobs.length > 0 ? 0 : CALM_MS / 4, () => {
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
    const freeBytes = freeBytesOf(this.#folder);
    const busy = this.#jobs.at(-1)?.tables.at(-1)?.number;
    const mayDrain = busy === undefined && freeBytes > FREE_PER_DRAINED * tableBytesOf(manifest);
    if (mayDrain && (this.#isCalm() || this.#isCrowded())) {
      this.#jobs.push({ isDrain: true, tables: manifest, steps: this.#drain(manifest) });
      return;
    }
    const first = manifest.findIndex(({ number }) => number === busy) + 1;
    const tables = dueForMerge(manifest, first, freeBytes / FREE_PER_MERGED);
    if (tables.length > 0) this.#jobs.push({ isDrain: false, tables, steps: this.#merge(tables) });
  }

  #step(): void {
    const { tables, steps } = this.#jobs.at(-1)!;
    let step: IteratorResult<void, TableEntry | undefined>;
    try {
      step = steps.next();
    } catch (cause) {
      if (!(diskErrorOf(this.#folder, cause, PART_BYTES) instanceof DiskFullError)) throw cause;
      // Nobody waits for it, and there may be room for transactions still.
      this.#fullMs = this.#clock.now();
      this.#giveUp(this.#jobs);
      return;
    }
    if (step.done !== true) return;
    this.#jobs.pop();
    this.#replace(tables, step.value);
  }

  #giveUp(jobs: readonly Job[]): void {
    this.#jobs = this.#jobs.filter((job) => !jobs.includes(job));
    for (const { steps } of jobs) steps.return(undefined);
  }

  #replace(tables: Manifest, table: TableEntry | undefined): void {
    const first = this.#manifest.findIndex(({ number }) => number === tables[0]!.number);
    this.#manifest = this.#manifest.toSpliced(first, tables.length, ...(table === undefined ? [] : [table]));
    this.#environment.commitManifest(this.#manifest);
    const numbers = tables.map(({ number }) => number);
    for (const number of numbers) this.#replaced.add(number);
    this.#listener.replaced(numbers);
  }

  *#merge(tables: Manifest): Job['steps'] {
    using set = new TableSet(this.#folder, tables);
    const hasOlder = tables[0]!.number !== this.#manifest[0]!.number;
    const writes = set.writes(undefined, (key) => hasOlder || this.#environment.has(key));
    return yield* writeTable(this.#folder, this.#nextNumber++, writes);
  }

  *#drain(tables: Manifest): Job['steps'] {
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
