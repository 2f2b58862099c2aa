import { SIMULATED_PROTOCOLS } from '../../../src/protocols/index.ts';

/** A protocol whose every run fails with an unexpected error instead of a violation. */
export const protocol = {
  ...SIMULATED_PROTOCOLS.paxos,
  create(): never {
    throw new Error('planted');
  },
};
