/** A FIFO queue. It avoids `Array.prototype.shift`, which takes linear time on long arrays. */
export class Queue<Item> implements Iterable<Item> {
  #items: (Item | undefined)[] = [];
  #head = 0;

  get length(): number {
    return this.#items.length - this.#head;
  }

  at(index: number): Item | undefined {
    return this.#items[this.#head + index];
  }

  /** Replaces the item at an existing index. */
  set(index: number, item: Item): void {
    this.#items[this.#head + index] = item;
  }

  push(item: Item): void {
    this.#items.push(item);
  }

  shift(): Item | undefined {
    if (this.length === 0) return undefined;
    const item = this.#items[this.#head];
    this.#items[this.#head++] = undefined;
    if (this.#head * 2 >= this.#items.length) {
      this.#items = this.#items.slice(this.#head);
      this.#head = 0;
    }
    return item;
  }

  /** Returns the items from index `start` up to, but not including, `end`. */
  slice(start: number, end = this.length): Item[] {
    return this.#items.slice(this.#head + start, this.#head + end) as Item[];
  }

  /** Removes all items and returns them. */
  takeAll(): Item[] {
    const items = this.slice(0);
    this.#items = [];
    this.#head = 0;
    return items;
  }

  [Symbol.iterator](): Iterator<Item> {
    return this.slice(0).values();
  }
}
