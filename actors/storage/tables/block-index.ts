import { Span } from '../../encoding/span.ts';

/** A byte range of a table file. The checksum is its CRC-32 plus the table's salt. */
export interface Block {
  readonly position: number;
  readonly bytes: number;
  readonly checksum: number;
}

/*
 * An index has one item per block, in key order:
 *
 *   | position 8 | bytes 4 | checksum 4 | key bytes 2 | the last key in the block ... |
 */
const BYTES = 8;
const CHECKSUM = 12;
const KEY_BYTES = 16;
const HEADER_BYTES = 18;

export function appendIndexItem(index: Span, { position, bytes, checksum }: Block, lastKey: Span): void {
  const { view, end } = index.reserve(HEADER_BYTES + lastKey.length);
  view.setFloat64(end, position, true);
  view.setUint32(end + BYTES, bytes, true);
  view.setUint32(end + CHECKSUM, checksum, true);
  view.setUint16(end + KEY_BYTES, lastKey.length, true);
  index.end = lastKey.copyTo(index, end + HEADER_BYTES);
}

/** Maps keys to the blocks that may contain them. */
export class BlockIndex {
  readonly #key: Span;
  readonly #starts: Uint32Array;

  constructor(items: Uint8Array) {
    this.#key = new Span(items);
    const starts: number[] = [];
    for (let start = 0; start < items.length; start = this.#keyAt(start).end) starts.push(start);
    this.#starts = new Uint32Array(starts);
  }

  get length(): number {
    return this.#starts.length;
  }

  /**
   * Returns the index of the first block whose last key is at least `key`, or {@link length} if there is
   * none.
   */
  indexOf(key: Span): number {
    let low = 0;
    for (let high = this.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (this.#keyAt(this.#starts[middle]!).compare(key) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  at(index: number): Block {
    const { view } = this.#key;
    const start = this.#starts[index]!;
    return {
      position: view.getFloat64(start, true),
      bytes: view.getUint32(start + BYTES, true),
      checksum: view.getUint32(start + CHECKSUM, true),
    };
  }

  #keyAt(start: number): Span {
    const key = this.#key;
    key.start = start + HEADER_BYTES;
    key.end = key.start + key.view.getUint16(start + KEY_BYTES, true);
    return key;
  }
}
