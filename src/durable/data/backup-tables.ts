import { FORMAT_4_TABLES } from './migrations/format-4-names.ts';
import { TABLES } from './records.ts';

/**
 * What a restore does with the records of a table.
 *
 * - `actor`, `due`, `summary`, `key`, `mailbox`: each record moves to the shard of its actor, as soon as it is read.
 * - `start`: the same, and the repetition of the attempt becomes a planned one.
 * - `rate`: each record moves to its coordinator.
 * - `shard`: the records describe the shard as a whole. They are held in memory, and merged at the end.
 * - `dropped`: the records are derived from others, or concern clients, which do not survive a restore.
 */
export type Treatment =
  'actor' | 'due' | 'summary' | 'key' | 'mailbox' | 'start' | 'rate' | 'shard' | 'dropped';

const BY_NAME: Readonly<Record<keyof typeof TABLES, Treatment>> = {
  actor: 'actor',
  snapshot: 'actor',
  due: 'due',
  watcher: 'actor',
  failedOperation: 'actor',
  heldResponse: 'actor',
  history: 'actor',
  emitted: 'actor',
  discarded: 'actor',
  offsetFloor: 'shard',
  restoreFloor: 'dropped',
  emittedMax: 'shard',
  limits: 'shard',
  summary: 'summary',
  group: 'dropped',
  member: 'dropped',
  indexed: 'shard',
  term: 'dropped',
  stranded: 'actor',
  machine: 'shard',
  mailbox: 'mailbox',
  session: 'shard',
  sessionCounters: 'shard',
  reply: 'dropped',
  key: 'key',
  keyTime: 'dropped',
  forward: 'shard',
  forwarded: 'shard',
  notice: 'shard',
  reported: 'shard',
  permitEpoch: 'dropped',
  quotaEpoch: 'dropped',
  rate: 'rate',
  rateDue: 'dropped',
  queue: 'actor',
  remoteAttempt: 'dropped',
  attemptStart: 'start',
  unmeasured: 'dropped',
  runs: 'dropped',
  suspect: 'dropped',
  partitions: 'dropped',
};

/** The tables that a restore needs. */
export const KEPT_TABLES: ReadonlyMap<string, Treatment> = new Map([
  ...Object.entries(BY_NAME)
    .filter(([, treatment]) => treatment !== 'dropped')
    .map(([name, treatment]) => [TABLES[name as keyof typeof TABLES], treatment] as const),
  ...FORMAT_4_TABLES.map((table) => [table, 'shard'] as const),
]);
