import { EventQueue, type ScheduledEvent } from '../../actors/core/event-queue.ts';

function keep(): void {}

/** A set that is ordered by priority, lowest first, and then by position. Each change takes logarithmic time. */
export class PriorityQueue<Item> {
  readonly #heap = new EventQueue();
  readonly #entries = new Map<Item, ScheduledEvent>();

  get size(): number {
    return this.#entries.size;
  }

  get first(): Item | undefined {
    return (this.#heap.peek() as { readonly item?: Item } | undefined)?.item;
  }

  /** Adds an item that is not in the queue. By default, it follows those that were added in the same way. */
  add(item: Item, priority: number, position?: number): void {
    this.#entries.set(item, Object.assign(this.#heap.add(priority, keep, position), { item }));
  }

  delete(item: Item): boolean {
    const entry = this.#entries.get(item);
    if (entry === undefined) return false;
    entry.run = undefined;
    this.#entries.delete(item);
    if (this.#heap.size > 2 * this.size) this.#heap.compact();
    return true;
  }
}
