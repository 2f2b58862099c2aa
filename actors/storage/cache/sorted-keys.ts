import { readKeyText } from '../../encoding/key-bytes.ts';
import { Span } from '../../encoding/span.ts';

/** A write splits a block that grows beyond this, which limits the work that writes leave to a scan. */
export const BLOCK_KEYS_MAX = 16_384;
/** A scan splits a block until it has at most this many keys, and then sorts it. */
const SORTED_KEYS_MAX = 128;
/** A block is split at the median of this many keys. */
const SAMPLES = 15;
/** Multiples of this fraction spread evenly, and follow no period that the order of the writes may have. */
const GOLDEN_RATIO = (Math.sqrt(5) - 1) / 2;
const LENGTH_BYTES = 2;

/** The keys of one range. Each key is given as its offset in the buffer of the set. */
interface Block {
  readonly keys: number[];
  /** The first key of the next block; undefined for the last block. */
  readonly end: number | undefined;
  /** The number of leading keys that are in order. */
  sorted: number;
}

/**
 * An insert-only set of keys that is read in order. Keys are bytes as encoded by `writeKeyText`, and are
 * copied into one buffer.
 *
 * Every write of a new key inserts into the set, and most sets are never read. An insertion therefore
 * allocates no object, and only appends the key to the block of its range. A scan sorts the blocks that it
 * reaches, as in an incremental quicksort.
 */
export class SortedKeys {
  /** Length-prefixed keys in insertion order. */
  readonly #bytes = new Span();
  /** Ordered by range. */
  readonly #blocks: Block[] = [{ keys: [], end: undefined, sorted: 0 }];
  readonly #key = new Span();

  /** Adds a key that is not in the set yet. */
  add(key: Span): void {
    const number = this.#blockOf(key);
    const { view, end: position } = this.#bytes.reserve(LENGTH_BYTES + key.length);
    view.setUint16(position, key.length, true);
    this.#bytes.end = key.copyTo(this.#bytes, position + LENGTH_BYTES);
    if (this.#blocks[number]!.keys.push(position) > BLOCK_KEYS_MAX) this.#split(number);
  }

  /** Yields the keys from `start` on, as strings. The iterator is invalid after the next {@link add}. */
  *from(start: Span): IterableIterator<string> {
    // Each block is found by its first key, because another scan may split blocks between two steps.
    for (let first = start; ;) {
      const { keys, end } = this.#sortedBlockOf(first);
      for (let index = this.#firstAtOrAfter(keys, keys.length, first); index < keys.length; index++)
        yield readKeyText(this.#keyAt(keys[index]!));
      if (end === undefined) return;
      first = this.#keyAt(end, new Span());
    }
  }

  /** Returns the index of the block whose range contains `key`. */
  #blockOf(key: Span): number {
    let low = 0;
    for (let high = this.#blocks.length - 1; low < high;) {
      const middle = (low + high) >>> 1;
      if (this.#keyAt(this.#blocks[middle]!.end!).compare(key) <= 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #sortedBlockOf(key: Span): Block {
    let number = this.#blockOf(key);
    for (; this.#blocks[number]!.keys.length > SORTED_KEYS_MAX; number = this.#blockOf(key))
      this.#split(number);
    const block = this.#blocks[number]!;
    this.#sort(block.keys, block.sorted);
    block.sorted = block.keys.length;
    return block;
  }

  #split(number: number): void {
    const { keys, end } = this.#blocks[number]!;
    const samples = Array.from(
      { length: SAMPLES },
      (_, sample) => keys[Math.floor(((sample * GOLDEN_RATIO) % 1) * keys.length)]!,
    );
    this.#sort(samples, 0);
    const median = samples[SAMPLES >>> 1]!;
    const pivot = this.#keyAt(median, new Span());
    const lower: Block = { keys: [], end: median, sorted: 0 };
    const upper: Block = { keys: [], end, sorted: 0 };
    for (const key of keys) (this.#keyAt(key).compare(pivot) < 0 ? lower : upper).keys.push(key);
    this.#blocks.splice(number, 1, lower, upper);
  }

  /** Sorts by binary insertion. The first `sorted` keys are already in order. */
  #sort(keys: number[], sorted: number): void {
    const span = new Span();
    for (let next = sorted; next < keys.length; next++) {
      const key = keys[next]!;
      const index = this.#firstAtOrAfter(keys, next, this.#keyAt(key, span));
      // A loop, because `splice` allocates an array for its result.
      for (let moved = next; moved > index; moved--) keys[moved] = keys[moved - 1]!;
      keys[index] = key;
    }
  }

  /** Searches the first `count` keys, which must be in order. */
  #firstAtOrAfter(keys: readonly number[], count: number, key: Span): number {
    let low = 0;
    for (let high = count; low < high;) {
      const middle = (low + high) >>> 1;
      if (this.#keyAt(keys[middle]!).compare(key) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #keyAt(position: number, span = this.#key): Span {
    const start = position + LENGTH_BYTES;
    return span.pointAt(this.#bytes, start, start + this.#bytes.view.getUint16(position, true));
  }
}
