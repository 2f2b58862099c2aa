import type { Random } from '../../../../actors/core/world.ts';
import { type CrashMoment, DELAYS_PER_RUN, type HeldInput, type Step, type Strategy } from './scheduler.ts';

export interface SearchLimits {
  readonly random: Random;
  readonly crashesMax: number;
  /** The expected number of steps, from the earlier runs. */
  readonly steps: number;
}

/** The shares of the inputs that take time. Each run has one of them, because delays also hide orders. */
const SLOW_SHARES = [0, 0, 0.1, 0.3, 0.6, 1];
/** The shares of the pending effects that start together with another one. Each run has one of them. */
const JOINED_SHARES = [0, 0, 0.5, 1];
const DEMOTIONS_MAX = 3;

/** Chooses uniformly among the inputs that are due, and gives some inputs a random delay. */
export class UniformStrategy implements Strategy {
  protected readonly limits: SearchLimits;
  readonly #slowShare: number;
  readonly #delays = new Map<HeldInput, number>();
  #joinedShare: number | undefined;
  #crashes = 0;

  constructor(limits: SearchLimits) {
    this.limits = limits;
    // A long run would otherwise use up its delays at the beginning.
    this.#slowShare = this.oneOf(SLOW_SHARES) * Math.min(1, (2 * DELAYS_PER_RUN) / limits.steps);
  }

  delayOf(input: HeldInput): number {
    if (!this.#delays.has(input)) this.#delays.set(input, this.#drawDelay(input));
    return this.#delays.get(input)!;
  }

  choose(candidates: readonly HeldInput[]): HeldInput {
    return this.oneOf(candidates);
  }

  join(effects: readonly HeldInput[]): HeldInput | undefined {
    this.#joinedShare ??= this.oneOf(JOINED_SHARES);
    return this.limits.random.next() < this.#joinedShare ? this.oneOf(effects) : undefined;
  }

  crashes(_moment: CrashMoment, _step: Step): boolean {
    const { random, crashesMax, steps } = this.limits;
    const isCrash = this.#crashes < crashesMax && random.next() < Math.min(0.5, crashesMax / steps);
    if (isCrash) this.#crashes += 1;
    return isCrash;
  }

  protected oneOf<Item>(items: readonly Item[]): Item {
    return items[this.limits.random.integer(0, items.length - 1)]!;
  }

  /** Timeouts come in all sizes, so the delays do too: the longest, a uniform one, or one of a uniform magnitude. */
  #drawDelay({ maxMs }: HeldInput): number {
    const { random } = this.limits;
    if (random.next() >= this.#slowShare) return 0;
    return Math.ceil(this.oneOf([maxMs, maxMs * random.next(), maxMs ** random.next()]));
  }
}

/**
 * Probabilistic concurrency testing (Burckhardt et al., ASPLOS 2010), with chains of inputs in the place of threads
 * (Kulahcioglu Ozkan et al., OOPSLA 2018). The chain with the highest priority runs, and at a few random steps, it
 * drops to the lowest. One input can thus stay behind a long sequence of others, which uniform choice almost never does.
 */
export class ChainStrategy extends UniformStrategy {
  readonly #chains = new Map<HeldInput, { priority: number }>();
  /** The inputs whose chain has a successor. */
  readonly #continued = new Set<HeldInput>();
  readonly #demotions: Set<number>;
  #step = 0;

  constructor(limits: SearchLimits) {
    super(limits);
    const { random, steps } = limits;
    const length = random.integer(0, DEMOTIONS_MAX);
    this.#demotions = new Set(Array.from({ length }, () => random.integer(1, steps)));
  }

  override choose(candidates: readonly HeldInput[]): HeldInput {
    const highest = (): HeldInput => highestOf(candidates, (input) => this.#chainOf(input).priority);
    if (this.#demotions.has(++this.#step)) this.#chainOf(highest()).priority = -this.#step;
    return highest();
  }

  #chainOf(input: HeldInput): { priority: number } {
    if (!this.#chains.has(input)) {
      const cause = input.cause?.input;
      const inherited = cause && !this.#continued.has(cause) ? this.#chains.get(cause) : undefined;
      if (cause !== undefined) this.#continued.add(cause);
      this.#chains.set(input, inherited ?? { priority: this.limits.random.next() });
    }
    return this.#chains.get(input)!;
  }
}

/**
 * Partial order sampling (Yuan et al., CAV 2018). Each input has its own priority, and gets a new one when it is
 * overtaken by an input for the same receiver. It finds the races that need many decisions between few actors.
 */
export class InputStrategy extends UniformStrategy {
  readonly #priorities = new Map<HeldInput, number>();

  override choose(candidates: readonly HeldInput[]): HeldInput {
    const priorities = this.#priorities;
    for (const input of candidates)
      if (!priorities.has(input)) priorities.set(input, this.limits.random.next());
    const chosen = highestOf(candidates, (input) => priorities.get(input)!);
    for (const input of candidates) if (receiverOf(input) === receiverOf(chosen)) priorities.delete(input);
    return chosen;
  }
}

/** Returns the strategy for a run of the search. */
export function searchStrategy(run: number, limits: SearchLimits): Strategy {
  return run % 2 === 0 ? new ChainStrategy(limits) : new InputStrategy(limits);
}

/** Returns who observes the position of an input. All fakes count as one receiver, because they may share state. */
export function receiverOf({ kind, actor }: HeldInput): string {
  return kind === 'effect' || kind === 'return' ? kind : actor;
}

function highestOf(inputs: readonly HeldInput[], priorityOf: (input: HeldInput) => number): HeldInput {
  return inputs.reduce((best, input) => (priorityOf(input) > priorityOf(best) ? input : best), inputs[0]!);
}
