import { limitsOf } from '../../data/stored-limits.ts';
import { ActorIndex } from '../state/actor-index.ts';
import { ActorRows } from '../state/actor-rows.ts';
import { Directory } from '../state/directory.ts';
import { EventLogs, emittedMaxOf } from '../state/event-logs.ts';
import { Histories } from '../state/histories.ts';
import { MailboxEntries } from '../state/mailbox-entries.ts';
import { IndexRepair } from '../state/migrations/index-repair.ts';

import type { Setup } from './setup.ts';
import type { WithStorage } from './storage.ts';

export type WithState = ReturnType<typeof assembleState>;

/** Creates the directory of actors, and the tables that it keeps up to date. */
export function assembleState({ options }: Setup, parts: WithStorage) {
  const { backend, settings, run, timeMs } = options;
  const { isDurable, mayHaveUnindexedRuns } = backend;
  const { clock, transaction, durability, records, machines, replies, reads, mail, journal } = parts;
  const { nonce, arrivals } = parts;
  const entries = new MailboxEntries(journal, mail, {
    nonce,
    arrivals,
    startMs: backend.startMs ?? timeMs(),
  });
  for (const caller of mail.callers.splice(0)) replies.expect(caller);
  const rows: ActorRows = new ActorRows(backend.actorTable, transaction, {
    inMemory: (key) => directory.inMemory(key),
    hasAttributesFunction: (machine) => machines.attributesOf(machine)?.signature !== undefined,
  });
  if (backend.actorTable !== undefined) backend.actorTable.onChange = () => clock.requestTurn();
  const index = new ActorIndex(journal, transaction, timeMs, rows);
  const repair = new IndexRepair({
    reads,
    records,
    index,
    transaction,
    run,
    mayHaveUnindexedRuns,
    timeMs,
  });
  const { keysMs, historyMax } = limitsOf(journal, settings, isDurable);
  const history = settings.history && { ...settings.history, eventsMax: historyMax };
  const histories = new Histories({ history, durability }, timeMs);
  const eventsMax = emittedMaxOf(journal, settings) || undefined;
  const logs = new EventLogs({ journal, transaction, clock, eventsMax, durability, nonce });
  const directory = new Directory({
    logs,
    records: isDurable ? records : undefined,
    entries,
    index,
    repair,
    histories,
    transaction,
    reads,
    replies,
  });
  return { ...parts, entries, rows, index, repair, keysMs, history, histories, eventsMax, logs, directory };
}
