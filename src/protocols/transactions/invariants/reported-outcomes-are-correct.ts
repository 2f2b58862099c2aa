import type { TransactionId } from '../../../../machines/shared/transaction-id.ts';
import type { Transaction } from '../../../../machines/two-phase-commit/transaction.ts';
import { Violation } from '../../../tools/simulation/violation.ts';

/**
 * A write transaction and the outcome reported to its client, which is undefined if the outcome is unknown.
 */
export interface Attempt {
  readonly writes: Transaction['writes'];
  readonly outcome: 'committed' | 'aborted' | undefined;
}

interface Counts {
  committed: number;
  unknown: number;
  happened: number;
}

/**
 * Checks, after all transactions are decided, that the outcomes reported to clients are true. A transaction
 * reported as committed was applied exactly once, a transaction reported as aborted was not applied, and a
 * transaction with an unknown outcome was applied at most once. No other transaction was applied.
 */
export function checkReportedOutcomes(
  attempts: readonly Attempt[],
  applied: ReadonlyMap<TransactionId, Transaction>,
): void {
  // Transactions are identified by their writes. Only delete-only transactions can have identical writes.
  const counts = new Map<string, Counts>();
  const countsOf = (writes: Transaction['writes']) => {
    const json = JSON.stringify(writes);
    const known = counts.get(json) ?? { committed: 0, unknown: 0, happened: 0 };
    counts.set(json, known);
    return known;
  };
  for (const { writes, outcome } of attempts) {
    if (writes.length === 0) continue;
    if (outcome === 'committed') countsOf(writes).committed += 1;
    else if (outcome === undefined) countsOf(writes).unknown += 1;
  }
  for (const { writes } of applied.values()) if (writes.length > 0) countsOf(writes).happened += 1;
  for (const [json, { committed, unknown, happened }] of counts) {
    if (happened >= committed && happened <= committed + unknown) continue;
    const reported = `${json} was reported ${committed} times as committed and ${unknown} times as unknown`;
    throw new Violation('reported outcomes are correct', `${reported}, but was applied ${happened} times`);
  }
}
