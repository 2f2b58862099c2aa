import type { ProtocolView } from '../../tools/inspector/protocol-views.ts';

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
  contents: [{ title: 'Data', role: 'replica', path: ['state', 'versions'] }],
};
