import { compareKeys, keyAfter } from './key-order.ts';

/**
 * Beyond this many ranges, the least recently used one is dropped. That can slow a later scan but does not
 * change its result.
 */
const RANGES_MAX = 256;

interface Range {
  readonly from: string;
  /** The first key after the range. */
  readonly to: string;
  lastUse: number;
}

/**
 * Ranges of keys in which a scan found only deleted records. Later scans jump over them; otherwise a queue that deletes from
 * its head would step over all of its deleted entries each time it reads the next one.
 */
export class EmptyRanges {
  /** Sorted and non-overlapping. */
  readonly #ranges: Range[] = [];
  #uses = 0;

  get size(): number {
    return this.#ranges.length;
  }

  /** Returns the first key after the range that contains `key`; undefined if no range does. */
  endOf(key: string): string | undefined {
    const range = this.#ranges[this.#firstEndingAfter(key)];
    if (range === undefined || compareKeys(range.from, key) > 0) return undefined;
    range.lastUse = ++this.#uses;
    return range.to;
  }

  /** Records that no key in [`from`, `to`) has a value. */
  add(from: string, to: string): void {
    const ranges = this.#ranges;
    const first = this.#firstEndingAfter(from);
    let end = first;
    while (end < ranges.length && compareKeys(ranges[end]!.from, to) < 0) end++;
    const bounds = [from, to, ...(end > first ? [ranges[first]!.from, ranges[end - 1]!.to] : [])];
    bounds.sort(compareKeys);
    this.#replace(first, end - first, [[bounds[0]!, bounds.at(-1)!]]);
  }

  /** Splits the range that contains `key`, which is about to get a value. */
  exclude(key: string): void {
    const index = this.#firstEndingAfter(key);
    const range = this.#ranges[index];
    if (range === undefined || compareKeys(range.from, key) > 0) return;
    this.#replace(index, 1, [
      [range.from, key],
      [keyAfter(key), range.to],
    ]);
  }

  #replace(index: number, count: number, bounds: readonly (readonly [from: string, to: string])[]): void {
    const ranges = this.#ranges;
    const added = bounds.flatMap(([from, to]) => (from === to ? [] : [{ from, to, lastUse: ++this.#uses }]));
    ranges.splice(index, count, ...added);
    if (ranges.length <= RANGES_MAX) return;
    const oldest = ranges.reduce((older, range) => (range.lastUse < older.lastUse ? range : older));
    ranges.splice(ranges.indexOf(oldest), 1);
  }

  #firstEndingAfter(key: string): number {
    let low = 0;
    for (let high = this.#ranges.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (compareKeys(this.#ranges[middle]!.to, key) <= 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
