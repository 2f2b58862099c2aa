import type { Application } from 'synod';

let draws = 1;

/** An application whose `draw` operation differs between the nodes of a simulation, which share this module. */
export const randomNumbers: Application<'draw' | 'constant', number, null, number> = {
  name: 'random-numbers',
  version: '7',
  module: import.meta.url,
  apply(operation, state) {
    const drawn = operation === 'draw' ? ++draws : 1;
    state.put('last', { text: 'x'.repeat(1000), drawn });
    return 0;
  },
  query: () => 0,
};
