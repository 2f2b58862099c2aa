import type { ProtocolView } from '../../tools/inspector/protocol-views.ts';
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
  contents: [TRANSACTION_DATA],
};
