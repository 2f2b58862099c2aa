import { boundsBelow, encodeKey } from '../../../../../actors/encoding/key-bytes.ts';
import type { JournalKey, JournalRequest } from '../../../../../actors/storage/journal.ts';
import { SortedRecord, SortedRecords } from '../../../../../actors/storage/sorted-records.ts';
import type { KeyRange, LoadedRecord } from '../database.ts';

/** Appended to an encoded key, this gives the next possible key. */
const NEXT = '\x00';

type Bounds = Pick<KeyRange, 'start' | 'end'>;

function boundsOf(prefix: JournalKey, from: JournalKey | undefined): Bounds {
  const { start, end } = boundsBelow(prefix, from);
  return { start: start.toString('latin1'), end: end.toString('latin1') };
}

/** Converts requests to ranges, without repetitions. */
export function rangesOf(requests: readonly JournalRequest[]): KeyRange[] {
  const ranges = new Map<string, KeyRange>();
  for (const request of requests) {
    if ('key' in request) {
      const start = encodeKey(request.key);
      ranges.set(start, { start, end: start + NEXT, countMax: 1 });
      continue;
    }
    const bounds = boundsOf(request.prefix, request.from);
    const name = bounds.end + bounds.start;
    ranges.set(name, { ...bounds, countMax: Math.max(request.countMax, ranges.get(name)?.countMax ?? 0) });
  }
  return [...ranges.values()];
}

/** The records of one load, kept current by the commits that follow it. */
export class RecordCache {
  /** The size of all values that were loaded or written, including those that have since been replaced. */
  bytes = 0;
  readonly #records = new SortedRecords();
  /** The keys that were requested by themselves, and the present parts of the other ranges. */
  readonly #keys = new Set<string>();
  readonly #intervals: Bounds[] = [];

  constructor(ranges: readonly KeyRange[] = [], loaded: readonly (readonly LoadedRecord[])[] = []) {
    for (const [index, { start, end, countMax }] of ranges.entries()) {
      const records = loaded[index]!;
      if (end === start + NEXT) this.#keys.add(start);
      else
        this.#intervals.push({
          start,
          end: records.length < countMax ? end : records.at(-1)!.key + NEXT,
        });
      for (const { key, value } of records) this.#set(key, value);
    }
  }

  has(key: JournalKey): boolean {
    return this.#covers(encodeKey(key));
  }

  get(key: JournalKey): Uint8Array | undefined {
    const encoded = encodeKey(key);
    if (!this.#covers(encoded)) throw new Error(`the record ${JSON.stringify(key)} was read but not loaded`);
    return this.#records.get(encoded);
  }

  countPresent(prefix: JournalKey, from: JournalKey | undefined): number {
    const { start, end } = boundsOf(prefix, from);
    const presentEnd = this.#presentEnd(start);
    if (presentEnd >= end) return Number.POSITIVE_INFINITY;
    let count = 0;
    for (const { encoded } of this.#records.from(start)) {
      if (encoded >= presentEnd) break;
      count += 1;
    }
    return count;
  }

  *range(prefix: JournalKey, from?: JournalKey): IterableIterator<readonly [JournalKey, Uint8Array]> {
    const { start, end } = boundsOf(prefix, from);
    const presentEnd = this.#presentEnd(start);
    for (const record of this.#records.from(start)) {
      if (record.encoded >= end || record.encoded >= presentEnd) break;
      yield [record.key, record.value];
    }
    if (presentEnd < end)
      throw new Error(`the range ${JSON.stringify(from ?? prefix)} was read but not loaded`);
  }

  apply(records: ReadonlyMap<string, Uint8Array | undefined>): void {
    if (this.#keys.size + this.#intervals.length === 0) return;
    for (const [key, value] of records) if (this.#covers(key)) this.#set(key, value);
  }

  #set(key: string, value: Uint8Array | undefined): void {
    this.bytes += key.length + (value?.byteLength ?? 0);
    if (value === undefined) this.#records.delete(key);
    else this.#records.put(new SortedRecord(key, value));
  }

  #covers(key: string): boolean {
    return this.#keys.has(key) || this.#presentEnd(key) > key;
  }

  /** Returns the key up to which all records from `key` on are present. */
  #presentEnd(key: string): string {
    let last = key;
    for (const { start, end } of this.#intervals) if (start <= key && end > last) last = end;
    return last;
  }
}
