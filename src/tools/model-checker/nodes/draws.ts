import { type Random, seededRandom } from '../../../../actors/core/world.ts';
import { derivedRandom } from '../../../../actors/hosts/simulated/seed.ts';
import type { NodeVariation } from './node-events.ts';

/** A draw for which the search tries every result. */
export interface Draw {
  readonly size: number;
  readonly value: number;
}

/** A draw branches if it has at most `sizeMax` results, and is among the first `perTurnMax` such draws of its turn. */
export const BRANCHING = { sizeMax: 8, perTurnMax: 4 } as const;

/** Later draws of a turn vary, so that a loop that rejects some numbers ends. */
const CONSTANTS_PER_TURN_MAX = 32;

/** Events with the same seed draw the same integers from ranges up to this size, in which real draws repeat too. */
const REPEATING_SIZE_MAX = 1024;

/** In a user's protocol, a draw from at least this many integers is an id. */
const ID_SIZE_MIN = 2 ** 20;
/** Each draw of an id uses another block of this many integers, in which every start of every node has its own. */
const ID_BLOCK_SIZE = 251;
/** A prime above any number of blocks, so that its multiples visit every block once, in an irregular order. */
const ID_BLOCK_STEP = 11_400_714_819_323_198_549n;

/**
 * The random source of a node. By default it yields constants, so that states do not differ by how many numbers were
 * drawn. Each node has different constants, so that their timeouts differ. Integers from a large range serve as names,
 * so they also differ for each start of a node.
 */
export class Draws {
  readonly random: Random;
  /** The draws of the current event that branch. */
  branching: Draw[] = [];
  /** Whether that event has made any other draw. */
  hasFixed = false;
  /** The number of ids and other unique numbers drawn since the start, which is part of the node's state. */
  ids = 0;
  #offsets: readonly number[] = [];
  readonly #node: number;
  readonly #starts: number;
  #seed: number | undefined;
  /** Created by the first draw of an event that has a seed. */
  #seeded: Random | undefined;
  #turn: { count: number; branched: number; varying?: Random } = { count: 0, branched: 0 };

  constructor(node: number, nodes: number, starts: number, hasIds: boolean) {
    this.#node = node;
    this.#starts = starts;
    const constant = starts * nodes + node;
    this.random = {
      next: () => (this.#fresh() ?? this.#fixed())?.next() ?? node / nodes,
      integer: (min, max) =>
        hasIds && max - min + 1 >= ID_SIZE_MIN
          ? this.#id(min, max, constant)
          : this.#integer(min, max, Math.min(max - min, constant)),
    };
  }

  beginEvent({ draws = [], seed }: Pick<NodeVariation, 'draws' | 'seed'> = {}): void {
    this.#offsets = draws;
    this.#seed = seed;
    this.#seeded = undefined;
    this.branching = [];
    this.hasFixed = false;
  }

  beginTurn(): void {
    this.#turn = { count: 0, branched: 0 };
  }

  #id(min: number, max: number, constant: number): number {
    this.hasFixed = true;
    const blocks = BigInt(Math.floor(Math.min(max - min + 1, Number.MAX_SAFE_INTEGER) / ID_BLOCK_SIZE));
    const block = Number((BigInt(this.ids++) * ID_BLOCK_STEP) % blocks);
    return min + block * ID_BLOCK_SIZE + (constant % ID_BLOCK_SIZE);
  }

  #integer(min: number, max: number, constant: number): number {
    const size = max - min + 1;
    if (size <= 1) return max;
    const fresh = size > REPEATING_SIZE_MAX ? this.#fresh() : undefined;
    if (fresh !== undefined) return fresh.integer(min, max);
    if (size > BRANCHING.sizeMax || this.#turn.branched === BRANCHING.perTurnMax)
      return this.#fixed()?.integer(min, max) ?? min + constant;
    this.#turn.branched += 1;
    if (this.#seed !== undefined) {
      const value = this.#fixed()!.integer(min, max);
      // A report shows the value, but no search tries others.
      this.branching.push({ size: 1, value });
      return value;
    }
    const value = min + ((constant + (this.#offsets[this.branching.length] ?? 0)) % size);
    this.branching.push({ size, value });
    return value;
  }

  /** If the event has a seed, returns a source that no other draw has used. */
  #fresh(): Random | undefined {
    if (this.#seed === undefined) return undefined;
    this.hasFixed = true;
    return derivedRandom(this.#seed, 'fresh', this.#node, this.#starts, this.ids++);
  }

  /** Counts a draw that does not branch. Returns the source to use instead of the constant, if any. */
  #fixed(): Random | undefined {
    this.hasFixed = true;
    if (this.#seed !== undefined) {
      this.#seeded ??= derivedRandom(this.#seed, 'draws', this.#node);
      return this.#seeded;
    }
    if (++this.#turn.count > CONSTANTS_PER_TURN_MAX) this.#turn.varying ??= seededRandom(1);
    return this.#turn.varying;
  }
}

/** Returns the offsets that change one more of the draws, after those that `given` fixes. Repeating this yields each combination once. */
export function otherDraws(draws: readonly Draw[], given: readonly number[] = []): number[][] {
  return draws
    .slice(given.length)
    .flatMap(({ size }, skipped) =>
      Array.from({ length: size - 1 }, (_, offset) => [
        ...given,
        ...Array<number>(skipped).fill(0),
        offset + 1,
      ]),
    );
}
