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

/** Runs background tasks for this long, or for one slice if that is longer. */
type Turn = (ms: number) => void;

/**
 * Gives the executors of one thread turns for their background tasks: one in each iteration of the event loop, and more
 * for as long as the other tasks of that iteration have taken. A single call therefore waits for one slice of such work,
 * however many shards share the thread, and the calls to one shard cannot starve another.
 */
export class BackgroundTurns {
  readonly #clock: Clock;
  readonly #waiting = new BackgroundLines<Turn>();
  #isScheduled = false;
  #earnedMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  request(turn: Turn, isAwaited: boolean): void {
    this.#waiting.add(turn, isAwaited);
    this.#schedule();
  }

  noteForeground(ms: number): void {
    if (this.#isScheduled) this.#earnedMs += ms;
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.soon(() => this.#run());
  }

  #run(): void {
    const untilMs = this.#clock.now() + this.#earnedMs;
    const shareMs = this.#earnedMs / this.#waiting.size;
    this.#earnedMs = 0;
    this.#isScheduled = false;
    for (let left = this.#waiting.size; left > 0; left--) {
      this.#waiting.shift()!(shareMs);
      if (this.#clock.now() >= untilMs) break;
    }
    if (this.#waiting.size > 0) this.#schedule();
  }
}
