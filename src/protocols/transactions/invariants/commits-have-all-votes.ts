import { formatId, type TransactionId } from '../../../../machines/shared/transaction-id.ts';
import type { JournalRecord } from '../../../../machines/two-phase-commit/journal.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import { nodeOfDisk } from '../../../tools/simulation/watch/disk-watch.ts';
import type { GroupDiskListener } from '../group-disks.ts';

const NAME = 'a commit has all votes';

interface Ballot {
  readonly participants: readonly string[];
  /** For each node that voted yes, the indexes of the transactions that it rejected. */
  readonly ready: Map<string, readonly number[]>;
}

/**
 * When a COMMIT record reaches a disk, every participant has a yes vote on disk and has rejected none of the
 * committed transactions.
 */
export class CommitsHaveAllVotes implements GroupDiskListener {
  readonly #ballots = new Map<TransactionId, Ballot>();

  recorded(disk: string, { group, kind, participants, refused }: JournalRecord): void {
    if (kind === 'READY') {
      const ballot = this.#ballots.get(group) ?? { participants, ready: new Map() };
      this.#ballots.set(group, ballot);
      ballot.ready.set(nodeOfDisk(disk), refused);
    } else if (kind === 'COMMIT') this.#check(disk, group, refused);
  }

  #check(disk: string, group: TransactionId, refused: readonly number[]): void {
    const { participants = [], ready } = this.#ballots.get(group) ?? {};
    const description = `${disk} committed ${formatId(group)}`;
    if (ready === undefined) throw new Violation(NAME, `${description}, but no node has voted for it`);
    for (const node of participants) {
      const objections = ready.get(node);
      if (objections === undefined)
        throw new Violation(NAME, `${description}, but ${node} has no vote on its disk`);
      const index = objections.find((objection) => !refused.includes(objection));
      if (index !== undefined)
        throw new Violation(NAME, `${description}, but ${node} rejected the transaction at index ${index}`);
    }
  }
}
