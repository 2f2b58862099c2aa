import type { ContentView } from '../../tools/inspector/protocol-views.ts';

export const TRANSACTION_DATA: ContentView = {
  role: 'participant',
  path: ['state', 'store'],
};

export const TRANSACTION_ROLES: readonly string[] = ['leader', 'follower'];
export const TRANSACTION_ROUTINE: readonly string[] = [
  'status',
  'coordinatorStatus',
  'participantStatus',
  'open',
  'opened',
  'END',
];
