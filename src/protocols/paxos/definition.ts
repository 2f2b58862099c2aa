import { ROLES } from '../../../machines/paxos/program.ts';
import type { BuiltInProtocol } from '../shared/built-in-protocol.ts';
import { paxosModel } from './model.ts';
import { samplerFor } from './sampler.ts';
import { paxos } from './simulation.ts';
import { view } from './view.ts';

/** Multi-Paxos, whose roles are in machines/paxos. */
export const protocol: BuiltInProtocol = {
  ...paxos,
  model: paxosModel,
  display: { view, sampler: samplerFor(undefined) },
  variable: {
    roles: ROLES,
    invariants: [
      'promises are monotonic',
      'ballots are used once',
      'promises are complete',
      'decisions have votes',
      'one batch per slot',
      'reads are confirmed',
    ],
    claims: { 'one batch per slot': 'entry ' },
  },
};
