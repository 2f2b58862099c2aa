import { isLong } from '../../long.ts';
import { expectSame, MODES } from './side-by-side.ts';
import { SPECIMENS } from './specimens/index.ts';

const SEEDS = isLong ? 200 : 2;

describe('differential tests of Instance against createActor', () => {
  for (const [name, specimen] of Object.entries(SPECIMENS)) {
    it(name, async () => {
      for (const mode of MODES)
        for (let seed = 0; seed < SEEDS; seed++) await expectSame(specimen, mode, seed);
    });
  }
});
