import { expect } from 'chai';
import fc from '../../../fast-check.ts';
import { isLong } from '../../../long.ts';
import { hasTypicalSeeds, seeds } from '../../../seeds.ts';
import { firstViolation } from '../../tools/simulation/support/seek-seeds.ts';
import * as jobMachines from './job-machines.ts';
import {
  deaf,
  errand,
  filler,
  forwarding,
  inconsistent,
  job,
  loan,
  payout,
  remembering,
  sink,
  throttled,
  transfer,
} from './machines.ts';
import { BUGS } from './planted-bugs.ts';
import { scenarios } from './scenarios.ts';
import { Tally } from './tally.ts';
import { runScenario } from './trial.ts';
import { useMachines } from './worlds.ts';

/** How often each action must take effect, and each limit must be reached, on each storage. */
const REACHED_MIN = 10;

const oneOf = (seed: number) => ({ seed, numRuns: 1, plugins: [fc.unbiased()] });

describe('trees of functions under random failures, retries, pauses, cancellations, deploys and restores', () => {
  useMachines({ filler, job, forwarding, deaf, sink, transfer, errand, payout, ...jobMachines });
  useMachines({ loan, throttled, remembering, inconsistent });

  for (const [mode, storage, count] of [
    ['durable', 'a folder', 150],
    ['postgres', 'PostgreSQL', 80],
    ['raft', 'Raft', 80],
  ] as const)
    it(`keep the promises of the manual on ${storage}`, async () => {
      const tally = new Tally(mode);
      const check = (seed: number) =>
        fc.assert(
          fc.property(scenarios, (scenario) => runScenario(scenario, mode, seed, tally)),
          oneOf(seed),
        );
      for (const seed of seeds(count, 10 * count)) await check(seed);
      // Any change to the scenarios or to the timing shifts the counts of the rare situations.
      for (const seed of hasTypicalSeeds && !isLong ? seeds(1.5 * count) : []) {
        if (tally.below(REACHED_MIN).length === 0) break;
        if (seed > count) await check(seed);
      }
      if (process.env.SYNOD_VERBOSE) console.log(tally.counts);
      if (hasTypicalSeeds) expect(tally.below(REACHED_MIN)).to.deep.equal([]);
    });

  for (const { mode, jobs, bounds, ...bug } of BUGS)
    it(`reveal the planted bug that ${bug.what}`, async () => {
      const { violation } = await firstViolation({ suite: 'combinations', ...bug }, async (seed) => {
        const scenario = (await fc.sample(scenarios, oneOf(seed)))[0]!;
        return runScenario(
          { ...scenario, jobs: { ...scenario.jobs, ...jobs }, bounds: { ...scenario.bounds, ...bounds } },
          mode,
          seed,
        );
      });
      expect(violation.invariant).to.equal(bug.invariant);
    });
});
