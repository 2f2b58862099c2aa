import type { JournalKey, JournalView } from '../../../../actors/storage/journal.ts';
import { readValue, remove, TABLES, type Writes } from '../../data/records.ts';
import type { Operation } from '../../messages/operations.ts';
import { OPERATION } from '../../messages/operations.ts';
import type { StoredOperation } from '../backend.ts';
import type { Transaction } from '../storage/transaction.ts';

/**
 * Takes the place of a node in the `forward` table. A restore stores the operations that were in transit under
 * this name, in the journal of their receiver. The key of an operation from an inbox ends with the time of its writing,
 * in whole milliseconds and then microseconds, and then with its place in microseconds. Older backups lack that place.
 */
export const RESTORED = 'restored';

const REJECTED = 'synod.rejected';

/**
 * Returns an operation that only becomes a dead letter. It addresses a child that does not exist, so that an earlier
 * release, which may find it in a backup, does not deliver it either.
 */
export function rejectedOperation(machine: string, id: string, data: Uint8Array): Operation {
  return { kind: 'post', machine, id, data, path: [REJECTED] };
}

export function isRejected(operation: Operation): boolean {
  return operation.kind === 'post' && operation.path[0] === REJECTED;
}

/** Returns the operations that were in transit between shards when the backup was made. */
export function restoredOperationsIn(journal: JournalView): StoredOperation[] {
  return Array.from(journal.range([TABLES.forward, RESTORED]), ([key, bytes]) => ({
    key,
    operation: readValue(bytes, OPERATION)!,
    writtenMs: key[3] as number | undefined,
    acceptedMs: placeMsIn(key),
  }));
}

function placeMsIn([, , , ms, microseconds, place]: JournalKey): number | undefined {
  if (place !== undefined) return Number(place) / 1000;
  return microseconds === undefined ? undefined : Number(ms) + Number(microseconds) / 1000;
}

/**
 * Accepts operations that someone else has stored for the shard, and deletes them in the same transaction. They cannot
 * be stored as mailbox entries, because whether they are queued, ignored or rejected depends on their actors.
 */
export class StoredOperations {
  readonly #transaction: Transaction;
  readonly #accept: (stored: StoredOperation) => void;
  readonly #accepted: StoredOperation['key'][] = [];

  constructor(transaction: Transaction, accept: (stored: StoredOperation) => void) {
    this.#transaction = transaction;
    this.#accept = accept;
  }

  accept(operations: readonly StoredOperation[]): void {
    for (const stored of operations) {
      this.#accept(stored);
      this.#accepted.push(stored.key);
      this.#transaction.require();
    }
  }

  collect(writes: Writes): void {
    if (this.#accepted.length > 0) for (const key of this.#accepted.splice(0)) writes?.push(remove(key));
  }
}
