import { ARRAY_16 } from '../codec/message-pack.ts';
import { FORMAT_BYTE } from '../codec/tags.ts';
import { PREFIX_BYTES, type TokenSink, TokenWriter } from '../codec/token-writer.ts';
import { commonRuns } from './common-runs.ts';
import { join, PATCHED_BYTES_MIN, type Part, packPatch } from './patch.ts';
import { type Item, writeItem } from './shadow.ts';
import { ShapeTable } from './shape-table.ts';
import { SHAPES, TokenRecorder } from './token-recorder.ts';

/** Lengths of common runs. Long runs align lists of similar elements, and short ones find the items between edits. */
const ITEM_RUNS = [256, 32, 4];
/** The shortest run of bytes must pay for its range, and for the header of the binary that it splits. */
const BYTE_RUNS = [256, 24];
/** The size of a range in a patch. A shorter one is not worth copying. */
const RANGE_BYTES = 10;
/** In fewer changed bytes, a search could not save enough to be worth encoding the previous items again. */
const SEARCHED_BYTES_MIN = 128;
/** A larger patch saves little, because the shard soon replaces such patches with a whole snapshot. */
const CHANGED_SHARE_MAX = 0.5;

/** A packed snapshot, as the items that its bytes encode. */
interface Encoding {
  readonly items: readonly Item[];
  /** The number of bytes and of tokens that precede each item, and then their totals. */
  readonly offsets: Uint32Array;
  readonly counts: Uint32Array;
  /** Set for the snapshot that the actor was loaded from, whose items are unknown. */
  readonly bytes?: Uint8Array;
}

/**
 * Packs the successive snapshots of a large actor, each as a patch for the previous one.
 *
 * It keeps the items of the previous snapshot, whose strings are shared with the machine. It encodes only the items that
 * differ, and compares their bytes with those that they replace. Every snapshot is walked completely, because an action
 * may have changed any object in place. Only the properties of small frozen objects are not read again.
 */
export class PatchWriter {
  /** The size of the last snapshot. */
  size = 0;
  readonly #recorder: TokenRecorder;
  #previous: Encoding;

  /** @param loaded The snapshot that the actor was loaded from, packed and unpacked. */
  constructor(loaded?: { readonly bytes: Uint8Array; readonly value: object }) {
    const { bytes = new Uint8Array(0), value = {} } = loaded ?? {};
    this.#recorder = new TokenRecorder(new ShapeTable(Reflect.get(value, SHAPES)));
    this.#previous = { items: [], offsets: Uint32Array.of(bytes.length), counts: Uint32Array.of(0), bytes };
  }

  /**
   * Returns a patch, or the whole snapshot if most of it has changed. Do not use the writer again if this throws.
   * @param walk Adds the tokens of the snapshot.
   */
  write(walk: (sink: TokenSink) => void): Uint8Array<ArrayBuffer> {
    const previous = this.#previous;
    walk(this.#recorder);
    const items = this.#recorder.finish();
    const offsets = new Uint32Array(items.length + 1).fill(PREFIX_BYTES, 0, 1);
    const next: Encoding = { items, offsets, counts: new Uint32Array(offsets.length) };
    const parts = changesBetween(previous, next);
    this.#previous = next;
    this.size = offsets.at(-1)!;
    const header = Uint8Array.of(FORMAT_BYTE, ARRAY_16 + 1, 0, 0, 0, 0);
    new DataView(header.buffer).setUint32(2, next.counts.at(-1)!);
    const changed = parts.reduce(
      (sum, { bytes, start, end }) => sum + (bytes ? end - start : RANGE_BYTES),
      0,
    );
    if (this.size >= PATCHED_BYTES_MIN && changed < CHANGED_SHARE_MAX * this.size)
      return packPatch(previous.offsets.at(-1)!, [wholeOf(header), ...parts]);
    // The first snapshot copies no range, and need not be encoded twice.
    const isComplete = parts.every(({ bytes }) => bytes !== undefined);
    return join(undefined, [
      wholeOf(header),
      ...(isComplete ? parts : [wholeOf(encode(next, 0, items.length))]),
    ]);
  }
}

/** Returns the parts of a snapshot that follow its header, and fills in its offsets and counts. */
function changesBetween(previous: Encoding, next: Encoding): Part[] {
  const { offsets, counts } = previous;
  const parts: Part[] = [];
  let from = 0;
  let to = 0;
  const replaceUpTo = (fromEnd: number, toEnd: number): void => {
    const bytes = encode(next, to, toEnd);
    const start = previous.bytes === undefined ? offsets[from]! : 0;
    let done = 0;
    if (Math.min(bytes.length, offsets[fromEnd]! - start) >= SEARCHED_BYTES_MIN)
      for (const run of commonRuns(previous.bytes ?? encode(previous, from, fromEnd), bytes, BYTE_RUNS)) {
        if (run.length < RANGE_BYTES) continue;
        addPart(parts, { bytes, start: done, end: run.to });
        addPart(parts, { bytes: undefined, start: start + run.from, end: start + run.from + run.length });
        done = run.to + run.length;
      }
    addPart(parts, { bytes, start: done, end: bytes.length });
  };
  for (const run of commonRuns(previous.items, next.items, ITEM_RUNS)) {
    const start = offsets[run.from]!;
    const end = offsets[run.from + run.length]!;
    if (end - start < RANGE_BYTES) continue;
    if (run.to > to) replaceUpTo(run.from, run.to);
    addPart(parts, { bytes: undefined, start, end });
    copyShifted(offsets, run.from, next.offsets, run.to, run.length);
    copyShifted(counts, run.from, next.counts, run.to, run.length);
    from = run.from + run.length;
    to = run.to + run.length;
  }
  if (to < next.items.length) replaceUpTo(previous.items.length, next.items.length);
  return parts;
}

/** Encodes some items, and notes the offsets and the counts that follow those at `start`. */
function encode({ items, offsets, counts }: Encoding, start: number, end: number): Uint8Array {
  const writer = new TokenWriter();
  for (let index = start; index < end; index++) {
    counts[index + 1] = counts[index]! + writeItem(writer, items[index]);
    offsets[index + 1] = offsets[start]! + writer.size;
  }
  return writer.finishPart();
}

/** Continues the running total at `to` with the `length` increments that follow `from`. */
function copyShifted(
  source: Uint32Array,
  from: number,
  target: Uint32Array,
  to: number,
  length: number,
): void {
  const shift = target[to]! - source[from]!;
  for (let count = 1; count <= length; count++) target[to + count] = source[from + count]! + shift;
}

function addPart(parts: Part[], part: Part): void {
  const last = parts.at(-1);
  if (last !== undefined && last.bytes === part.bytes && last.end === part.start)
    parts[parts.length - 1] = { ...part, start: last.start };
  else if (part.end > part.start) parts.push(part);
}

function wholeOf(bytes: Uint8Array): Part {
  return { bytes, start: 0, end: bytes.length };
}
