/*
 * Prints how many processor seconds the search needs to find each planted bug: the median and the slowest of ten
 * searches, which begin without kept runs. Build with `npm run pretest`, then run:
 *
 *   node dist/test/src/tools/simulation/planted-bugs/print-table.js [TEXT ...]
 *
 * The arguments select the bugs whose protocol or description contains one of them. The environment variable
 * SECONDS_MAX limits each search, and is 10 by default.
 */
import { defineProtocol } from 'synod/simulation';
import { protocol as chord } from '../../../../../fixtures/protocols/chord.ts';
import { protocol as orSet } from '../../../../../fixtures/protocols/or-set.ts';
import { protocol as ring } from '../../../../../fixtures/protocols/ring-termination.ts';
import { protocol as commit } from '../../../../../fixtures/protocols/three-phase-commit.ts';
import { SIMULATED_PROTOCOL_NAMES } from '../../../../../src/tools/built-in-protocols.ts';
import { PLANTED_BUGS, type PlantedBug, RARE_BUGS } from '../support/planted-bugs.ts';
import { timeSearch } from '../support/time-search.ts';

const SEARCHES = 10;
const SECONDS_MAX = Number(process.env.SECONDS_MAX ?? 10);

const FIXTURE_BUGS = [
  [commit, 'backup decides alone', 'no timeout after precommit'],
  [orSet, 'removes unobserved adds', 'gossips each change once'],
  [chord, 'adopts any successor', 'keeps its first predecessor'],
  [ring, 'ignores the count', 'stays black'],
] as const;

const bugs: readonly PlantedBug[] = [
  ...SIMULATED_PROTOCOL_NAMES.flatMap((name) => [...PLANTED_BUGS[name], ...RARE_BUGS[name]]),
  ...FIXTURE_BUGS.flatMap(([{ definition }, ...names]) =>
    names.map((what) => ({
      what,
      experiment: { protocol: defineProtocol({ ...definition, options: what }) },
    })),
  ),
];

async function rowOf(bug: PlantedBug): Promise<string> {
  const times: number[] = [];
  const missed = (): number => times.filter((seconds) => !Number.isFinite(seconds)).length;
  // Once half of the searches have missed the bug, the others change neither figure.
  while (times.length < SEARCHES && missed() < SEARCHES / 2)
    times.push((await timeSearch(bug, times.length + 1, SECONDS_MAX)).seconds);
  times.sort((a, b) => a - b);
  const slowest = times.at(-1)!;
  const median = missed() < SEARCHES / 2 ? (times[SEARCHES / 2 - 1]! + times[SEARCHES / 2]!) / 2 : slowest;
  const figures = [median, slowest].map((seconds) =>
    Number.isFinite(seconds) ? seconds.toFixed(1) : `>${SECONDS_MAX}`,
  );
  const found = `${times.length - missed()} of ${times.length}`;
  return `| ${[bug.experiment.protocol.name, bug.what, ...figures, found].join(' | ')} |`;
}

const selectors = process.argv.slice(2);
console.log('| protocol | bug | median | slowest | found |\n| --- | --- | --- | --- | --- |');
for (const bug of bugs) {
  const title = `${bug.experiment.protocol.name} ${bug.what}`;
  if (selectors.length === 0 || selectors.some((text) => title.includes(text))) console.log(await rowOf(bug));
}
