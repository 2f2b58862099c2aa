import type { Random } from '../../../actors/core/world.ts';

/**
 * A random source that records the numbers it draws and can replay recorded numbers. A recorded number that
 * was drawn for a different purpose, as happens in a mutated schedule, is mapped into the requested range.
 */
export class RecordedRandom implements Random {
  #random: Random;
  #recorded: readonly number[] = [];
  #draws: number[] = [];

  constructor(random: Random) {
    this.#random = random;
  }

  next(): number {
    return this.#draw(
      () => this.#random.next(),
      (recorded) => Math.abs(recorded) % 1,
    );
  }

  integer(min: number, max: number): number {
    return this.#draw(
      () => this.#random.integer(min, max),
      (recorded) => {
        const integer = Math.floor(Math.abs(recorded));
        return integer >= min && integer <= max ? integer : min + (integer % (max - min + 1));
      },
    );
  }

  /** Starts a new recording. The `recorded` numbers are replayed in order, followed by numbers from `fresh`. */
  begin(recorded: readonly number[], fresh: Random = this.#random): void {
    this.#random = fresh;
    this.#recorded = recorded;
    this.#draws = [];
  }

  /** The numbers drawn since {@link begin}. */
  get draws(): readonly number[] {
    return this.#draws;
  }

  #draw(fresh: () => number, toRange: (recorded: number) => number): number {
    const recorded = this.#recorded[this.#draws.length];
    const value = recorded === undefined ? fresh() : toRange(recorded);
    this.#draws.push(value);
    return value;
  }
}
