import { type ProtocolView, rolesOf } from '../../tools/inspector/protocol-views.ts';

export const view: ProtocolView = {
  title: 'Eventually consistent store',
  roles: ['router'],
  sampled: 'versions',
  algorithmRoles: ['router'],
  tones: { noPeer: 'bad', somePeers: 'busy', allPeers: 'calm' },
  routine: [
    ...['hello', 'digest', 'linkStates', 'askSeen', 'seen', 'probe', 'receipt'],
    ...['members', 'membersNoted', 'attach', 'attached', 'status', 'eventualStatus'],
  ],
  facts: [],
  data: { role: 'replica', path: ['state', 'versions'] },
  invariantRoles: rolesOf({
    replica: [
      'acknowledged writes are durable',
      'causal order is transitive',
      'dots are unique',
      'kept versions are concurrent',
      'held versions are stored',
    ],
  }),
};
