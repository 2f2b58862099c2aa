/*
 * Prints how many states the exploration visits before it finds each planted bug, in one of two models.
 *
 *   node test/src/tools/model-checker/print-table.ts PROTOCOL
 */
import { type ExploreOptions, exploreSmallWorld } from '../../../../src/tools/model-checker/index.ts';
import type { Instrument } from '../../../../src/tools/simulation/watch/instrumented-program.ts';
import { MEMORY_BUGS } from '../simulation/support/memory-bugs.ts';
import { PLANTED_BUGS } from '../simulation/support/planted-bugs.ts';

const STATES_MAX = 30_000;

/**
 * The first world has several operations and no crash. The second has one operation, a crash and a cut link.
 */
const WORLDS = [
  { operations: 3, crashes: 0, cuts: 0 },
  { operations: 1, crashes: 1, cuts: 1 },
] as const;

/** Matches the bugs that these worlds cannot expose, because they need write-behind, leases or five nodes. */
const OUT_OF_SCOPE = /snapshot|compacted|no replica|lease|of five/;

const protocol = process.argv[2] === 'paxos' ? 'paxos' : 'raft';
for (const { what, experiment } of PLANTED_BUGS[protocol]) {
  if (what in MEMORY_BUGS[protocol] || OUT_OF_SCOPE.test(what)) continue;
  console.log(`| ${protocol} | ${what} | ${await findingOf(experiment.instruments ?? [])} |`);
}

async function findingOf(instruments: readonly Instrument[]): Promise<string> {
  for (const [index, world] of WORLDS.entries()) {
    const options: ExploreOptions = {
      ...world,
      protocol,
      timers: 7,
      surprises: 4,
      statesMax: STATES_MAX,
      instruments,
    };
    const { found, states } = await exploreSmallWorld(options);
    if (found === undefined) continue;
    const { violation, lines } = found.story;
    return [index + 1, states.toLocaleString('en-US'), violation!.invariant, lines.length].join(' | ');
  }
  return ' | not found | | ';
}
