import { FOLLOWER_ROLES, LEADER_ROLES } from '../../../machines/two-phase-commit/program.ts';
import type { BuiltInProtocol } from '../shared/built-in-protocol.ts';
import { sampler } from '../transactions/sampler.ts';
import { twoPhaseCommitModel } from './model.ts';
import { twoPhaseCommit } from './simulation.ts';
import { view } from './view.ts';

/** Two-phase commit, whose roles are in machines/two-phase-commit. */
export const protocol: BuiltInProtocol = {
  ...twoPhaseCommit,
  model: twoPhaseCommitModel,
  display: { view, sampler },
  variable: {
    roles: { ...LEADER_ROLES, ...FOLLOWER_ROLES },
    invariants: [
      'a commit has all votes',
      'agreement on the decision',
      'ready keys are locked',
      'responses follow decisions',
    ],
  },
};
