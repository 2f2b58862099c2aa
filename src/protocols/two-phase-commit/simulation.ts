import type { CoordinatorContext } from '../../../machines/two-phase-commit/coordinator/coordinator-context.ts';
import type { ParticipantContext } from '../../../machines/two-phase-commit/participant/participant-context.ts';
import { TWO_PHASE_COMMIT_RULE } from '../../../machines/two-phase-commit/settings.ts';
import { BUILT_IN, RECOVERY_MS_MAX } from '../../tools/simulation/experiment-defaults.ts';
import {
  type Abstraction,
  comparison,
  type LiveActor,
  type LiveActors,
  stateOf,
} from '../../tools/simulation/search/abstraction.ts';
import type { SimulatedProtocol } from '../../tools/simulation/system.ts';
import { ResponsesFollowDecisions } from '../transactions/invariants/responses-follow-decisions.ts';
import {
  TRANSACTION_FAULTS,
  type TransactionProtocol,
  TransactionRoles,
} from '../transactions/transaction-protocol.ts';
import { TransactionSystem } from '../transactions/transaction-system.ts';

const single: TransactionProtocol = {
  coordinator: 'single',
  settings: TWO_PHASE_COMMIT_RULE,
  invariants: () => {
    const answers = new ResponsesFollowDecisions();
    return { disks: [], groups: [answers], reportedCommitted: (id) => answers.reportedCommitted(id) };
  },
  roles: () => new TransactionRoles(['recover']),
};

/**
 * Abstracts the coordinator to whether it has open groups. Abstracts a follower to whether it has voted on a
 * group, its low-water mark relative to the most advanced follower, and its state while joining.
 */
const twoPhaseCommitAbstraction: Abstraction = {
  mostAdvanced: (nodes) => nodes.reduce((first, node) => (markOf(node) > markOf(first) ? node : first)),

  describe: (node, mostAdvanced) => {
    const coordinator = node.get('coordinator') as LiveActor<CoordinatorContext> | undefined;
    if (coordinator !== undefined) {
      const { groups, voting, learner, isPaused, pending } = coordinator.context;
      const learning = learner === undefined ? '' : learner.isActive ? 'teaches' : 'has taught';
      return `${stateOf(coordinator)} ${groups.size > 0} ${voting > 0} ${pending > 0} ${learning} ${isPaused}`;
    }
    const participant = node.get('participant') as LiveActor<ParticipantContext> | undefined;
    if (participant === undefined) return '';
    const { groups, kept, reads, flushing, state } = participant.context;
    const newcomer = node.get('newcomer');
    return [
      state.membership.state,
      newcomer === undefined ? '' : stateOf(newcomer),
      groups.size > 0
        ? [...groups.values()].some(({ vote }) => vote !== undefined)
          ? 'voted'
          : 'asked'
        : '',
      kept.size > 0 ? 'decided' : '',
      reads.size > 0 ? 'reads' : '',
      flushing.length > 0 ? 'flushes' : '',
      comparison(state.mark, markOf(mostAdvanced)),
    ].join(' ');
  },
};

/**
 * Returns a follower's low-water mark: as far as the follower knows, all groups below the mark are finished.
 */
function markOf(node: LiveActors): number {
  const participant = node.get('participant') as LiveActor<ParticipantContext> | undefined;
  return participant?.context.state.mark ?? -1;
}

/**
 * Simulates two-phase commit. No node loses its files by itself, because no other node has a copy of the lost
 * data. If nodes run in memory, the leader never crashes.
 */
export const twoPhaseCommit: SimulatedProtocol = {
  ...BUILT_IN,
  name: '2pc',
  faults: [...TRANSACTION_FAULTS, 'volatile', 'members'],
  recoveryMsMax: RECOVERY_MS_MAX,
  // A follower that has lost its store needs another follower to copy it from.
  sizes: ({ volatile }) => (volatile === undefined ? [2, 2, 2, 3, 3, 3, 3, 3, 4, 4, 7] : [3, 3, 4]),
  abstraction: twoPhaseCommitAbstraction,
  settings: TWO_PHASE_COMMIT_RULE,
  create: (options) => new TransactionSystem(single, options),
};
