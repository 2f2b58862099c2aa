interface Entry<Item> {
  readonly item: Item;
  readonly priority: number;
  readonly position: number;
  readonly sequence: number;
  index: number;
}

/** A set that is ordered by priority, lowest first, then by position, and then by insertion. Each change takes logarithmic time. */
export class PriorityQueue<Item> {
  readonly #heap: Entry<Item>[] = [];
  readonly #entries = new Map<Item, Entry<Item>>();
  #sequence = 0;

  get size(): number {
    return this.#heap.length;
  }

  get first(): Item | undefined {
    return this.#heap[0]?.item;
  }

  /** Adds an item that is not in the queue. */
  add(item: Item, priority: number, position = 0): void {
    const entry = { item, priority, position, sequence: this.#sequence++, index: this.size };
    this.#entries.set(item, entry);
    this.#heap.push(entry);
    this.#sift(entry);
  }

  delete(item: Item): boolean {
    const entry = this.#entries.get(item);
    if (entry === undefined) return false;
    const last = this.#heap.at(-1)!;
    this.#swap(entry, last);
    this.#heap.pop();
    if (last !== entry) this.#sift(last);
    return this.#entries.delete(item);
  }

  #sift(entry: Entry<Item>): void {
    const heap = this.#heap;
    while (entry.index > 0 && isBefore(entry, heap[(entry.index - 1) >> 1]!))
      this.#swap(entry, heap[(entry.index - 1) >> 1]!);
    for (let left = 2 * entry.index + 1; left < heap.length; left = 2 * entry.index + 1) {
      const isRight = left + 1 < heap.length && isBefore(heap[left + 1]!, heap[left]!);
      const child = heap[isRight ? left + 1 : left]!;
      if (isBefore(entry, child)) return;
      this.#swap(entry, child);
    }
  }

  #swap(one: Entry<Item>, other: Entry<Item>): void {
    const { index } = one;
    one.index = other.index;
    other.index = index;
    this.#heap[one.index] = one;
    this.#heap[other.index] = other;
  }
}

function isBefore(a: Entry<unknown>, b: Entry<unknown>): boolean {
  return (a.priority - b.priority || a.position - b.position || a.sequence - b.sequence) < 0;
}
