/*
 * Prints how many runs a random search and a guided search need to find each planted bug. Each figure is the
 * median of SEARCHES searches (an environment variable, 1 by default). Build with `npx tsc`, then run:
 *
 *   node dist/test/src/tools/simulation/planted-bugs/print-table.js [PROTOCOL ...]
 */
import { availableParallelism } from 'node:os';
import { Piscina } from 'piscina';
import { threadFile } from '../../../../../actors/platform/worker-threads.ts';
import {
  SIMULATED_PROTOCOL_NAMES,
  type SimulatedProtocolName,
} from '../../../../../src/tools/simulation/index.ts';
import { PLANTED_BUGS, RARE_BUGS } from '../support/planted-bugs.ts';
import type { BugSearch, Found } from '../support/runs-until-found.ts';

const SEARCHES = Number(process.env.SEARCHES ?? 1);
const RUNS_MAX = 150;
const STRATEGIES = ['random', 'guided'] as const;

const requested = process.argv.slice(2);
const protocols = SIMULATED_PROTOCOL_NAMES.filter(
  (name) => requested.length === 0 || requested.includes(name),
);
const pool = new Piscina({
  filename: threadFile('../support/runs-until-found', import.meta.url),
  maxThreads: availableParallelism(),
});
const medians: Record<(typeof STRATEGIES)[number], number[]> = { random: [], guided: [] };

/** Returns the median. A search that found nothing counts as infinitely many runs. */
function medianOf(values: readonly number[]): number {
  return [...values].sort((a, b) => a - b)[Math.floor(values.length / 2)]!;
}

async function rowOf(protocol: SimulatedProtocolName, what: string): Promise<string> {
  let invariant = '';
  const cells: string[] = [];
  for (const way of STRATEGIES) {
    const searches = Array.from({ length: SEARCHES }, (_, index): Promise<Found> => {
      const search: BugSearch = { protocol, what, way, seed: index + 1, runsMax: RUNS_MAX };
      return pool.run(search);
    });
    const found = await Promise.all(searches);
    const median = medianOf(found.map((one) => one?.runs ?? Number.POSITIVE_INFINITY));
    medians[way].push(median);
    cells.push(median === Number.POSITIVE_INFINITY ? 'not found' : String(median));
    invariant = found.find((one) => one !== undefined)?.failure.invariant ?? invariant;
  }
  return `| ${protocol} | ${what} | ${cells.join(' | ')} | ${invariant} |`;
}

for (const protocol of protocols) {
  const bugs = [...PLANTED_BUGS[protocol], ...RARE_BUGS[protocol]];
  const rows = bugs.map(({ what }) => rowOf(protocol, what));
  for (const row of rows) console.log(await row);
}
console.log(`median of all: ${STRATEGIES.map((way) => `${way} ${medianOf(medians[way])}`).join(', ')}`);
await pool.destroy();
