import type { JournalView } from '../../../../actors/storage/journal.ts';
import { put, readValue, remove, TABLES, type Writes } from '../../data/records.ts';
import type { Totals } from '../../messages/measurements.ts';
import type { Transaction } from './transaction.ts';

const KEY = [TABLES.unmeasured];

/**
 * Counts interruptions for the metrics. The counts that no scrape has read yet pass on to the shard's next run, because
 * another crash or a move often follows within the interval of the scrapes.
 */
export class InterruptionTotals {
  readonly #totals: Totals;
  readonly #transaction: Transaction;
  /** By machine. */
  readonly #unmeasured: Map<string, number>;
  #hasChanged = false;

  constructor(journal: JournalView, transaction: Transaction, totals: Totals) {
    this.#totals = totals;
    this.#transaction = transaction;
    this.#unmeasured = new Map(readValue<[string, number][]>(journal.get(KEY)));
    for (const [label, count] of this.#unmeasured)
      totals.add({ name: 'interruption', label, values: [count] });
  }

  increment(machine: string): void {
    this.#totals.increment('interruption', machine);
    this.#unmeasured.set(machine, (this.#unmeasured.get(machine) ?? 0) + 1);
    this.#noteChanged();
  }

  noteMeasured(): void {
    if (this.#unmeasured.size === 0) return;
    this.#unmeasured.clear();
    this.#noteChanged();
  }

  collect(writes: Writes): void {
    if (this.#hasChanged)
      writes?.push(this.#unmeasured.size === 0 ? remove(KEY) : put(KEY, [...this.#unmeasured]));
    this.#hasChanged = false;
  }

  #noteChanged(): void {
    this.#hasChanged = true;
    this.#transaction.require();
  }
}
