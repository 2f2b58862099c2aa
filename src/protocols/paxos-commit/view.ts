import { type ProtocolView, rolesOf } from '../../tools/inspector/protocol-views.ts';
import { TRANSACTION_DATA, TRANSACTION_ROLES, TRANSACTION_ROUTINE } from '../transactions/view.ts';

export const view: ProtocolView = {
  title: 'Paxos Commit',
  roles: ['coordinator'],
  sampled: 'transactions',
  algorithmRoles: ['coordinator', 'acceptor', 'scout', ...TRANSACTION_ROLES],
  transactionRoles: TRANSACTION_ROLES,
  recoveryStates: ['lostJournal', 'settling'],
  tones: { preempted: 'calm', preVote: 'busy', scouting: 'busy', active: 'lead' },
  routine: ['heartbeat', 'heartbeatReply', 'collect', ...TRANSACTION_ROUTINE],
  facts: [{ label: 'ballot', path: ['highestSeen', 'round'] }],
  data: TRANSACTION_DATA,
  invariantRoles: rolesOf({
    leader: ['a commit has all votes', 'votes are chosen'],
    follower: ['agreement on the decision', 'ready keys are locked', 'votes were cast'],
    acceptor: ['promises are monotonic', 'one value per ballot', 'one vote per slot'],
  }),
  initialWord: { state: 'preempted', word: 'passive' },
};
