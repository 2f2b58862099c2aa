import type { ContentView } from '../../tools/inspector/protocol-views.ts';

export const REPLICATED_DATA: ContentView = {
  role: 'replica',
  path: ['state', 'data'],
};

export const LOG_ROUTINE: readonly string[] = [
  'status',
  'replicaStatus',
  'leaderStatus',
  'follow',
  'followed',
  'pollFeed',
  'feedEntries',
  'programPing',
  'programPong',
];
