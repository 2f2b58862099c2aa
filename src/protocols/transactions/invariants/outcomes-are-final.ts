import { formatId, type TransactionId } from '../../../../machines/shared/transaction-id.ts';
import type { JournalRecord } from '../../../../machines/two-phase-commit/journal.ts';
import type { Decision } from '../../../../machines/two-phase-commit/presumption.ts';
import type { Transaction } from '../../../../machines/two-phase-commit/transaction.ts';
import { unpackGroup } from '../../../../machines/two-phase-commit/transaction-bytes.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import type { GroupDiskListener } from '../group-disks.ts';

/** The outcomes which promise that a transaction does not commit later. */
export type FinalOutcome = 'aborted' | 'unknown';

/**
 * A transaction that was reported as aborted never commits. One that was reported as unknown commits only if all
 * followers had already voted, because only then does every read wait for its decision.
 */
export class OutcomesAreFinal implements GroupDiskListener {
  /** The reported outcomes, by the writes of their transactions. */
  readonly #outcomes = new Map<string, FinalOutcome>();
  /** The transactions that got a vote after their outcome was reported. */
  readonly #votedLate = new Set<TransactionId>();

  reported(writes: Transaction['writes'], outcome: FinalOutcome): void {
    // Only values are unique, so a transaction that writes none cannot be recognized.
    if (writes.some(([, value]) => value !== null)) this.#outcomes.set(JSON.stringify(writes), outcome);
  }

  recorded(_disk: string, { group, kind, transactions }: JournalRecord): void {
    if (kind !== 'READY') return;
    for (const [index, { writes }] of unpackGroup(transactions).entries())
      if (this.#outcomes.has(JSON.stringify(writes))) this.#votedLate.add(group + index);
  }

  /** Called when a follower applies a decision. */
  wrote(group: TransactionId, contents: readonly Transaction[], { commits, refused }: Decision): void {
    for (const [index, { writes }] of contents.entries()) {
      if (!commits || refused.includes(index)) continue;
      const json = JSON.stringify(writes);
      const outcome = this.#outcomes.get(json);
      if (outcome !== 'aborted' && !this.#votedLate.has(group + index)) continue;
      throw new Violation(
        'outcomes are final',
        `${json} was reported as ${outcome}, but committed later as ${formatId(group + index)}`,
      );
    }
  }
}
