import { Evidence } from './evidence.ts';
import type { History } from './history.ts';

/** Counts how often each situation occurs in a history, to show which situations a run has covered. */
export function countSituations(history: History): Record<string, number> {
  const { calls } = history;
  const { positions, actions, invocations, deadLetters, failures, latest, snapshots } = new Evidence(history);
  const count = <Value>(values: Iterable<Value>, matches: (value: Value) => boolean): number =>
    [...values].filter(matches).length;
  const errors = (code: string): number => count(calls, ({ error }) => error?.code === code);
  const entries = (suffix: string): number => count(positions.keys(), (entry) => entry.endsWith(suffix));
  const updates = calls.flatMap((call) => call.updates);
  return {
    senders: new Set(calls.map(({ sender }) => sender)).size,
    calls: calls.length,
    processed: positions.size,
    asks: count(calls, ({ kind, snapshot }) => kind === 'ask' && snapshot !== undefined),
    eventsBetweenActors: entries(':note'),
    timers: entries(':timer'),
    promises: entries(':result'),
    repeatedActions: count(actions.values(), ({ length }) => length > 1),
    repeatedPromises: count(invocations.values(), ({ length }) => length > 1),
    payloadsRead: count(snapshots, ({ snapshot }) => snapshot.context.payload !== undefined),
    timeouts: errors('SYNOD_TIMEOUT'),
    fullMailboxes: errors('SYNOD_MAILBOX_FULL'),
    unknownActors: errors('SYNOD_NO_SUCH_ACTOR'),
    endedActors: errors('SYNOD_ACTOR_ENDED'),
    deadLetters: deadLetters.size,
    supervisedRestarts: count(failures, ({ restarts }) => restarts),
    finalFailures: count(failures, ({ restarts }) => !restarts),
    reusedIds: latest.size - new Set(snapshots.map(({ call }) => call.actor)).size,
    updates: count(updates, ({ kind }) => kind === 'next'),
    resyncs: count(updates, ({ kind }) => kind === 'resync'),
    completions: count(updates, ({ kind }) => kind === 'complete'),
    waits: count(calls, ({ kind, updates }) => kind === 'waitFor' && updates.at(-1)?.kind === 'close'),
  };
}
