import type { HistoryRecord } from './messages.ts';
import { Situation } from './situation.ts';

/** The maximum number of records to keep. Beyond this, the oldest tenth is compacted into the summary. */
const RECORDS_MAX = 100_000;

/**
 * The records of a session, numbered from 0. When the history grows too long, its oldest records are replaced
 * by a summary that produces the same system state.
 */
export class History {
  /** The number of calls of {@link cut} so far. */
  cuts = 0;
  readonly #recordsMax: number;
  /** The state of the system before the first retained record. */
  #situation = new Situation();
  #first = 0;
  #records: HistoryRecord[] = [];
  #marks: number[] = [];
  readonly #listeners = new Set<() => void>();

  constructor(recordsMax = RECORDS_MAX) {
    this.#recordsMax = recordsMax;
  }

  /** The number of the next record. */
  get end(): number {
    return this.#first + this.#records.length;
  }

  /** The number of the first retained record. */
  get first(): number {
    return this.#first;
  }

  /** Appends a record. {@link markOf} later returns `mark` for it. */
  add(record: HistoryRecord, mark = 0): void {
    this.#records.push(record);
    this.#marks.push(mark);
    if (this.#records.length > this.#recordsMax) {
      const compacted = this.#records.splice(0, Math.ceil(this.#recordsMax / 10));
      this.#marks.splice(0, compacted.length);
      this.#first += compacted.length;
      for (const old of compacted) this.#situation.take(old);
    }
    this.#notify();
  }

  /** Returns the mark of a record, or undefined if the record is not retained. */
  markOf(number: number): number | undefined {
    return this.#marks[number - this.#first];
  }

  /** Returns up to `count` records, starting at record `number`. */
  from(number: number, count: number): readonly HistoryRecord[] {
    const index = number - this.#first;
    return this.#records.slice(index, index + count);
  }

  /** Records that reproduce the state before the first retained record. */
  get summary(): readonly HistoryRecord[] {
    return this.#first === 0 ? [] : this.#situation.toRecords(this.#records[0]?.atMs ?? 0);
  }

  /** Discards record `end` and all later records. */
  cut(end: number): void {
    const length = Math.max(0, end - this.#first);
    this.#records.length = length;
    this.#marks.length = length;
    this.cuts += 1;
    this.#notify();
  }

  /** Discards all records and the summary. Numbering continues. */
  clear(): void {
    this.#first = this.end;
    this.#records = [];
    this.#marks = [];
    this.#situation = new Situation();
    this.#notify();
  }

  /** Calls the listener after each change. Returns a function that removes the listener. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  #notify(): void {
    for (const listener of this.#listeners) listener();
  }
}
