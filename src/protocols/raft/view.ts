import type { ProtocolView } from '../../tools/inspector/protocol-views.ts';
import { LOG_ROUTINE, REPLICATED_DATA } from '../replicated-log/view.ts';

export const view: ProtocolView = {
  title: 'Raft',
  roles: ['server'],
  sampled: 'raft',
  piggybacked: 'commit',
  algorithmRoles: ['server'],
  recoveryStates: ['installing'],
  tones: { lostJournal: 'bad', follower: 'calm', candidate: 'busy', leader: 'lead' },
  routine: ['heartbeat', 'heartbeatReply', 'digests', ...LOG_ROUTINE],
  facts: [
    { label: 'term', path: ['term'] },
    { label: 'committed', path: ['log', 'commitIndex'] },
  ],
  contents: [REPLICATED_DATA],
};
