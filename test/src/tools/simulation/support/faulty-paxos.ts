import { paxos } from '../../../../../src/protocols/paxos/simulation.ts';
import type { SimulatedProtocol } from '../../../../../src/tools/simulation/system.ts';
import { plantedBug } from './planted-bugs.ts';

/** Multi-Paxos with a planted bug (scouts ignore accepted values), for tests that need a violation. */
export const protocol: SimulatedProtocol = {
  ...paxos,
  name: 'faulty-paxos',
  create: (options) =>
    paxos.create({
      ...options,
      instruments: [plantedBug('a scout ignores previously accepted values')],
    }),
};
