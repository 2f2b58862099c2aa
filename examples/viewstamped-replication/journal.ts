/*
 * The paper keeps all state in memory, and has a recovery protocol (section 4.3). This replica writes to its journal
 * instead. No message leaves a node before the earlier writes are on disk.
 */
import { decode, type Effect, encode, type ProgramContext, persist } from 'synod/runtime';
import type { Replica, Step, Stored } from './context.ts';
import type { Entry } from './messages.ts';

type Header = Omit<Stored, 'log'> & { opNumber: number };

export const actions = {
  saveView: ({ context }: Step): Effect => save(context, context.log.length),
  saveLastEntry: ({ context }: Step): Effect => save(context, context.log.length - 1),
  /** Must run before the commit number advances, because only the entries above it can have changed. */
  saveLog: ({ context }: Step): Effect => save(context, context.commitNumber),
};

function save({ view, lastNormalView, log, commitNumber }: Replica, from: number): Effect {
  const header: Header = { view, lastNormalView, commitNumber, opNumber: log.length };
  const entries = log
    .slice(from)
    .map((entry, index) => ({ key: ['log', from + index], value: encode(entry) }));
  return persist({ key: ['header'], value: encode(header) }, ...entries);
}

export function restore(journal: ProgramContext['journal']): Stored {
  const bytes = journal.get(['header']);
  if (bytes === undefined) return { view: 0, lastNormalView: 0, log: [], commitNumber: 0 };
  const { opNumber, ...header } = decode<Header>(bytes);
  // A view change can shorten the log, and the records beyond its end stay until they are overwritten.
  const log = [...journal.range(['log'])].slice(0, opNumber).map(([, entry]) => decode<Entry>(entry));
  return { ...header, log };
}
