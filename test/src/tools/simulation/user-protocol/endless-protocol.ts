import { writeSync } from 'node:fs';
import { does, peers } from './classics.ts';

function spin(): never {
  writeSync(1, 'spinning\n');
  for (;;);
}

export const protocol = peers({ on: { go: does(spin) } }, {}, {});
