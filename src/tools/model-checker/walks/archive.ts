import type { Random } from '../../../../actors/core/world.ts';
import { pick } from '../../simulation/pick.ts';

interface Cell<Position> {
  /** One of the positions in this cell, preferably one with a short path. */
  position: Position;
  /** Counts the walks that have reached the cell, and those that have started there. */
  uses: number;
}

/** The number of random cells among which the rarest is chosen. */
const TOURNAMENT = 10;
const USES_PER_START = 5;
/** By how much a path may be longer than the one that it replaces. */
const LONGER_MAX = 1.2;

/** Keeps one position for each cell, so that walks can continue from the cells that few have reached. */
export class Archive<Position extends { readonly depth: number }> {
  readonly #byName = new Map<string, Cell<Position>>();
  readonly #cells: Cell<Position>[] = [];
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
  }

  get size(): number {
    return this.#cells.length;
  }

  add(name: string, position: Position): void {
    const cell = this.#byName.getOrInsertComputed(name, () => {
      this.#cells.push({ position, uses: 0 });
      return this.#cells.at(-1)!;
    });
    cell.uses += 1;
    if (position.depth < LONGER_MAX * cell.position.depth && this.#random.next() < 0.5)
      cell.position = position;
  }

  /** Returns the position of a rare cell. The archive must not be empty. */
  choose(): Position {
    const rarest = Array.from({ length: TOURNAMENT }, () => pick(this.#random, this.#cells)).reduce(
      (one, other) => (other.uses < one.uses ? other : one),
    );
    rarest.uses += USES_PER_START;
    return rarest.position;
  }
}
