import type { Clock } from '../../../actors/core/world.ts';
import type { TransactionId } from '../../../machines/shared/transaction-id.ts';
import type { Transaction } from '../../../machines/two-phase-commit/transaction.ts';
import { checkSerializability } from '../../tools/checks/index.ts';
import { expectOk } from '../../tools/simulation/violation.ts';
import { ClientHistory } from '../replicated-log/client-history.ts';
import { type Attempt, checkReportedOutcomes } from './invariants/reported-outcomes-are-correct.ts';

/** The lengths of the records at one moment. */
export type RecordLengths = Readonly<Record<'transactions' | 'singles' | 'attempts', number>>;

/** All requests of the clients, and their responses. */
export class ClientRecords {
  /** The transactions on lists and registers. */
  readonly transactions: ClientHistory;
  /** The operations on single keys. */
  readonly singles: ClientHistory;
  readonly attempts: Attempt[] = [];

  constructor(clock: Clock) {
    this.transactions = new ClientHistory(clock);
    this.singles = new ClientHistory(clock);
  }

  get lengths(): RecordLengths {
    const { transactions, singles, attempts } = this;
    return { transactions: transactions.length, singles: singles.length, attempts: attempts.length };
  }

  /** Undoes the calls that have completed since a copy was made. Calls that are in flight stay. */
  goBack(lengths: RecordLengths): void {
    goBack(this.transactions, lengths.transactions);
    goBack(this.singles, lengths.singles);
    // Some of these were in doubt in the copy, and may be decided either way.
    for (const { writes } of this.attempts.splice(lengths.attempts))
      this.attempts.push({ writes, outcome: undefined });
  }

  checkHistories(): void {
    this.singles.check();
    const { history, times } = this.transactions.surviving();
    expectOk('strictly serializable', checkSerializability(history, { realTime: true }), times);
  }

  checkOutcomes(applied: ReadonlyMap<TransactionId, Transaction>): void {
    checkReportedOutcomes(this.attempts, applied);
  }
}

/** Every call has a process of its own. */
function goBack(calls: ClientHistory, length: number): void {
  const inFlight = new Set<unknown>();
  for (const { type, process } of calls.surviving().history.events) {
    if (type === 'invoke') inFlight.add(process);
    else inFlight.delete(process);
  }
  calls.goBack(length, (process) => inFlight.has(process));
}
