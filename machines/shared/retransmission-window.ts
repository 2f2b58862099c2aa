const CAPACITY_MIN = 64;

/**
 * A sender's unacknowledged items, with sequence numbers from 1. Items may be acknowledged in any order. The
 * owner decides when to send them.
 *
 * The items are kept in a ring buffer. An array that grows and shrinks would leave old backing stores behind,
 * and those promoted to the old generation would retain their items until the next major collection.
 */
export class RetransmissionWindow<Item extends object> {
  /** The owner's send cursor. It falls behind {@link first} if acknowledgements arrive after a rewind. */
  nextToSend = 1;
  /** The capacity is a power of two. */
  #ring: (Item | undefined)[] = new Array(CAPACITY_MIN).fill(undefined);
  #first = 1;
  #next = 1;
  #lastGap = 0;

  /** The lowest unacknowledged number, or {@link next} if the window is empty. */
  get first(): number {
    return this.#first;
  }

  /** The number that the next item gets. */
  get next(): number {
    return this.#next;
  }

  /** The width of the window, including items that were acknowledged out of order. */
  get size(): number {
    return this.#next - this.#first;
  }

  /** Returns the item with this number, or undefined if it is unknown or acknowledged. */
  at(number: number): Item | undefined {
    return number >= this.#first && number < this.#next ? this.#ring[this.#indexOf(number)] : undefined;
  }

  push(item: Item): void {
    if (this.size === this.#ring.length) this.#grow();
    this.#ring[this.#indexOf(this.#next++)] = item;
  }

  /** Removes and returns an item, and slides the window. Ignores a duplicate or unknown number. */
  acknowledge(number: number): Item | undefined {
    const item = this.at(number);
    if (item !== undefined) this.#ring[this.#indexOf(number)] = undefined;
    while (this.size > 0 && this.at(this.#first) === undefined) this.#first += 1;
    return item;
  }

  /** Tests the unacknowledged items in order. Unlike an iterator, this allocates nothing per item. */
  some(predicate: (item: Item) => boolean): boolean {
    for (let number = this.#first; number < this.#next; number++) {
      const item = this.at(number);
      if (item !== undefined && predicate(item)) return true;
    }
    return false;
  }

  forEach(visit: (item: Item) => void, from = this.#first): void {
    for (let number = Math.max(from, this.#first); number < this.#next; number++) {
      const item = this.at(number);
      if (item !== undefined) visit(item);
    }
  }

  /** Returns the unacknowledged items in order. */
  toArray(): Item[] {
    const items: Item[] = [];
    this.forEach((item) => void items.push(item));
    return items;
  }

  /** Discards all items. The next item gets the number `first`. */
  clear(first: number): void {
    this.#ring.fill(undefined);
    this.#first = first;
    this.#next = first;
    this.rewind();
  }

  /**
   * Records a gap reported by the receiver, and returns whether it is new. The receiver reports the same gap
   * for every later message, and one retransmission covers them all.
   */
  noteGap(expected: number): boolean {
    const isNew = expected !== this.#lastGap;
    this.#lastGap = expected;
    return isNew;
  }

  forgetGap(): void {
    this.#lastGap = 0;
  }

  /** Moves the send cursor back to the first unacknowledged item, and forgets the last gap. */
  rewind(): void {
    this.nextToSend = this.#first;
    this.forgetGap();
  }

  #indexOf(number: number): number {
    return number & (this.#ring.length - 1);
  }

  #grow(): void {
    const previous = this.#ring;
    this.#ring = new Array(previous.length * 2).fill(undefined);
    for (let number = this.#first; number < this.#next; number++)
      this.#ring[this.#indexOf(number)] = previous[number & (previous.length - 1)];
    previous.fill(undefined);
  }
}
