import { addressOf } from '../../../actors/core/address.ts';
import { CLIENTS } from '../../../actors/core/host.ts';
import type { SetMembers } from '../../../machines/raft/messages.ts';
import { raftProgram } from '../../../machines/raft/program.ts';
import type { ModelOperation, ProtocolModel } from '../../tools/model-checker/protocol-model.ts';
import { watchActions } from '../../tools/simulation/watch/instrumented-program.ts';
import {
  APPLICATIONS,
  claimApplied,
  isInState,
  NEVER_MS,
  REPLICATED_REGISTER,
} from '../replicated-log/model.ts';
import { forRaft } from '../shared/instruments.ts';
import { TermsAreMonotonic } from './invariants/terms-are-monotonic.ts';
import { ServerDisks } from './server-disks.ts';

export const raftModel: ProtocolModel = {
  ...REPLICATED_REGISTER,
  name: 'raft',
  program: (nodes) =>
    raftProgram({
      nodes,
      applications: APPLICATIONS,
      // A leader's heartbeats and retries are due at the same time, and stores are never written.
      settings: { heartbeatMs: 60, retryMs: 60, electionSpreadMs: 90, writeBehindMs: NEVER_MS },
    }),
  claims: (claim) => [
    forRaft((program) =>
      watchActions(program, 'server', ['becomeLeader'], ({ context }) =>
        claim(`leader of term ${context.term}`, program.node),
      ),
    ),
    claimApplied(claim),
  ],
  isLeading: (node) => isInState(node, 'leader'),
  watchers: () => [new ServerDisks([new TermsAreMonotonic()])],
  moments: ['leaderContactMs', 'lastActiveMs', 'askedSnapshotMs', 'roundsMs', 'leaseUntilMs', 'sinceMs'],
};

/**
 * Raft with a membership change after the first write, which removes the first and the last node from the
 * voters.
 */
export const raftMembersModel: ProtocolModel = {
  ...raftModel,
  name: 'raft-members',
  operations: (count, nodes) => {
    const [first, ...others] = raftModel.operations(Math.max(0, count - 1), nodes);
    return first === undefined ? [] : [first, change(nodes.slice(1, -1)), ...others];
  },
};

/**
 * Creates a membership change. The message has no response, because administrators poll the cluster status
 * instead.
 */
function change(voters: readonly string[]): ModelOperation {
  const message: SetMembers = { type: 'setMembers', voters };
  return {
    name: `make ${voters.join(', ')} the voters`,
    role: 'server',
    client: addressOf(CLIENTS, 'administrator'),
    message,
    unanswered: undefined,
    outcomeOf: () => undefined,
  };
}
