import fc from '../../../fast-check.ts';
import { isLong } from '../../../long.ts';
import { randomHistories, randomStates, specimenOf } from './random-machines.ts';
import { expectSame, MODES } from './side-by-side.ts';

const MACHINES = isLong ? 2000 : 60;

describe('differential tests of random machines against createActor', () => {
  for (const mode of MODES)
    it(mode, async () => {
      await fc.assert(
        fc.property(randomStates, fc.nat(1000), (states, seed) => expectSame(specimenOf(states), mode, seed)),
        { numRuns: MACHINES },
      );
    });

  it('restarts of machines whose regions target their own history', async () => {
    await fc.assert(
      fc.property(randomHistories, fc.nat(1000), (states, seed) =>
        expectSame(specimenOf(states), 'restarts', seed),
      ),
      { numRuns: 2 * MACHINES },
    );
  });
});
