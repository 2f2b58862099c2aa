import type { Random } from '../../../../actors/core/world.ts';
import { derivedRandom } from '../../../../actors/hosts/simulated/seed.ts';
import { Corpus } from './corpus.ts';
import { mutate } from './mutation.ts';
import type { Examined, Schedule } from './schedule.ts';

export interface SearchOptions {
  /** Determines which seeds are tried and how schedules are mutated. */
  readonly seed: number;
  readonly stormMs: number;
  /** Runs saved by an earlier search, which are executed first. */
  readonly kept?: readonly Schedule[];
}

/** The fraction of runs that use a fresh seed. */
const FRESH_SHARE = 0.25;
/** The number of fresh seeds to run before the first mutation. */
const SEEDS_FIRST = 8;
const SEED_MAX = 2 ** 31 - 1;

/**
 * A coverage-guided search that keeps and mutates the runs that reach new states. This class only chooses
 * schedules and collects their results; {@link runSearch} executes them.
 */
export class Search {
  readonly corpus = new Corpus();
  readonly #random: Random;
  readonly #stormMs: number;
  readonly #kept: Schedule[];
  #started = 0;

  constructor({ seed, stormMs, kept = [] }: SearchOptions) {
    this.#random = derivedRandom(seed, 'search');
    this.#stormMs = stormMs;
    this.#kept = [...kept];
  }

  /** Chooses the next schedule. */
  next(): Schedule {
    const kept = this.#kept.shift();
    if (kept !== undefined) return kept;
    this.#started += 1;
    const random = this.#random;
    const isFresh = this.#started <= SEEDS_FIRST || random.next() < FRESH_SHARE;
    const parent = isFresh ? undefined : this.corpus.choose(random);
    const other = parent && this.corpus.choose(random);
    if (parent === undefined || other === undefined) return { seed: random.integer(1, SEED_MAX) };
    return mutate(parent, other, random, this.#stormMs);
  }

  /** Records the result of a run. */
  add(examined: Examined): void {
    // There is no need to revisit the states of a failed run.
    if (examined.failure === undefined) this.corpus.add(examined);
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
  /** No new run starts after this many ms of real time. */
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
  for (let started = 0; ; ) {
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
    if (!onExamined(examined, search.corpus)) return;
  }
}
