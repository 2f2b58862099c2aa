import { formatId, type TransactionId } from '../../../../machines/shared/transaction-id.ts';
import type { Decision } from '../../../../machines/two-phase-commit/presumption.ts';
import type { Transaction, Value } from '../../../../machines/two-phase-commit/transaction.ts';
import { Violation } from '../../../tools/simulation/violation.ts';

/** A transaction id always refers to the same transaction on all followers. */
export class ReplicasAgree {
  /** All transactions that any follower has applied. */
  readonly applied = new Map<TransactionId, Transaction>();
  readonly #serialized = new Map<TransactionId, string>();

  wrote(group: TransactionId, contents: readonly Transaction[], { commits, refused }: Decision): void {
    if (!commits) return;
    contents.forEach((transaction, index) => {
      if (!refused.includes(index)) this.#apply(group + index, transaction);
    });
  }

  /** Forgets all but the first `count` applied transactions, because the disks have been restored from a copy. */
  goBack(count: number): void {
    for (const id of [...this.applied.keys()].slice(count)) {
      this.applied.delete(id);
      this.#serialized.delete(id);
    }
  }

  /** Returns the expected content of the stores, which results from all applied transactions in id order. */
  state(): Map<string, readonly [TransactionId, Value]> {
    const state = new Map<string, readonly [TransactionId, Value]>();
    for (const [id, { writes }] of [...this.applied].sort(([a], [b]) => a - b)) {
      for (const [key, value] of writes) {
        if (value === null) state.delete(key);
        else state.set(key, [id, value]);
      }
    }
    return state;
  }

  #apply(id: TransactionId, transaction: Transaction): void {
    const json = JSON.stringify(transaction);
    const known = this.#serialized.get(id);
    if (known === undefined) {
      this.#serialized.set(id, json);
      this.applied.set(id, transaction);
    } else if (known !== json) {
      throw new Violation(
        'replicas agree',
        `transaction ${formatId(id)} has two different contents: ${known} and ${json}`,
      );
    }
  }
}
