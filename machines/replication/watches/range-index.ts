import type { Span } from '../../../actors/encoding/span.ts';

/** One key, or all keys that start with it. */
export interface KeyRange {
  readonly key: string;
  readonly isPrefix: boolean;
}

/** Continues a hash for a whole key, so that it differs from the hash of the equal prefix. */
const END_OF_KEY = 0x10000;
/** The filter has 2^18 bits, which fit in the processor's first cache. */
const FILTER_WORDS = 8192;

/**
 * Finds the items whose ranges contain a key. It hashes the key once, and looks up the hash at each length that some prefix
 * has, so the time does not grow with the number of items.
 */
export class RangeIndex<Item extends KeyRange> {
  readonly #byHash = new Map<number, Set<Item>>();
  /** The number of prefixes of each length. */
  readonly #prefixCounts: number[] = [];
  /** Has a bit for each hash, and for some deleted ones. A lookup in a large map would double the cost of a write. */
  #filter = new Int32Array();
  #deletedHashes = 0;

  get isEmpty(): boolean {
    return this.#byHash.size === 0;
  }

  add(item: Item): void {
    const hash = hashOf(item);
    this.#byHash.getOrInsertComputed(hash, () => new Set()).add(item);
    if (this.#filter.length === 0 || this.#deletedHashes > this.#byHash.size + FILTER_WORDS / 8)
      this.#rebuildFilter();
    else this.#mark(hash);
    if (!item.isPrefix) return;
    const counts = this.#prefixCounts;
    while (counts.length <= item.key.length) counts.push(0);
    counts[item.key.length]! += 1;
  }

  delete(item: Item): void {
    const hash = hashOf(item);
    const items = this.#byHash.get(hash);
    if (!items?.delete(item)) return;
    if (items.size === 0 && this.#byHash.delete(hash)) this.#deletedHashes += 1;
    if (item.isPrefix) this.#prefixCounts[item.key.length]! -= 1;
  }

  matching(key: string): Item[] {
    const found: Item[] = [];
    let hash = 0;
    for (let length = 0; length <= key.length; length++) {
      if (length > 0) hash = extend(hash, key.charCodeAt(length - 1));
      if (!this.#hasPrefixOf(length)) continue;
      for (const item of this.#itemsWith(hash) ?? NONE)
        if (item.isPrefix && item.key.length === length && key.startsWith(item.key)) found.push(item);
    }
    for (const item of this.#itemsWith(extend(hash, END_OF_KEY)) ?? NONE)
      if (!item.isPrefix && item.key === key) found.push(item);
    return found;
  }

  /** Returns false only if {@link matching} would find no item for this ASCII key. */
  mayMatch({ bytes, start, end }: Span): boolean {
    const counts = this.#prefixCounts;
    let hash = 0;
    for (let length = 0; ; length++) {
      if (length < counts.length && counts[length] !== 0 && this.#itemsWith(hash) !== undefined) return true;
      if (start + length === end) return this.#itemsWith(extend(hash, END_OF_KEY)) !== undefined;
      hash = extend(hash, bytes[start + length]!);
    }
  }

  #itemsWith(hash: number): Set<Item> | undefined {
    return (this.#filter[wordOf(hash)]! & bitOf(hash)) === 0 ? undefined : this.#byHash.get(hash);
  }

  #mark(hash: number): void {
    this.#filter[wordOf(hash)]! |= bitOf(hash);
  }

  #rebuildFilter(): void {
    this.#filter = new Int32Array(FILTER_WORDS);
    this.#deletedHashes = 0;
    for (const hash of this.#byHash.keys()) this.#mark(hash);
  }

  #hasPrefixOf(length: number): boolean {
    return length < this.#prefixCounts.length && this.#prefixCounts[length]! > 0;
  }
}

const NONE: readonly never[] = [];

function hashOf({ key, isPrefix }: KeyRange): number {
  let hash = 0;
  for (let index = 0; index < key.length; index++) hash = extend(hash, key.charCodeAt(index));
  return isPrefix ? hash : extend(hash, END_OF_KEY);
}

/** A step of FNV-1a, cut to 30 bits, which V8 stores without an allocation. */
function extend(hash: number, unit: number): number {
  return Math.imul(hash ^ (unit + 1), 0x01000193) & 0x3fffffff;
}

function wordOf(hash: number): number {
  return (hash >>> 5) % FILTER_WORDS;
}

function bitOf(hash: number): number {
  return 1 << (hash & 31);
}
