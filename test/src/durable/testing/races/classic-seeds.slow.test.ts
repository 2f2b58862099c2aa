import { CLASSIC_RACES, expectBriefReport } from './classic.ts';

const SEEDS = 20;

describe('testRaces with its defaults', () => {
  for (const [name, race] of CLASSIC_RACES)
    it(`finds the race ${name} with each of ${SEEDS} seeds, and reports it in at most 20 lines`, async () => {
      for (let seed = 1; seed <= SEEDS; seed++) await expectBriefReport(race, seed);
    });
});
