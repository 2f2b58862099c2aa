import type { JournalView, JournalWrite } from '../../../actors/storage/journal.ts';
import type { ActorKey } from '../messages/addresses.ts';
import { START_FIELDS, type StartRecord } from '../messages/attempts/attempt-starts.ts';
import { type Format, PLAIN, tupleOf } from '../messages/format.ts';
import { putOrRemove, readTable, TABLES } from './records.ts';

export interface StoredStart extends StartRecord {
  /** In older data, the record may have outlived its actor, which another one has replaced. */
  readonly incarnation: string;
}

export const STORED_START: Format<StoredStart> = tupleOf<StoredStart>({
  incarnation: PLAIN,
  ...START_FIELDS,
});

export function startWrite(key: ActorKey, child: number, record: StoredStart | undefined): JournalWrite {
  return putOrRemove([TABLES.attemptStart, ...key, child], record, STORED_START);
}

export function readStarts(journal: JournalView, key: ActorKey, incarnation: string): StoredStart[] {
  const all = Array.from(
    readTable(journal, [TABLES.attemptStart, ...key], STORED_START),
    ([, record]) => record,
  );
  return all.filter((record) => record.incarnation === incarnation);
}
