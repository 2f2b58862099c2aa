/*
 * The seeds of all random tests. They start at 1, so that a result depends only on the code. SYNOD_SEED sets
 * another first seed, and SYNOD_RUNS another number of seeds. runner/reports.ts prints the seeds of each test.
 */
import { isLong } from './long.ts';

function wholeNumberIn(name: string, min: number): number | undefined {
  const text = process.env[name];
  if (!text) return undefined;
  const value = Number(text);
  if (Number.isInteger(value) && value >= min && value < 2 ** 31) return value;
  throw new Error(`${name} must be an integer from ${min} to ${2 ** 31 - 1}, but is "${text}".`);
}

export const FIRST_SEED = wholeNumberIn('SYNOD_SEED', 0) ?? 1;
const RUNS = wholeNumberIn('SYNOD_RUNS', 1);

/**
 * Whether a test may assert that its seeds together have reached some situation. That is known for the seeds of CI
 * and safe for the many of a long run, but a few new seeds may miss it by chance.
 */
export const hasTypicalSeeds = RUNS === undefined && (isLong || FIRST_SEED === 1);

/** The seeds that the current test has used, and the one whose run has not completed. */
export const seedLog = { used: new Set<number>(), running: undefined as number | undefined };

/** Records that the current test uses a seed, and returns it. */
export function useSeed(seed = FIRST_SEED): number {
  seedLog.used.add(seed);
  return seed;
}

/** Yields consecutive seeds: `count` of them in CI, and `longCount` in a long run. */
export function* seeds(count: number, longCount = count): Generator<number> {
  const end = FIRST_SEED + (RUNS ?? (isLong ? longCount : count));
  for (let seed = FIRST_SEED; seed < end; seed++) {
    seedLog.running = useSeed(seed);
    yield seed;
  }
  seedLog.running = undefined;
}
