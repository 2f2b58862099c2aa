import type { Clock } from '../../../actors/core/world.ts';

/**
 * Gives the executors of one thread turns for their background tasks, one in each iteration of the event loop. A call
 * therefore waits for one slice of such work, however many shards share the thread.
 */
export class BackgroundTurns {
  readonly #clock: Clock;
  readonly #waiting = new Set<() => void>();
  #isTaken = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Calls `begin` now if the turn is free, and otherwise after those that have asked earlier. */
  request(begin: () => void): void {
    this.#waiting.add(begin);
    if (!this.#isTaken) this.#pass();
  }

  #pass(): void {
    const [begin] = this.#waiting;
    this.#isTaken = begin !== undefined;
    if (begin === undefined) return;
    this.#waiting.delete(begin);
    begin();
    this.#clock.soon(() => this.#pass());
  }
}
