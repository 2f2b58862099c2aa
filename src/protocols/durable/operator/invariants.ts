import type { RetentionSettings } from '../../../durable/settings.ts';
import type { ActorInvariant } from '../invariants/invariant.ts';
import { END } from './ticket-machine.ts';
import type { TicketScript } from './ticket-script.ts';

/** What the invariants of the operator workload are checked against. */
export interface Tickets {
  readonly scripts: readonly TicketScript[];
  /** The log of each ticket that still exists. */
  readonly logs: ReadonlyMap<string, readonly string[]>;
  /** The idempotency key of each run of a promise, by task. */
  readonly runs: ReadonlyMap<string, readonly string[]>;
  readonly retention: RetentionSettings;
  readonly hadStaleOwner: boolean;
}

export const A_LISTING_YIELDS_EACH_ACTOR_ONCE = 'A listing yields each actor once';

/** Yields each entry that a ticket should have logged and has not. A ticket that was left failed may lack some. */
function* missingEntries({ scripts, logs }: Tickets): Iterable<readonly [TicketScript, string]> {
  for (const script of scripts)
    for (const entry of script.ending === 'error' ? [] : script.expected)
      if (logs.get(script.id)?.includes(entry) === false) yield [script, entry];
}

const aSkippedEventHasNoEffect: ActorInvariant<Tickets> = {
  name: 'A skipped event has no effect',
  *violations({ scripts, logs }) {
    for (const { id, skipped } of scripts)
      for (const entry of skipped)
        if (logs.get(id)?.includes(entry)) yield `${entry} was skipped, but is in the log`;
  },
};

const aReplySurvivesAFailure: ActorInvariant<Tickets> = {
  name: 'A reply survives a failure',
  *violations(tickets) {
    for (const [{ id, tasks }, entry] of missingEntries(tickets)) {
      const task = entry.slice(0, -END.length);
      // A ticket that has lost the event that starts the task has sent no request.
      const hasAsked = tasks.get(task)?.kind === 'request' && tickets.logs.get(id)!.includes(task);
      if (entry.endsWith(END) && hasAsked)
        yield `${entry} is missing, so the ticket has not received its reply`;
    }
  },
};

const anAcknowledgedEventSurvivesAFailure: ActorInvariant<Tickets> = {
  name: 'An acknowledged event survives a failure',
  *violations(tickets) {
    for (const [{ id, acknowledged }, entry] of missingEntries(tickets))
      if (acknowledged.has(entry)) yield `${entry} was acknowledged, but is missing from the log of ${id}`;
  },
};

const aRetriedEventTakesEffectOnce: ActorInvariant<Tickets> = {
  name: 'A retried event takes effect once',
  *violations(tickets) {
    for (const [{ id }, entry] of missingEntries(tickets)) yield `${entry} is missing from the log of ${id}`;
    for (const { id, expected } of tickets.scripts)
      for (const [entry, { length }] of Map.groupBy(tickets.logs.get(id) ?? [], String))
        if (length > 1 || !expected.has(entry))
          yield `${entry} is in the log ${length} times instead of ${Number(expected.has(entry))}`;
  },
};

const aStoredResultIsNotComputedAgain: ActorInvariant<Tickets> = {
  name: 'A stored result is not computed again',
  *violations({ scripts, runs, hadStaleOwner }) {
    if (hadStaleOwner) return;
    for (const { runsUntilStored } of scripts)
      for (const [task, count] of runsUntilStored)
        if ((runs.get(task)?.length ?? 0) > count)
          yield `the promise of ${task} ran after its result was stored`;
  },
};

const aRetryKeepsIdempotencyKeys: ActorInvariant<Tickets> = {
  name: 'A retry keeps idempotency keys',
  *violations({ runs }) {
    for (const [task, keys] of runs)
      if (new Set(keys).size > 1) yield `the promise of ${task} ran with the keys ${keys.join(' and ')}`;
    for (const [key, tasks] of Map.groupBy(runs.keys(), (task) => runs.get(task)![0]!))
      if (tasks.length > 1) yield `the promises of ${tasks.join(' and ')} share the key ${key}`;
  },
};

const retentionRemovesExpiredActors: ActorInvariant<Tickets> = {
  name: 'Retention removes only expired actors',
  *violations({ scripts, logs, retention }) {
    for (const { id, kind, ending, activeMs, missingMs } of scripts) {
      const keptMs = ending === 'done' ? retention.doneMs : retention.failedMs;
      // The time of an actor's end is stored in whole milliseconds.
      if (missingMs !== undefined && (kind === 'sturdy' || missingMs < activeMs! + keptMs - 1))
        yield `${id} was active at ${activeMs} ms and missing at ${missingMs} ms, but must be kept for ${keptMs} ms`;
      const hasExpired = ending !== 'active' && Number.isFinite(keptMs);
      if ((hasExpired || ending === 'stopped') && logs.has(id))
        yield `${id} is ${ending}, but was not removed`;
      if (ending === 'active' && missingMs === undefined && !logs.has(id))
        yield `${id} was removed while it was active`;
    }
  },
};

export const OPERATOR_INVARIANTS: readonly ActorInvariant<Tickets>[] = [
  aSkippedEventHasNoEffect,
  aReplySurvivesAFailure,
  anAcknowledgedEventSurvivesAFailure,
  aRetriedEventTakesEffectOnce,
  aStoredResultIsNotComputedAgain,
  aRetryKeepsIdempotencyKeys,
  retentionRemovesExpiredActors,
];
