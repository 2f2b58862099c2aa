import type { Span } from '../../../actors/encoding/span.ts';

/** One key, or all keys that start with it. */
export interface KeyRange {
  readonly key: string;
  readonly isPrefix: boolean;
}

/** Continues a hash for a whole key, so that it differs from the hash of the equal prefix. */
const END_OF_KEY = 0x10000;

/**
 * Finds the items whose ranges contain a key. It hashes the key once, and looks up the hash at each length that some prefix
 * has, so the time does not grow with the number of items.
 */
export class RangeIndex<Item extends KeyRange> {
  readonly #byHash = new Map<number, Set<Item>>();
  /** The number of prefixes of each length. */
  readonly #prefixCounts: number[] = [];

  get isEmpty(): boolean {
    return this.#byHash.size === 0;
  }

  add(item: Item): void {
    this.#byHash.getOrInsertComputed(hashOf(item), () => new Set()).add(item);
    if (!item.isPrefix) return;
    const counts = this.#prefixCounts;
    while (counts.length <= item.key.length) counts.push(0);
    counts[item.key.length]! += 1;
  }

  delete(item: Item): void {
    const hash = hashOf(item);
    const items = this.#byHash.get(hash);
    if (!items?.delete(item)) return;
    if (items.size === 0) this.#byHash.delete(hash);
    if (item.isPrefix) this.#prefixCounts[item.key.length]! -= 1;
  }

  matching(key: string): Item[] {
    const found: Item[] = [];
    let hash = 0;
    for (let length = 0; length <= key.length; length++) {
      if (length > 0) hash = extend(hash, key.charCodeAt(length - 1));
      if (!this.#hasPrefixOf(length)) continue;
      for (const item of this.#byHash.get(hash) ?? NONE)
        if (item.isPrefix && item.key.length === length && key.startsWith(item.key)) found.push(item);
    }
    for (const item of this.#byHash.get(extend(hash, END_OF_KEY)) ?? NONE)
      if (!item.isPrefix && item.key === key) found.push(item);
    return found;
  }

  /** Returns false only if {@link matching} would find no item for this ASCII key. */
  mayMatch({ bytes, start, end }: Span): boolean {
    let hash = 0;
    for (let index = start; index <= end; index++) {
      if (index > start) hash = extend(hash, bytes[index - 1]!);
      if (this.#hasPrefixOf(index - start) && this.#byHash.has(hash)) return true;
    }
    return this.#byHash.has(extend(hash, END_OF_KEY));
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
