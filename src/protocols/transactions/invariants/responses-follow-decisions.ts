import { formatId, type TransactionId } from '../../../../machines/shared/transaction-id.ts';
import type { JournalRecord } from '../../../../machines/two-phase-commit/journal.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import type { GroupDiskListener } from '../group-disks.ts';

/**
 * A commit is reported to a client only after the commit of the transaction's group is on disk, either as a
 * COMMIT record or, with presumed commit, as the removal of the BEGIN record.
 */
export class ResponsesFollowDecisions implements GroupDiskListener {
  readonly #committed = new Set<TransactionId>();
  /** The group of each transaction. */
  readonly #groups = new Map<TransactionId, TransactionId>();

  recorded(_disk: string, { group, kind, count }: JournalRecord): void {
    for (let offset = 0; offset < count; offset++) this.#groups.set(group + offset, group);
    if (kind === 'COMMIT') this.#committed.add(group);
  }

  removed(_disk: string, { group, kind }: JournalRecord): void {
    if (kind === 'BEGIN') this.#committed.add(group);
  }

  /** Called when a write transaction is reported to its client as committed. */
  reportedCommitted(id: TransactionId): void {
    const group = this.#groups.get(id);
    if (group === undefined || !this.#committed.has(group))
      throw new Violation(
        'responses follow decisions',
        `${formatId(id)} was reported as committed before the decision was on disk`,
      );
  }
}
