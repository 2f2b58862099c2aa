import { WriteCursor } from '../../packed-writes.ts';
import type { Span } from '../../span.ts';

/** So few writes stay in their order. */
const UNSORTED_MAX = 12;
/** A number that is sorted has four bytes of a key, and below them a place: 53 bits together. */
const PLACES = 2 ** 21;
const DIGIT_BYTES = 4;

/**
 * Where the writes of a run begin, in an order with the same effect, and nearly that of their keys: LMDB is several times as
 * fast when one write finds the pages of the last one in the processor's cache.
 */
export function writeOrderOf(run: Uint8Array): Uint32Array {
  const write = new WriteCursor(run);
  const found: number[] = [];
  let hasClear = false;
  for (let start = 0; start < run.length; start = write.record.end) {
    found.push(start);
    if (write.moveTo(start).operation === 'clear') hasClear = true;
  }
  const starts = new Uint32Array(found);
  if (hasClear || starts.length <= UNSORTED_MAX) return starts;
  const other = new WriteCursor(run);
  for (let from = 0; from < starts.length; from += PLACES)
    sort(starts.subarray(from, from + PLACES), 0, write, other);
  return starts;
}

/** A stable radix sort, from the first digit on, of writes whose keys are the same before `depth`. */
function sort(starts: Uint32Array, depth: number, write: WriteCursor, other: WriteCursor): void {
  const { key: first } = other.moveTo(starts[0]!);
  let common = Math.max(depth, first.length);
  let longest = 0;
  for (let place = 0; place < starts.length; place++) {
    const { key } = write.moveTo(starts[place]!);
    longest = Math.max(longest, key.length);
    common = sameUpTo(first, key, depth, common);
  }
  if (common >= longest) return;
  const ranks = new Float64Array(starts.length);
  for (let place = 0; place < starts.length; place++)
    ranks[place] = digitOf(write.moveTo(starts[place]!).key, common) * PLACES + place;
  ranks.sort();
  const unsorted = starts.slice();
  for (let from = 0, to = 0; from < starts.length; from = to) {
    const least = Math.floor(ranks[from]! / PLACES) * PLACES;
    for (; to < starts.length && ranks[to]! < least + PLACES; to++)
      starts[to] = unsorted[ranks[to]! - least]!;
    if (to - from > UNSORTED_MAX) sort(starts.subarray(from, to), common + DIGIT_BYTES, write, other);
  }
}

/** The first place from `from` on at which two keys of one buffer differ, or `to`. */
function sameUpTo({ view, start }: Span, key: Span, from: number, to: number): number {
  const end = Math.min(to, key.length);
  let place = from;
  while (place + 4 <= end && view.getInt32(start + place, true) === view.getInt32(key.start + place, true))
    place += 4;
  while (place < end && view.getUint8(start + place) === view.getUint8(key.start + place)) place++;
  return place;
}

/** Zeros follow the end of a key. */
function digitOf({ view, start, end }: Span, depth: number): number {
  let digit = 0;
  for (let position = start + depth; position < start + depth + DIGIT_BYTES; position++)
    digit = (digit << 8) | (position < end ? view.getUint8(position) : 0);
  return digit >>> 0;
}
