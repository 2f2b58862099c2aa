import { uniform } from '../workload.ts';

/**
 * Lends key indexes in scattered order, so that no two operations in flight use the same key. It also counts the writes to each
 * key, from which an operation derives the key's current value.
 */
export class KeyPool {
  /** A ring of the free indexes. */
  readonly #free: Uint32Array;
  readonly #writes: Uint32Array;
  #borrowed = 0;
  #returned = 0;

  constructor(count: number) {
    const choice = uniform(count);
    this.#free = new Uint32Array(count).map((_, position) => choice(position));
    this.#writes = new Uint32Array(count);
  }

  /** Returns the index that has been free for the longest time. */
  borrow(): number {
    const { length } = this.#free;
    if (this.#borrowed - this.#returned === length) throw new RangeError(`all ${length} keys are in use`);
    return this.#free[this.#borrowed++ % length]!;
  }

  /** Returns the number of the key's current value. It starts at the index, as in a store that was just filled. */
  valueNumberOf(index: number): number {
    return index + this.#writes[index]!;
  }

  /** Frees an index after its key has received its next value. */
  returnWritten(index: number): void {
    this.#writes[index]! += 1;
    this.#free[this.#returned++ % this.#free.length] = index;
  }
}
