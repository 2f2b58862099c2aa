import { type ProtocolView, rolesOf } from '../../tools/inspector/protocol-views.ts';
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
  data: REPLICATED_DATA,
  invariantRoles: rolesOf({
    acceptor: ['promises are monotonic', 'one batch per slot', 'full acceptors fill gaps'],
    leader: ['ballots are used once', 'reads are confirmed'],
    scout: ['promises are complete'],
    commander: ['decisions have votes'],
    replica: ['agreement', 'decisions are applied', 'states follow the log'],
  }),
  initialWord: { state: 'preempted', word: 'passive' },
};
