import type { Clock } from '../../../actors/core/world.ts';

/** Holds background work in two lines, which take turns: what is awaited, and all else. */
export class BackgroundLines<Item> {
  readonly #awaited = new Set<Item>();
  readonly #stored = new Set<Item>();
  #isStoredNext = false;

  get size(): number {
    return this.#awaited.size + this.#stored.size;
  }

  get hasAwaited(): boolean {
    return this.#awaited.size > 0;
  }

  /** An item that is in the right line already keeps its position. */
  add(item: Item, isAwaited: boolean): void {
    (isAwaited ? this.#stored : this.#awaited).delete(item);
    (isAwaited ? this.#awaited : this.#stored).add(item);
  }

  delete(item: Item): boolean {
    return this.#awaited.delete(item) || this.#stored.delete(item);
  }

  shift(): Item | undefined {
    const isStored = this.#isStoredNext ? this.#stored.size > 0 : !this.hasAwaited;
    this.#isStoredNext = !isStored;
    const [item] = isStored ? this.#stored : this.#awaited;
    this.delete(item!);
    return item;
  }
}

/**
 * Gives the executors of one thread turns for their background tasks, one in each iteration of the event loop. A call
 * therefore waits for one slice of such work, however many shards share the thread.
 */
export class BackgroundTurns {
  readonly #clock: Clock;
  readonly #waiting = new BackgroundLines<() => void>();
  #isTaken = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Calls `begin` now if the turn is free, and otherwise after those that have entered its line earlier. */
  request(begin: () => void, isAwaited: boolean): void {
    this.#waiting.add(begin, isAwaited);
    if (!this.#isTaken) this.#pass();
  }

  #pass(): void {
    const begin = this.#waiting.shift();
    this.#isTaken = begin !== undefined;
    if (begin === undefined) return;
    begin();
    this.#clock.soon(() => this.#pass());
  }
}
