import { PRIVATE_STATE } from '../../../actors/support/private-state.ts';
import { isOrigin, type Origin } from './origin.ts';
import type { VectorClock } from './vector-clock.ts';

/**
 * A set of writes as encoded in messages and records: `[origin, from, to, from, to, ...]` for each origin.
 * The ranges are inclusive, ascending and not adjacent.
 */
export type Ranges = readonly (readonly number[])[];

export const NO_RANGES: Ranges = [];

/**
 * A set of writes, stored as ranges of counters for each origin. A server *holds* a write if it has applied
 * that write or one that supersedes it.
 */
export class WriteSet {
  /** The ranges of each origin: `from, to, from, to, ...` */
  readonly #ranges = new Map<Origin, number[]>();

  constructor(ranges: Ranges = NO_RANGES) {
    this.addRanges(ranges);
  }

  get [PRIVATE_STATE](): unknown {
    return this.ranges;
  }

  /** Returns whether the set contains all writes of an origin with counters from `from` to `to`, inclusive. */
  has(origin: Origin, from: number, to = from): boolean {
    const ranges = this.#ranges.get(origin);
    if (ranges === undefined) return false;
    const at = firstReaching(ranges, to);
    return at < ranges.length && ranges[at]! <= from;
  }

  /** Returns the counter up to which the set contains all writes of the origin. */
  upTo(origin: Origin): number {
    const ranges = this.#ranges.get(origin);
    return ranges?.[0] === 1 ? ranges[1]! : 0;
  }

  /** Returns whether the set contains every write that the clock covers. */
  covers(clock: VectorClock): boolean {
    for (let at = 0; at < clock.length; at += 2) {
      if (this.upTo(clock[at]!) < clock[at + 1]!) return false;
    }
    return true;
  }

  /** Returns whether this set is a superset of `other`. */
  includes(other: WriteSet): boolean {
    return this.includesRanges(other.ranges);
  }

  includesRanges(ranges: Ranges): boolean {
    for (const bounds of ranges)
      for (let at = 1; at < bounds.length; at += 2)
        if (!this.has(bounds[0]!, bounds[at]!, bounds[at + 1]!)) return false;
    return true;
  }

  get isEmpty(): boolean {
    return this.#ranges.size === 0;
  }

  /** The number of writes. */
  get size(): number {
    let size = 0;
    for (const ranges of this.#ranges.values()) {
      for (let at = 0; at < ranges.length; at += 2) size += ranges[at + 1]! - ranges[at]! + 1;
    }
    return size;
  }

  /** The greatest clock that the set covers. Writes beyond a gap are omitted. */
  get clock(): VectorClock {
    const clock: number[] = [];
    for (const origin of this.#origins()) {
      const counter = this.upTo(origin);
      if (counter > 0) clock.push(origin, counter);
    }
    return clock;
  }

  /** The set as plain data. Equal sets have equal ranges. */
  get ranges(): Ranges {
    return this.#origins().map((origin) => [origin].concat(this.#ranges.get(origin)!));
  }

  /** Returns the first `count` ranges of each origin. */
  firstRanges(count: number): Ranges {
    return this.#origins().map((origin) => [origin].concat(this.#ranges.get(origin)!.slice(0, 2 * count)));
  }

  /** Adds the writes of an origin with counters from `from` to `to`, inclusive. */
  add(origin: Origin, from: number, to = from): void {
    const ranges = this.#ranges.get(origin);
    if (ranges === undefined) {
      this.#ranges.set(origin, [from, to]);
      return;
    }
    const last = ranges.length - 1;
    if (from > ranges[last]!) {
      if (from === ranges[last]! + 1) ranges[last] = to;
      else ranges.push(from, to);
      return;
    }
    // The ranges from `first` up to, but not including, `next` overlap or touch the new range.
    const first = firstReaching(ranges, from - 1);
    let next = first;
    while (next < ranges.length && ranges[next]! <= to + 1) next += 2;
    if (next > first) {
      // Avoids Math.min and Math.max, for the reason given in vector-clock.ts.
      if (ranges[first]! < from) from = ranges[first]!;
      if (ranges[next - 1]! > to) to = ranges[next - 1]!;
    }
    if (next - first !== 2) ranges.splice(first, next - first, from, to);
    ranges[first] = from;
    ranges[first + 1] = to;
  }

