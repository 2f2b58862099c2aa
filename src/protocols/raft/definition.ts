import { ROLES } from '../../../machines/raft/program.ts';
import type { BuiltInProtocol } from '../shared/built-in-protocol.ts';
import { raftModel } from './model.ts';
import { sampler } from './sampler.ts';
import { raft } from './simulation.ts';
import { view } from './view.ts';

/** Raft, whose roles are in machines/raft. */
export const protocol: BuiltInProtocol = {
  ...raft,
  model: raftModel,
  display: { view, sampler },
  variable: {
    roles: ROLES,
    invariants: [
      'terms are monotonic',
      'election safety',
      'leader completeness',
      'log matching',
      'state machine safety',
      'commit indexes are justified',
      'committed entries are retained',
      'replies are durable',
      'replies answer requests',
      'confirmed reads are current',
      'leases are respected',
    ],
    claims: { 'election safety': 'leader of term ', 'state machine safety': 'entry ' },
  },
};
