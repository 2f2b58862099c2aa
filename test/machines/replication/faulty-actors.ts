import { counters } from '../../src/durable/counters.ts';
import { spoiltActors } from './faulty-sums.ts';

/** Each node of a test loads its own copy of this module, with its number in the URL. */
const NODE = Number(new URL(import.meta.url).searchParams.get('node'));

/** The actors of `counters`. The nodes in `spoiltActors` write a record of their own with each operation. */
export const faultyActors: typeof counters = {
  ...counters,
  module: import.meta.url,
  apply(operation, state) {
    if (spoiltActors.has(NODE)) state.put('stray', NODE);
    return counters.apply(operation, state);
  },
};
