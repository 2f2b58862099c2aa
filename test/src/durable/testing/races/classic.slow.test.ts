import { expect } from 'chai';
import { isLong } from '../../../../long.ts';
import { CLASSIC_RACES, expectBriefReport, search } from './classic.ts';

/** classic-seeds.slow.test.ts checks that the search finds each race with other seeds too. */
const PINNED_SEED = 1;
const RUNS = isLong ? 10_000 : 50;

describe('testRaces with its defaults', () => {
  for (const [name, race] of CLASSIC_RACES) {
    it(`finds the race ${name} with seed ${PINNED_SEED}, and reports it in at most 20 lines`, () =>
      expectBriefReport(race, PINNED_SEED));

    it(`passes the fixed twin of ${name}`, async () => {
      expect((await search(race, 'fixed', { runs: RUNS })).orders).to.be.above(1);
    });
  }
});
