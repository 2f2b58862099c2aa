import type { Application } from '../../../machines/replication/application/application.ts';
import { declareBuiltIn } from '../../../machines/replication/application/built-in.ts';

/** A ledger entry, consisting of its author and the author's sequence number. */
export type LedgerEntry = readonly [author: string, number: number];

const COUNT = 'count';
const ENTRY = 'entry/';

/**
 * An application that records all operations in order, so that duplicated and missing operations can be
 * detected.
 */
export const ledger: Application<LedgerEntry, number, null, LedgerEntry[]> = {
  name: 'ledger',
  module: import.meta.url,

  apply(entry, state) {
    const count = Number(state.get(COUNT) ?? 0) + 1;
    state.put(COUNT, count);
    state.put(`${ENTRY}${String(count).padStart(8, '0')}`, [...entry]);
    return count;
  },

  query(_, state) {
    return Array.from(state.scan(ENTRY), ([, entry]) => entry as LedgerEntry);
  },
};
declareBuiltIn(ledger);
