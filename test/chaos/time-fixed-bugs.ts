/*
 * Prints how many processor seconds the simulated operator needs to find each fixed bug of identity and membership,
 * without pinned seeds. Build with `npm run pretest`, then run:
 *
 *   node dist/test/chaos/time-fixed-bugs.js [TEXT ...]
 *
 * The arguments select the bugs whose description contains one of them. SECONDS_MAX limits each search, and is 300 by
 * default. SYNOD_SEED is the first seed of each search.
 */
import { Violation } from '../../src/tools/simulation/violation.ts';
import { rejectionIfAny } from '../errors.ts';
import { FIRST_SEED } from '../seeds.ts';
import { processorSeconds } from '../src/tools/simulation/support/time-search.ts';
import { FIXED_BUGS, type FixedBug } from './support/operator/fixed-bugs.ts';
import { simulateOutages } from './support/operator/outage-operator.ts';

const secondsMax = Number(process.env.SECONDS_MAX ?? 300);
const selectors = process.argv.slice(2);

/** Returns the cells for the seconds, the seed and the invariant. */
async function search({ plant }: FixedBug): Promise<string[]> {
  using _planted = plant();
  const startedAt = processorSeconds();
  for (let seed = FIRST_SEED; processorSeconds() - startedAt < secondsMax; seed++) {
    const error = await rejectionIfAny(simulateOutages('raft', seed));
    if (error === undefined) continue;
    if (!(error instanceof Violation)) throw error;
    return [(processorSeconds() - startedAt).toFixed(1), String(seed), error.invariant];
  }
  return [`>${secondsMax}`, '', ''];
}

console.log('| bug | seconds | seed | invariant |\n| --- | --- | --- | --- |');
for (const bug of FIXED_BUGS) {
  if (selectors.length > 0 && !selectors.some((text) => bug.what.includes(text))) continue;
  console.log(`| ${[bug.what, ...(await search(bug))].join(' | ')} |`);
}
