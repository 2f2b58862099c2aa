import type { Random } from '../../../../actors/core/world.ts';
import { derivedRandom } from '../../../../actors/hosts/simulated/seed.ts';
import { Corpus } from './corpus.ts';
import { mutate } from './mutation.ts';
import { type Examined, isShort, type Schedule } from './schedule.ts';

export interface SearchOptions {
  /** Determines which seeds are tried and how schedules are mutated. */
  readonly seed: number;
  readonly faultPhaseMs: number;
  /** Runs saved by an earlier search, which are executed first. */
  readonly kept?: readonly Schedule[];
  /** Whether the protocol allows short runs, which then get most of the time. Defaults to false. */
  readonly hasShortRuns?: boolean | undefined;
}

/** The work of one kind of run. */
interface Effort {
  started: number;
  finished: number;
  /** The turns of the finished runs. */
  turns: number;
}

/** The share of the turns that goes to long runs, which have the larger clusters and check what must eventually hold. */
const LONG_SHARE = 0.25;
/** The number of turns to assume for a run before the first of its kind has finished. */
const TURNS_GUESSED = { short: 500, long: 2000 };
/** The fraction of the short runs that continue an earlier one from a rare state. */
const BRANCH_SHARE = 0.35;

/** The fraction of the long runs that use a fresh seed. */
const FRESH_SHARE = 0.25;
/** The number of fresh seeds to run before the first mutation. */
const SEEDS_FIRST = 8;
const SEED_MAX = 2 ** 31 - 1;

/**
 * A coverage-guided search that keeps the runs that reach new states. It continues short runs with other rounds, and mutates the
 * faults of long ones. This class only chooses
 * schedules and collects their results; {@link runSearch} executes them.
 */
export class Search {
  readonly corpus = new Corpus();
  readonly #random: Random;
  readonly #faultPhaseMs: number;
  readonly #kept: Schedule[];
  readonly #hasShortRuns: boolean;
  readonly #efforts: Readonly<Record<'short' | 'long', Effort>> = {
    short: { started: 0, finished: 0, turns: 0 },
    long: { started: 0, finished: 0, turns: 0 },
  };

  constructor({ seed, faultPhaseMs, kept = [], hasShortRuns = false }: SearchOptions) {
    this.#hasShortRuns = hasShortRuns;
    this.#random = derivedRandom(seed, 'search');
    this.#faultPhaseMs = faultPhaseMs;
    this.#kept = [...kept];
  }

  /** Chooses the next schedule. */
  next(): Schedule {
    const kept = this.#kept.shift();
    if (kept !== undefined) return kept;
    const [short, long] = [this.#turnsSpentOn('short'), this.#turnsSpentOn('long')];
    return this.#hasShortRuns && long > LONG_SHARE * (short + long) ? this.#nextShort() : this.#nextLong();
  }

  #nextShort(): Schedule {
    const random = this.#random;
    this.#efforts.short.started += 1;
    const prefix = random.next() < BRANCH_SHARE ? this.corpus.choosePrefix(random) : undefined;
    const rounds = random.integer(1, SEED_MAX);
    return { seed: rounds, ...prefix, rounds };
  }

  #nextLong(): Schedule {
    const random = this.#random;
    this.#efforts.long.started += 1;
    const isFresh = this.#efforts.long.started <= SEEDS_FIRST || random.next() < FRESH_SHARE;
    const parent = isFresh ? undefined : this.corpus.choose(random);
    const other = parent && this.corpus.choose(random);
    if (parent === undefined || other === undefined) return { seed: random.integer(1, SEED_MAX) };
    return mutate(parent, other, random, this.#faultPhaseMs);
  }

  /** Records the result of a run. */
  add(examined: Examined): void {
    const effort = this.#efforts[isShort(examined.schedule) ? 'short' : 'long'];
    effort.finished += 1;
    effort.turns += examined.turns ?? 0;
    // There is no need to revisit the states of a failed run.
    if (examined.failure === undefined) this.corpus.add(examined);
  }

  /** Estimates the turns of all runs that have started. Unlike their time, that keeps the search repeatable. */
  #turnsSpentOn(kind: 'short' | 'long'): number {
    const { started, finished, turns } = this.#efforts[kind];
    return (started * (turns + TURNS_GUESSED[kind])) / (finished + 1);
  }
}

export interface RunSearchOptions {
  readonly search: Search;
  /** Runs one schedule, in this thread or in a worker. */
  readonly examine: (schedule: Schedule) => Promise<Examined>;
  readonly runsMax?: number;
  /**
   * The number of concurrent runs. Each schedule depends on the runs finished so far, so a different window
   * yields a different search.
   */
  readonly window?: number;
  /** The search ends with the first result after this many ms of real time. */
  readonly untilMs?: number;
  readonly signal?: AbortSignal;
  /** Called with each result, in the order in which the runs started. Return false to stop the search. */
  readonly onExamined: (examined: Examined, corpus: Corpus) => boolean;
}

/**
 * Runs a search until it reaches its run limit or time limit, or until `onExamined` stops it. Results are
 * processed in the order in which the runs started, so the search is the same on any number of threads.
 */
export async function runSearch(options: RunSearchOptions): Promise<void> {
  const { search, examine, runsMax = Number.POSITIVE_INFINITY, window = 1 } = options;
  const { untilMs, signal, onExamined } = options;
  const deadlineMs = performance.now() + (untilMs ?? Number.POSITIVE_INFINITY);
  const inFlight: Promise<Examined>[] = [];
  for (let started = 0; ;) {
    while (inFlight.length < window && started < runsMax && performance.now() < deadlineMs) {
      const run = examine(search.next());
      // The run is awaited below, unless an earlier run stops the search.
      run.catch(() => {});
      inFlight.push(run);
      started += 1;
    }
    const run = inFlight.shift();
    if (run === undefined || signal?.aborted === true) return;
    const examined = await run;
    search.add(examined);
    if (!onExamined(examined, search.corpus) || performance.now() >= deadlineMs) return;
  }
}
