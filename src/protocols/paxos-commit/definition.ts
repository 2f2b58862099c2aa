import { rolesAmong } from '../../../machines/paxos-commit/program.ts';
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
  variable: {
    get roles() {
      return rolesAmong([]);
    },
    invariants: [
      'a commit has all votes',
      'agreement on the decision',
      'ready keys are locked',
      'promises are monotonic',
      'votes are chosen',
      'votes were cast',
    ],
  },
};
