/*
 * Needed by the data of formats 4 to 6, which has no index.
 * `Directory.setTerms` also relies on the summaries that `remember` keeps, so those must outlive this file.
 */
import type { ActorRecord } from '../../../data/actor-record.ts';
import { TABLES, type Writes } from '../../../data/records.ts';
import { summaryOfStored } from '../../../data/stored-snapshot.ts';
import { type ActorKey, uniqueName } from '../../../messages/addresses.ts';
import { type Summary, withTerms } from '../../../messages/summary.ts';
import type { ShardBackend } from '../../backend.ts';
import type { ActorRecords } from '../../storage/actor-records.ts';
import type { Reads } from '../../storage/reads.ts';
import type { Transaction } from '../../storage/transaction.ts';
import type { ActorIndex } from '../actor-index.ts';
import { type IndexProgress, progressWrite, type RepairPosition, readProgress } from '../index-records.ts';

/** Limits the work per commit, so that the shard keeps serving calls. */
const BUILD_BATCH = { countMax: 1000, bytesMax: 8 * 1024 * 1024 };
/**
 * No call waits for the check of an existing index, but each waits for the current batch. A check also follows an
 * election whose winner never committed, because that leaves the same gap in the run numbers.
 */
const CHECK_BATCH = { countMax: 100, bytesMax: 1024 * 1024 };

interface IndexRepairOptions {
  readonly reads: Reads;
  readonly records: ActorRecords;
  readonly index: ActorIndex;
  readonly transaction: Transaction;
  readonly run: number;
  readonly mayHaveUnindexedRuns: ShardBackend['mayHaveUnindexedRuns'];
  readonly timeMs: () => number;
}

/**
 * Indexes, in the background, the actors that a release without an index has stored. That is necessary after an
 * upgrade, and whenever such a release may have written the data between two runs that have one.
 */
export class IndexRepair {
  readonly #options: IndexRepairOptions;
  #progress: IndexProgress;
  #isChanged: boolean;
  #isWaiting = false;
  /** The summaries of actors that are not in memory, until they can be read from the journal. */
  readonly #unsettled = new Map<string, Summary | undefined>();

  constructor(options: IndexRepairOptions) {
    this.#options = options;
    const { reads, records, transaction, run, mayHaveUnindexedRuns } = options;
    const stored = readProgress(reads.journal);
    const isMaintained = stored !== undefined && (!mayHaveUnindexedRuns || stored.run === run - 1);
    const isEmpty = stored === undefined && records.isEmpty();
    this.#progress = {
      run,
      isBuilt: stored?.isBuilt ?? isEmpty,
      position: isMaintained ? stored.position : isEmpty ? undefined : { table: TABLES.actor },
    };
    this.#isChanged = stored?.run !== run;
    if (this.#isChanged) transaction.require();
  }

  /** Whether the index includes every actor. */
  get isBuilt(): boolean {
    return this.#progress.isBuilt;
  }

  /**
   * Returns the summary of an id that is not in memory. During a pass, first corrects the index if it disagrees
   * with the record.
   */
  summaryOf(key: ActorKey, record: ActorRecord | undefined): Summary | undefined {
    const { records, index, timeMs } = this.#options;
    if (this.#unsettled.size > 0 && this.#unsettled.has(uniqueName(key)))
      return this.#unsettled.get(uniqueName(key));
    if (this.#progress.position === undefined) return record && records.summary(key);
    const stored = records.summary(key);
    const actual = record && withTerms(summaryOfStored(record, timeMs()), stored?.terms);
    if (actual?.status === stored?.status && actual?.state === stored?.state) return stored;
    index.replace(key, stored, actual);
    this.remember(key, actual);
    return actual;
  }

  /** Keeps the new summary of an actor that is not in memory, until the journal has it. */
  remember(key: ActorKey, summary: Summary | undefined): void {
    const { records, transaction } = this.#options;
    const name = uniqueName(key);
    this.#unsettled.set(name, summary);
    transaction.afterDurable(() => {
      records.settle();
      if (this.#unsettled.get(name) === summary) this.#unsettled.delete(name);
    });
  }

  /** Continues the pass. Called on every turn. The summary of an actor in memory is already correct. */
  advance(isInMemory: (key: ActorKey) => boolean): void {
    const { position, run } = this.#progress;
    if (position === undefined || this.#isWaiting) return;
    const { reads, records, transaction } = this.#options;
    const { table, after } = position;
    records.settle();
    const batch = this.isBuilt ? CHECK_BATCH : BUILD_BATCH;
    const probe = (): void => {
      let left = batch.countMax;
      for (const key of records.keys(table, after)) {
        if (left-- === 0) return;
        records.probe(key);
      }
    };
    // The range also includes the last key of the previous batch and the first key of the next.
    if (!reads.isReady(probe, batch.countMax + 2)) return;
    let count = 0;
    let bytes = 0;
    let last: ActorKey | undefined;
    let isLast = true;
    for (const key of records.keys(table, after)) {
      isLast = count++ < batch.countMax && bytes < batch.bytesMax;
      if (!isLast) break;
      last = key;
      if (isInMemory(key)) continue;
      const record = records.actor(key)?.record;
      bytes += record?.snapshot?.byteLength ?? 0;
      // The actors that exist were compared in the first part of the pass.
      if (table === TABLES.summary && record !== undefined) continue;
      this.summaryOf(key, record);
    }
    // Only an index that was built before can have entries for actors that no longer exist.
    const nextTable: RepairPosition | undefined =
      table === TABLES.actor && this.isBuilt ? { table: TABLES.summary } : undefined;
    this.#progress = {
      run,
      isBuilt: this.isBuilt || isLast,
      position: isLast ? nextTable : { table, after: last },
    };
    this.#isChanged = true;
    this.#isWaiting = true;
    transaction.afterDurable(() => {
      this.#isWaiting = false;
    });
  }

  collect(writes: Writes): void {
    if (this.#isChanged) writes?.push(progressWrite(this.#progress));
    this.#isChanged = false;
  }
}
