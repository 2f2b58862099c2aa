import { type Packable, packable } from '../../../actors/storage/cache/record-payload.ts';
import type { ReadableState } from '../application/application.ts';
import { bytesOfWrite } from './messages.ts';
import type { KeyRange } from './range-index.ts';

/** After an application's name, makes a query an {@link EntriesQuery}, which the replica answers itself. */
export const ENTRIES = ':entries';

const PAGE_BYTES_MAX = 512 * 1024;

export interface EntriesQuery extends KeyRange {
  readonly from: string;
}

export interface EntryPage {
  /** The number of operations that the application had applied. */
  readonly position: number;
  /** The values are encoded, because they may be nested as deeply as a whole response. */
  readonly entries: readonly (readonly [key: string, value: Packable])[];
  /** The first key of the next page. Undefined on the last page. */
  readonly next?: string;
}

/** Returns the application whose data a query reads. */
export function queriedApplication(name: string): string {
  return name.endsWith(ENTRIES) ? name.slice(0, -ENTRIES.length) : name;
}

export function pageOf(state: ReadableState, position: number, query: EntriesQuery): EntryPage {
  if (!query.isPrefix) {
    const value = state.get(query.key);
    return { position, entries: value === undefined ? [] : [[query.key, packable(value)]] };
  }
  const entries: [string, Packable][] = [];
  let bytes = 0;
  for (const [key, value] of state.scan(query.key, query.from)) {
    if (bytes > PAGE_BYTES_MAX) return { position, entries, next: key };
    entries.push([key, packable(value)]);
    bytes += bytesOfWrite(entries.at(-1)!);
  }
  return { position, entries };
}
