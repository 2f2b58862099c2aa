/*
 * Prints how many processor seconds one search needs to find each fixed bug, without tuning or kept runs. Build with
 * `npm run pretest`, then run:
 *
 *   node dist/test/src/tools/simulation/planted-bugs/time-fixed-bugs.js [TEXT ...]
 *
 * The arguments select the bugs whose protocol or description contains one of them. SECONDS_MAX limits each search,
 * and is 300 by default. SYNOD_SEED is the seed of the searches. TUNED=1 applies the tuning that the tests use.
 */
import { FIRST_SEED } from '../../../../seeds.ts';
import { FIXED_BUGS, tuned, untuned } from '../support/fixed-bugs/index.ts';
import { timeSearch } from '../support/time-search.ts';

const secondsMax = Number(process.env.SECONDS_MAX ?? 300);
const plant = process.env.TUNED === undefined ? untuned : tuned;
const selectors = process.argv.slice(2);

console.log('| protocol | bug | seconds | invariant |\n| --- | --- | --- | --- |');
for (const bug of FIXED_BUGS) {
  const title = `${bug.protocol} ${bug.what}`;
  if (selectors.length > 0 && !selectors.some((text) => title.includes(text))) continue;
  const { seconds, failure } = await timeSearch(plant(bug), FIRST_SEED, secondsMax);
  const figure = failure === undefined ? `>${secondsMax}` : seconds.toFixed(1);
  console.log(`| ${[bug.protocol, bug.what, figure, failure?.message.split('\n')[0] ?? ''].join(' | ')} |`);
}
