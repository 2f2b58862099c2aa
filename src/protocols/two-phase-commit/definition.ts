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
};
