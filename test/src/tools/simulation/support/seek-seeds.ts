import { expect } from 'chai';
import { Violation } from '../../../../../src/tools/simulation/violation.ts';
import { isPinning, Pins, pinnedFirst } from '../../../../pinned-seeds.ts';
import { hasTypicalSeeds, seeds, useSeed } from '../../../../seeds.ts';

/** Number of seeds after which a planted bug counts as not found. */
const SEEDS_MAX = 100;

export interface SeedSearch {
  /** Names the file in test/pinned-seeds. */
  readonly suite: string;
  /** Names the pin in that file. */
  readonly what: string;
  /** Plants the bug for the duration of the search. */
  readonly plant: () => Disposable | Promise<Disposable>;
  /** Makes the search ignore the violations of other invariants. */
  readonly invariant?: string;
}

/**
 * Runs the pinned seed and then consecutive seeds with a planted bug, until one violates an invariant. That seed must
 * then pass without the bug. Otherwise the test would still pass if the bug were in the source.
 * @returns The violation, and the result of the run without the bug.
 */
export async function firstViolation<Result>(
  search: SeedSearch,
  run: (seed: number) => Promise<Result>,
): Promise<{ violation: Violation; control: Result }> {
  const { seed, violation } = await searchWithBug(search, run);
  const control = await run(useSeed(seed)).catch((cause: unknown) => {
    throw new Error(`seed ${seed} also fails without the planted bug: ${cause}`, { cause });
  });
  return { violation, control };
}

async function searchWithBug(
  { suite, what, plant, invariant }: SeedSearch,
  run: (seed: number) => Promise<unknown>,
): Promise<{ seed: number; violation: Violation }> {
  const pins = new Pins<number>(suite);
  const others = new Set<string>();
  using _planted = await plant();
  for (const seed of pinnedFirst([pins.get(what) ?? 1], SEEDS_MAX)) {
    try {
      await run(seed);
    } catch (error) {
      if (!(error instanceof Violation)) throw error;
      if (invariant === undefined || error.invariant === invariant) {
        pins.update(what, seed);
        return { seed, violation: error };
      }
      others.add(error.invariant);
    }
  }
  throw new Error(`No seed up to ${SEEDS_MAX} has found the bug. Other violations: [${[...others]}]`);
}

/** How often each situation occurred in a run. */
export type Counts = Readonly<Record<string, number>>;

export interface SituationSearch {
  /** Names the file in test/pinned-seeds. */
  readonly suite: string;
  /** The search continues past this number of seeds until it has reached every situation. */
  readonly seedsMin: number;
  readonly situations: readonly string[];
  /** Also requires each situation that a run has counted, if only with 0. */
  readonly requiresCounted?: boolean;
}

const SITUATIONS_PIN = 'every situation';
/** A new pin is chosen among at least this many seeds. */
const CANDIDATES_MIN = 20;
/** Number of seeds after which a situation counts as unreachable. */
const SITUATION_SEEDS_MAX = 500;

/**
 * Runs the pinned seeds and then consecutive seeds, until together they have reached every situation. On new seeds,
 * it only runs `seedsMin` of them.
 * @throws Error if a run fails, or if a situation is never reached.
 */
export async function reachSituations(
  { suite, seedsMin, situations, requiresCounted = false }: SituationSearch,
  run: (seed: number) => Promise<Counts>,
): Promise<void> {
  if (!hasTypicalSeeds) {
    for (const seed of seeds(seedsMin)) await run(seed);
    return;
  }
  const pins = new Pins<number[]>(suite);
  const pinned = pins.get(SITUATIONS_PIN) ?? [];
  const runsMin = Math.max(seedsMin, isPinning ? CANDIDATES_MIN : 0);
  const required = new Set(situations);
  const runs = new Map<number, Counts>();
  const unreached = () => [...required].filter((name) => ![...runs.values()].some((counts) => counts[name]));
  for (const seed of pinnedFirst(pinned, Math.max(runsMin, SITUATION_SEEDS_MAX))) {
    const counts = await run(useSeed(seed)).catch((cause: unknown) => {
      throw new Error(`seed ${seed}: ${cause}`, { cause });
    });
    runs.set(seed, counts);
    if (requiresCounted) for (const name of Object.keys(counts)) required.add(name);
    if (runs.size >= runsMin && unreached().length === 0) break;
  }
  expect(unreached(), 'situations that no seed has reached').to.deep.equal([]);
  if (isPinning || runs.size > Math.max(runsMin, pinned.length))
    pins.update(SITUATIONS_PIN, fewSeedsReaching([...required], runs));
}

/** Chooses seeds greedily: each is the one that reaches the most of the remaining situations. */
function fewSeedsReaching(situations: readonly string[], runs: ReadonlyMap<number, Counts>): number[] {
  if (situations.length === 0) return [];
  const candidates = [...runs].map(([seed, counts]) => ({
    seed,
    remaining: situations.filter((name) => !counts[name]),
  }));
  candidates.sort((a, b) => a.remaining.length - b.remaining.length || a.seed - b.seed);
  const { seed, remaining } = candidates[0]!;
  return [seed, ...fewSeedsReaching(remaining, runs)];
}
