import type { ProtocolView } from '../../tools/inspector/protocol-views.ts';
import { LOG_ROUTINE, REPLICATED_DATA } from '../replicated-log/view.ts';

export const view: ProtocolView = {
  title: 'Multi-Paxos',
  roles: ['leader'],
  sampled: 'paxos',
  piggybacked: 'decision',
  algorithmRoles: ['leader', 'acceptor', 'scout', 'commander'],
  recoveryStates: ['lostJournal', 'installing'],
  tones: { preempted: 'calm', preVote: 'busy', scouting: 'busy', active: 'lead' },
  routine: ['heartbeat', 'progress', 'askProgress', ...LOG_ROUTINE],
  facts: [{ label: 'ballot', path: ['highestSeen', 'round'] }],
  contents: [REPLICATED_DATA],
};
