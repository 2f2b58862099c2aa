import { seeds } from '../../../seeds.ts';
import { expectSame, MODES } from './side-by-side.ts';
import { SPECIMENS } from './specimens/index.ts';

describe('differential tests of Instance against createActor', () => {
  for (const [name, specimen] of Object.entries(SPECIMENS)) {
    it(name, async () => {
      for (const mode of MODES) for (const seed of seeds(2, 200)) await expectSame(specimen, mode, seed);
    });
  }
});
