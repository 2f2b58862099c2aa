import type { JournalView } from '../../../../actors/storage/journal.ts';
import { readTable, remove, TABLES, type Writes } from '../../data/records.ts';
import type { Operation } from '../../messages/operations.ts';
import { OPERATION } from '../../messages/operations.ts';
import type { Transaction } from '../storage/transaction.ts';

/**
 * Takes the place of a node in the `forward` table. A restore stores the operations that were in transit under
 * this name, in the journal of their receiver.
 */
export const RESTORED = 'restored';

/**
 * Delivers the operations that were in transit between shards when the backup was made. They cannot be restored
 * as mailbox entries, because whether they are queued, ignored or rejected depends on their actors.
 */
export class RestoredOperations {
  #numbers: (string | number)[] = [];

  constructor(journal: JournalView, transaction: Transaction, accept: (operation: Operation) => void) {
    // Accepting an operation reads the journal, so finish the scan first.
    for (const [number, operation] of [...readTable(journal, [TABLES.forward, RESTORED], OPERATION)]) {
      accept(operation);
      this.#numbers.push(number);
      transaction.require();
    }
  }

  collect(writes: Writes): void {
    if (this.#numbers.length === 0) return;
    for (const number of this.#numbers) writes?.push(remove([TABLES.forward, RESTORED, number]));
    this.#numbers = [];
  }
}
