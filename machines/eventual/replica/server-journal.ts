import type { JournalWrite } from '../../../actors/storage/journal.ts';
import { PRIVATE_STATE } from '../../../actors/support/private-state.ts';
import { partsBySize } from '../../shared/limits.ts';
import { deleteLogRecord, deleteRedoRecord, type Redo, redoRecord, type ServerRecords } from './records.ts';
import type { LoggedRun } from './write-log.ts';

/** Tracks a server's log and redo records from their creation until their changes are in the store. */
export class ServerJournal {
  #redo: Redo[] = [];
  /** Deletions of records of an earlier origin, to be written with the next redo record. */
  #deletions: JournalWrite[] = [];
  /** The number of the last redo record. */
  #lastRedo: number;
  /** The first redo record that is still on disk. */
  #firstRedo: number;
  /** The log records on disk. */
  readonly #log: { readonly first: number; readonly last: number }[] = [];
  #addedBytes = 0;

  /**
   * If `isSameOrigin` is true, the existing records are kept. Otherwise the caller deletes them with
   * {@link replace}.
   */
  constructor({ redo }: ServerRecords, isSameOrigin: boolean) {
    this.#lastRedo = redo.at(-1)?.number ?? 0;
    if (isSameOrigin)
      for (const { parts } of redo) for (const part of parts) this.#addedBytes += bytesOf(part);
    this.#firstRedo = isSameOrigin ? (redo[0]?.number ?? 1) : this.#lastRedo + 1;
  }

  get [PRIVATE_STATE](): unknown {
    return [this.#redo, this.#deletions, this.#log, this.#lastRedo, this.#firstRedo];
  }

  /** Whether there are changes that {@link takeRedo} has not returned yet. */
  get hasRedo(): boolean {
    return this.#redo.length > 0;
  }

  /** The total size of the runs that were ever added, including those found at the start. */
  get addedBytes(): number {
    return this.#addedBytes;
  }

  get lastRedo(): number {
    return this.#lastRedo;
  }

  /** Adds a change that was received from other servers. */
  addRedo(change: Redo): void {
    this.#redo.push(change);
    this.#addedBytes += bytesOf(change);
  }

  /** Registers a log record that is on disk, or will be after the next transaction. */
  noteLog({ first, last, run }: LoggedRun): void {
    this.#addedBytes += run.byteLength;
    this.#log.push({ first, last });
  }

  /** Schedules a record of an earlier origin for deletion together with the next redo record. */
  replace(deletion: JournalWrite): void {
    this.#deletions.push(deletion);
  }

  takeRedo(): JournalWrite[] {
    if (this.#redo.length === 0) return [];
    // The changes of one turn may be too large for a single record.
    const records = partsBySize(this.#redo, bytesOf);
    this.#redo = [];
    return [...records.map(({ items }) => redoRecord(++this.#lastRedo, items)), ...this.#deletions.splice(0)];
  }

  /**
   * Returns deletions for the redo records up to `lastRedo`, and for the log records that end before the
   * counter `firstKept`.
   */
  deleteBefore(lastRedo: number, firstKept: number): JournalWrite[] {
    const writes: JournalWrite[] = [];
    for (; this.#firstRedo <= lastRedo; this.#firstRedo++) writes.push(deleteRedoRecord(this.#firstRedo));
    let deleted = 0;
    for (; deleted < this.#log.length && this.#log[deleted]!.last < firstKept; deleted++) {
      writes.push(deleteLogRecord(this.#log[deleted]!.first));
    }
    this.#log.splice(0, deleted);
    return writes;
  }
}

function bytesOf([kind, run]: Redo): number {
  return kind === 'held' ? 0 : run.byteLength;
}
