import type { JournalKey } from '../../../../../actors/storage/journal.ts';
import { DataCodec } from '../../../../../machines/actor-system/data/codec/data-codec.ts';
import { readValue } from '../../../../../machines/actor-system/data/records.ts';
import { OPERATION, type Operation } from '../../../../../machines/actor-system/messages/operations.ts';
import type { StoredOperation } from '../../../../../machines/actor-system/shard/backend.ts';
import type { InboxRow } from '../database.ts';

/** A shard deletes an inbox row as if it were a record in this table of its journal. */
const INBOX = 'inbox';

const codec = new DataCodec();

export function storedOperationOf(row: InboxRow): StoredOperation {
  return { key: [INBOX, row.id], operation: operationOf(row) };
}

/** Returns the id of the inbox row that a key stands for, if any. */
export function inboxIdOf([table, id]: JournalKey): number | undefined {
  return table === INBOX ? Number(id) : undefined;
}

function operationOf(row: InboxRow): Operation {
  if (row.kind === 'packed') return readValue(row.operation, OPERATION)!;
  const { kind, machine, actor: id, json } = row;
  const value: unknown = json === null ? undefined : JSON.parse(json);
  if (kind === 'start') return { kind, machine, id, data: codec.pack(value) };
  // Only events can be dead letters. This one becomes one, because its actor does not exist.
  const event = kind === 'send' ? value : { type: 'synod.start', input: value };
  return { kind: 'post', machine, id, data: codec.pack(event), path: [] };
}
