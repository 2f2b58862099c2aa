import type { JournalWrite } from '../../../actors/storage/journal.ts';
import { keyOf, uniqueName } from '../messages/addresses.ts';
import { listOf, PLAIN, tupleOf } from '../messages/format.ts';
import type { ActorStatus, StateText } from '../messages/summary.ts';
import { put, readValue } from './records.ts';

/** A change of an actor's row in the table that applications query. Without `status`, the row is deleted. */
export interface ActorRow {
  readonly machine: string;
  readonly id: string;
  readonly status?: ActorStatus | undefined;
  readonly state?: StateText | undefined;
  readonly enteredAt?: number | undefined;
  /** As JSON. If undefined, the row keeps its attributes. */
  readonly attributes?: string | undefined;
}

/** What one commit of a shard changes in that table. */
export interface TableChanges {
  /** Increases each time that the table is turned on. */
  readonly epoch: number;
  /** Whether every actor of the shard has its row after this commit. */
  readonly isFilled: boolean;
  /** At most one for each actor. */
  readonly rows: readonly ActorRow[];
}

const TABLE_CHANGES = tupleOf<TableChanges>({
  epoch: PLAIN,
  isFilled: PLAIN,
  rows: listOf(
    tupleOf<ActorRow>({
      machine: PLAIN,
      id: PLAIN,
      status: PLAIN,
      state: PLAIN,
      enteredAt: PLAIN,
      attributes: PLAIN,
    }),
  ),
});

/** A shard commits its changes as if they were a record with this key, which the backend does not store. */
const KEY = 'actorTable';

export function tableWrite(changes: TableChanges): JournalWrite {
  return put([KEY], changes, TABLE_CHANGES);
}

/** Returns undefined for any other write. */
export function tableChangesIn(
  key: readonly unknown[],
  value: Uint8Array | undefined,
): TableChanges | undefined {
  return key[0] === KEY ? readValue(value, TABLE_CHANGES) : undefined;
}

/** Adds a row to those of earlier changes, by the unique name of their actor. */
export function addRow(rows: Map<string, ActorRow>, row: ActorRow): void {
  const name = uniqueName(keyOf(row));
  const attributes = row.status && (row.attributes ?? rows.get(name)?.attributes);
  rows.set(name, attributes === row.attributes ? row : { ...row, attributes });
}

/** Returns the changes of consecutive commits as those of one. The rows of an earlier epoch are obsolete. */
export function mergedChanges(all: readonly TableChanges[]): TableChanges | undefined {
  if (all.length <= 1) return all[0];
  const { epoch } = all.at(-1)!;
  const current = all.filter((changes) => changes.epoch === epoch);
  const rows = new Map<string, ActorRow>();
  for (const changes of current) for (const row of changes.rows) addRow(rows, row);
  return { epoch, isFilled: current.some(({ isFilled }) => isFilled), rows: [...rows.values()] };
}
