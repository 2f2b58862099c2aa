import type { BuiltInProtocol } from '../shared/built-in-protocol.ts';
import { sampler } from '../transactions/sampler.ts';
import { paxosCommitModel } from './model.ts';
import { paxosCommit } from './simulation.ts';
import { view } from './view.ts';

/** Paxos Commit, whose roles are in machines/paxos-commit. */
export const protocol: BuiltInProtocol = {
  ...paxosCommit,
  model: paxosCommitModel,
  display: { view, sampler },
};
