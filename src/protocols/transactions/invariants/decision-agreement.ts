import { formatId, type TransactionId } from '../../../../machines/shared/transaction-id.ts';
import type { JournalRecord } from '../../../../machines/two-phase-commit/journal.ts';
import type { Decision } from '../../../../machines/two-phase-commit/presumption.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import type { GroupDiskListener } from '../group-disks.ts';

/** Atomicity: all nodes reach the same decision for a group of transactions and never change it. */
export class DecisionAgreement implements GroupDiskListener {
  readonly #decisions = new Map<TransactionId, { readonly decision: string; readonly by: string }>();

  get groups(): number {
    return this.#decisions.size;
  }

  recorded(disk: string, { group, kind, refused }: JournalRecord): void {
    if (kind === 'COMMIT' || kind === 'ABORT')
      this.decided(`the disk of ${disk}`, group, { commits: kind === 'COMMIT', refused });
  }

  /**
   * Called when a node acts on a decision that it received. A node's own decisions count once they are on
   * disk.
   */
  decided(by: string, group: TransactionId, { commits, refused }: Decision): void {
    const decision = commits ? `commits all except [${refused}]` : 'aborts';
    const known = this.#decisions.get(group);
    if (known === undefined) this.#decisions.set(group, { decision, by });
    else if (known.decision !== decision) {
      throw new Violation(
        'agreement on the decision',
        `group ${formatId(group)}: ${known.by} ${known.decision}, but ${by} ${decision}`,
      );
    }
  }

  isDecided(group: TransactionId): boolean {
    return this.#decisions.has(group);
  }
}
