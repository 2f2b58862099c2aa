import { expect } from 'chai';
import { isLong } from '../../../../long.ts';
import { CLASSIC_RACES, raceIn, search } from './classic.ts';

const SEEDS = Array.from({ length: 20 }, (_, index) => index + 1);
const RUNS = isLong ? 10_000 : 50;

describe('testRaces with its defaults', () => {
  for (const [name, race] of CLASSIC_RACES) {
    it(`finds the race ${name} with each of ${SEEDS.length} seeds, and reports it in at most 20 lines`, async () => {
      for (const seed of SEEDS) {
        const { message } = await raceIn(search(race, 'racy', { seed }));
        expect(message.split('\n').length, message).to.be.at.most(20);
        expect(message).to.match(/^> .*\n[\s\S]*The test passes/m);
      }
    });

    it(`passes the fixed twin of ${name}`, async () => {
      expect((await search(race, 'fixed', { runs: RUNS })).orders).to.be.above(1);
    });
  }
});
