import { pack, unpack } from '../../../actors/encoding/codec.ts';
import type { JournalKey, JournalView } from '../../../actors/storage/journal.ts';
import type { Page } from '../messages/backup-messages.ts';
import { KEPT_TABLES } from './backup-tables.ts';

/** Limits a page to a few milliseconds of the shard's time. A larger record gets a page of its own. */
export const PAGE = { countMax: 2048, bytesMax: 1024 * 1024 };

export type StoredRecord = readonly [key: JournalKey, value: Uint8Array];

/** Returns the page that starts at a key, or the first page. */
export function readPage(journal: JournalView, from: JournalKey | undefined): Page {
  const records: StoredRecord[] = [];
  let bytes = 0;
  for (const [key, value] of recordsFrom(journal, from)) {
    bytes += value.byteLength;
    if (records.length === PAGE.countMax || (bytes > PAGE.bytesMax && records.length > 0))
      return { records: pack(records), next: key };
    // The journal may reuse its buffer.
    records.push([key, new Uint8Array(value)]);
  }
  return { records: pack(records), next: undefined };
}

export function openPage(records: Page['records']): StoredRecord[] {
  return unpack(records) as StoredRecord[];
}

function* recordsFrom(journal: JournalView, from: JournalKey | undefined): Iterable<StoredRecord> {
  const tables = [...KEPT_TABLES.keys()];
  for (const table of tables.slice(from === undefined ? 0 : tables.indexOf(String(from[0])))) {
    const start = from?.[0] === table && from.length > 1 ? from : undefined;
    // A range omits the record whose key is only the name of the table.
    const single = start === undefined ? journal.get([table]) : undefined;
    if (single !== undefined) yield [[table], single];
    yield* journal.range([table], start);
  }
}
