import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { testRaces } from 'synod/testing';
import { isLong } from '../../../../long.ts';
import { CLASSIC_RACES, raceIn, saidBy, search } from './classic.ts';

const SEEDS = Array.from({ length: isLong ? 20 : 5 }, (_, index) => index + 1);
const RUNS = isLong ? 10_000 : 25;

describe('testRaces with its defaults', function () {
  this.timeout(isLong ? 3_600_000 : 900_000);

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

  it('shows the progress of a long search', async () => {
    const machines = CLASSIC_RACES[0]![1].fixed;
    const lines = await saidBy(() => testRaces({ machines, runs: 3 }, () => sleep(2600)));
    expect(lines[0]).to.match(/^testRaces: 2 of 3 runs, distinct orders: 1\n$/);
  });
});
