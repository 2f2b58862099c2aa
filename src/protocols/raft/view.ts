import { type ProtocolView, rolesOf } from '../../tools/inspector/protocol-views.ts';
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
  data: REPLICATED_DATA,
  invariantRoles: rolesOf({
    server: [
      'agreement',
      'terms are monotonic',
      'election safety',
      'leader completeness',
      'log matching',
      'state machine safety',
      'commit indexes are justified',
      'committed entries are retained',
      'replies are durable',
      'replies answer requests',
      'confirmed reads are current',
      'leases are respected',
      'the latest configuration applies',
      'one change at a time',
      'member ids are unique',
      'removed servers do not disturb',
    ],
    replica: ['states follow the log'],
  }),
};
