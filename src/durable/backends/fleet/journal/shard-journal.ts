import { encodeKey } from '../../../../../actors/encoding/key-bytes.ts';
import type {
  Journal,
  JournalKey,
  JournalRequest,
  JournalWrite,
  OnDemand,
} from '../../../../../actors/storage/journal.ts';
import { Queue } from '../../../../../machines/shared/queue.ts';
import { mergedChanges, type TableChanges, tableChangesIn } from '../../../data/actor-row.ts';
import {
  type Fence,
  type LoadedRanges,
  type RowCheck,
  type ShardCommit,
  type ShardLoad,
  sequenceAfter,
} from '../database.ts';
import { inboxIdOf } from '../exchange/inbox.ts';
import { RecordCache, rangesOf } from './record-cache.ts';

/** A cache that has grown beyond this size is dropped. The shard itself keeps the actors that are in use. */
const CACHE_BYTES_MAX = 256 * 1024;

/** The size that a write counts as, in addition to its value. */
const WRITE_BYTES = 64;

interface Transaction {
  readonly writes: readonly JournalWrite[];
  readonly rowCheck?: RowCheck;
  readonly durable: () => void;
}

/** Some transactions of a shard, merged into one. */
export interface Batch extends ShardCommit {
  readonly bytes: number;
  readonly transactions: readonly Transaction[];
}

/** The journal of one ownership of a shard. It queues its commits and loads for `SharedCommits`. */
export class ShardJournal implements Journal, OnDemand {
  readonly onDemand: OnDemand = this;
  readonly isFenced = true;
  flushes = 0;
  readonly #queued = new Queue<Transaction>();
  readonly #wake: (journal: ShardJournal) => void;
  #fence: Fence;
  #abandoned = 0;
  #cache = new RecordCache();
  /** Whether no commit has followed the last load. A starting shard reads that load again after one commit. */
  #isCacheNew = false;
  #load: { readonly ranges: ShardLoad['ranges']; readonly done: () => void } | undefined;

  /** @param wake Called when the journal has a commit or a load to send. */
  constructor(fence: Fence, wake: (journal: ShardJournal) => void) {
    this.#fence = fence;
    this.#wake = wake;
  }

  get fence(): Fence {
    return this.#fence;
  }

  get hasQueued(): boolean {
    return this.#queued.length > 0;
  }

  get pendingLoad(): ShardLoad | undefined {
    return this.#load && { ...this.#fence, ranges: this.#load.ranges };
  }

  has(key: JournalKey): boolean {
    return this.#cache.has(key);
  }

  get(key: JournalKey): Uint8Array | undefined {
    return this.#cache.get(key);
  }

  countPresent(prefix: JournalKey, from: JournalKey | undefined): number {
    return this.#cache.countPresent(prefix, from);
  }

  range(prefix: JournalKey, from?: JournalKey): IterableIterator<readonly [JournalKey, Uint8Array]> {
    return this.#cache.range(prefix, from);
  }

  load(requests: readonly JournalRequest[], done: () => void): void {
    this.#load = { ranges: rangesOf(requests), done };
    this.#wake(this);
  }

  commit(writes: readonly JournalWrite[], durable: () => void): void {
    this.#queued.push({ writes, durable });
    this.#wake(this);
  }

  /** Adds a check to the next commit, so that it follows all earlier ones. */
  findRows(keys: RowCheck['keys'], done: (causes: RowCheck['causes']) => void): void {
    const rowCheck: RowCheck = { keys, causes: [] };
    this.#queued.push({ writes: [], rowCheck, durable: () => done(rowCheck.causes) });
    this.#wake(this);
  }

  snapshot(): never {
    throw new TypeError('a backup reads the database, not the journals of the shards');
  }

  /** Removes the oldest queued transactions, until they exceed a size. */
  takeBatch(bytesMax: number): Batch {
    const records = new Map<string, Uint8Array | undefined>();
    const delivered: number[] = [];
    const tables: TableChanges[] = [];
    const transactions: Transaction[] = [];
    let bytes = 0;
    while (this.#queued.length > 0 && bytes < bytesMax) {
      const transaction = this.#queued.shift()!;
      transactions.push(transaction);
      for (const write of transaction.writes) {
        if (!('key' in write)) throw new TypeError('a shard makes no bulk writes');
        const id = inboxIdOf(write.key);
        const changes = tableChangesIn(write.key, write.value);
        if (id !== undefined) delivered.push(id);
        else if (changes !== undefined) tables.push(changes);
        else records.set(encodeKey(write.key), write.value);
        bytes += WRITE_BYTES + (write.value?.byteLength ?? 0);
      }
    }
    const table = mergedChanges(tables);
    const rowChecks = transactions.flatMap(({ rowCheck }) => rowCheck ?? []);
    return {
      ...this.#fence,
      records,
      delivered,
      table,
      rowChecks,
      abandoned: this.#abandoned,
      bytes,
      transactions,
    };
  }

  /** Whether a batch that was given up may still land. */
  get hasAbandoned(): boolean {
    return this.#abandoned > 0;
  }

  /** Queues the transactions of a batch again. If it lands nevertheless, the fence rejects all later requests. */
  abandon({ transactions }: Batch): void {
    this.#abandoned += 1;
    for (const transaction of [...transactions, ...this.#queued.takeAll()]) this.#queued.push(transaction);
    this.#wake(this);
  }

  noteCommitted(batch: Batch): void {
    this.#fence = { ...this.#fence, sequence: sequenceAfter(batch) };
    if (this.#fence.sequence > batch.sequence) {
      this.flushes += 1;
      this.#abandoned = 0;
    }
    if (this.#cache.bytes > CACHE_BYTES_MAX && !this.#isCacheNew) this.#cache = new RecordCache();
    this.#isCacheNew = false;
    this.#cache.apply(batch.records);
    for (const { durable } of batch.transactions) durable();
  }

  noteLoaded(loaded: LoadedRanges): void {
    const { ranges, done } = this.#load!;
    this.#load = undefined;
    this.#cache = new RecordCache(ranges, loaded);
    this.#isCacheNew = true;
    done();
  }
}