  addRanges(ranges: Ranges): void {
    for (const bounds of ranges)
      for (let at = 1; at < bounds.length; at += 2) this.add(bounds[0]!, bounds[at]!, bounds[at + 1]!);
  }

  /** Adds every write that the clock covers. */
  addClock(clock: VectorClock): void {
    for (let at = 0; at < clock.length; at += 2) this.add(clock[at]!, 1, clock[at + 1]!);
  }

  /**
   * Fills the first gaps of each origin, until the origin has at most `rangesMax` ranges. Skips the gaps that `available`
   * does not contain.
   */
  fillGaps(rangesMax: number, available: WriteSet): void {
    for (const [origin, ranges] of this.#ranges) {
      let excess = ranges.length / 2 - rangesMax;
      if (excess <= 0) continue;
      const filled = ranges.slice(0, 2);
      for (let at = 2; at < ranges.length; at += 2) {
        if (excess > 0 && available.has(origin, ranges[at - 1]! + 1, ranges[at]! - 1)) {
          filled[filled.length - 1] = ranges[at + 1]!;
          excess -= 1;
        } else {
          filled.push(ranges[at]!, ranges[at + 1]!);
        }
      }
      this.#ranges.set(origin, filled);
    }
  }

  addAll(other: WriteSet): void {
    this.addRanges(other.ranges);
  }

  /** Returns the writes of this set that are not in `other`. */
  minus(other: WriteSet): WriteSet {
    const rest = new WriteSet();
    for (const [origin, ranges] of this.#ranges) {
      const theirs = other.#ranges.get(origin) ?? [];
      for (let at = 0; at < ranges.length; at += 2) {
        let from = ranges[at]!;
        const to = ranges[at + 1]!;
        for (let their = firstReaching(theirs, from); their < theirs.length && from <= to; their += 2) {
          if (theirs[their]! > to) break;
          if (theirs[their]! > from) rest.add(origin, from, theirs[their]! - 1);
          from = theirs[their + 1]! + 1;
        }
        if (from <= to) rest.add(origin, from, to);
      }
    }
    return rest;
  }

  /** Returns the intersection with `other`. */
  meet(other: WriteSet): WriteSet {
    return this.minus(this.minus(other));
  }

  #origins(): Origin[] {
    return [...this.#ranges.keys()].sort((a, b) => a - b);
  }
}

/** Returns the index of the first range that ends at or after `counter`, or the length of the array if there is none. */
function firstReaching(ranges: readonly number[], counter: number): number {
  let low = 0;
  let high = ranges.length >>> 1;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (ranges[2 * middle + 1]! < counter) low = middle + 1;
    else high = middle;
  }
  return 2 * low;
}

/** Validates ranges in a message or a record. */
export function isRanges(value: unknown): value is Ranges {
  return (
    Array.isArray(value) && value.every(isRangesOfOrigin) && isAscending(value.map(([origin]) => origin!))
  );
}

function isRangesOfOrigin(value: unknown): value is number[] {
  if (!Array.isArray(value) || value.length < 3 || value.length % 2 === 0) return false;
  const numbers = value as readonly unknown[];
  if (!isOrigin(numbers[0])) return false;
  let least = 1;
  for (let at = 1; at < numbers.length; at++) {
    const bound = numbers[at];
    if (!Number.isSafeInteger(bound) || (bound as number) < least) return false;
    // `to` is at least `from`, and there is a gap before the next range.
    least = at % 2 === 1 ? (bound as number) : (bound as number) + 2;
  }
  return true;
}

function isAscending(origins: readonly number[]): boolean {
  return origins.every((origin, index) => index === 0 || origin > origins[index - 1]!);
}

const PRIME = 0x01000193;
const OFFSET = 0x811c9dc5;

/** Returns a digest of a set of writes. It combines two 32-bit FNV-1a hashes. */
export function digestOf(ranges: Ranges): number {
  let high = OFFSET;
  let low = ~OFFSET;
  for (const bounds of ranges) {
    for (const bound of bounds) {
      high = Math.imul(high ^ bound, PRIME);
      high = Math.imul(high ^ Math.floor(bound / 2 ** 32), PRIME);
      low = Math.imul((low ^ bound) + 1, PRIME);
    }
    high = Math.imul(high ^ 0x100, PRIME);
    low = Math.imul(low ^ 0x200, PRIME);
  }
  return ((high >>> 0) % 2 ** 20) * 2 ** 32 + (low >>> 0);
}
