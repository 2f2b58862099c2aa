import type { JournalView } from '../../../../actors/storage/journal.ts';
import { KEY_RECORD, type KeyRecord, keyTimeKey, keyWrites } from '../../data/key-record.ts';
import { readValue, remove, TABLES, type Writes } from '../../data/records.ts';
import { bytesOfReply } from '../../messages/client-messages.ts';
import type { ShardClock } from '../clock.ts';
import type { ActorRecords } from './actor-records.ts';
import type { ShardJournal } from './reads.ts';
import type { Transaction } from './transaction.ts';

/** How long changes stay in memory. Most responses arrive sooner, and then need no read. */
const CACHED_MS = 1000;
/** An in-memory shard takes no further key at this size. Each key counts with its id, its reply and an overhead. */
const IN_MEMORY = { bytesMax: 1024 * 1024 * 1024, overheadBytes: 256 };

/** A record of the `keyTime` table. */
export interface KeyTime {
  readonly hash: string;
  readonly sinceMs: number;
  /** If false, the key can be deleted without reading its record, which may hold a large reply. */
  readonly needsRecord: boolean;
}

interface KeyPage {
  readonly records: Iterable<readonly [hash: string, record: KeyRecord]>;
  readonly next?: string;
}

interface KeyRecordsOptions {
  readonly journal: ShardJournal;
  readonly records: ActorRecords;
  readonly transaction: Transaction;
  readonly clock: ShardClock;
}

/** The records of idempotency keys. Reads reflect all changes, including those that are not durable yet. */
export interface KeyStore {
  readonly isFull: boolean;
  get(hash: string): KeyRecord | undefined;
  /** Returns some keys from a hash on, and the hash of the next page. It may lack the keys that are not durable. */
  page(from: string, countMax: number): KeyPage;
  /** Makes the read of {@link get}. See `Reads`. */
  probe(hash: string): void;
  /** Returns whether a key may have changed since the journal was last written. */
  isChanged(hash: string): boolean;
  /** @param previousMs The `sinceMs` of the record that is replaced or deleted. */
  set(hash: string, record: KeyRecord | null, previousMs: number | undefined): void;
  collect(writes: Writes): void;
}

export function keysInMemory(): KeyStore {
  const records = new Map<string, KeyRecord>();
  let bytes = 0;
  return {
    get isFull() {
      return bytes >= IN_MEMORY.bytesMax;
    },
    get: (hash) => records.get(hash),
    page: () => ({ records }),
    probe() {},
    isChanged: () => true,
    set(hash, record) {
      bytes += sizeOf(record) - sizeOf(records.get(hash));
      if (record === null) records.delete(hash);
      else records.set(hash, record);
    },
    collect() {},
  };
}

/** Keeps the keys in the journal. */
export class KeyRecords implements KeyStore {
  readonly isFull = false;
  readonly #options: KeyRecordsOptions;
  /** The latest changes, where null is a deletion. */
  #recent = new Map<string, KeyRecord | null>();
  /** Earlier changes, until the journal reflects them. */
  #older: ReadonlyMap<string, KeyRecord | null> | undefined;
  /** The changed keys, each with the time under which the journal lists it. */
  readonly #unwritten = new Map<string, number | undefined>();
  #isCaching = false;

  constructor(options: KeyRecordsOptions) {
    this.#options = options;
  }

  get(hash: string): KeyRecord | undefined {
    const { journal } = this.#options;
    const changed = this.#changeOf(hash);
    if (changed !== undefined) return changed ?? undefined;
    return readValue((journal.settled ?? journal).get([TABLES.key, hash]), KEY_RECORD);
  }

  page(from: string, countMax: number): KeyPage {
    const records: [string, KeyRecord][] = [];
    let count = 0;
    for (const [key, bytes] of this.#options.journal.range([TABLES.key], [TABLES.key, from])) {
      const hash = String(key[1]);
      if (++count === countMax) return { records, next: hash };
      const record = this.isChanged(hash) ? this.get(hash) : readValue(bytes, KEY_RECORD);
      if (record !== undefined) records.push([hash, record]);
    }
    return { records };
  }

  probe(hash: string): void {
    const { journal } = this.#options;
    if (!this.isChanged(hash)) (journal.settled ?? journal).get([TABLES.key, hash]);
  }

  isChanged(hash: string): boolean {
    return this.#changeOf(hash) !== undefined;
  }

  set(hash: string, record: KeyRecord | null, previousMs: number | undefined): void {
    this.#recent.set(hash, record);
    if (!this.#unwritten.has(hash)) this.#unwritten.set(hash, previousMs);
    this.#options.transaction.require();
    if (!this.#isCaching) this.#scheduleRelease();
  }

  collect(writes: Writes): void {
    if (this.#unwritten.size === 0) return;
    for (const [hash, storedMs] of this.#unwritten) {
      const record = this.#changeOf(hash);
      if (storedMs !== undefined && storedMs !== record?.sinceMs)
        writes?.push(remove(keyTimeKey(hash, storedMs)));
      writes?.push(...(record ? keyWrites(hash, record) : [remove([TABLES.key, hash])]));
    }
    this.#unwritten.clear();
  }

  #changeOf(hash: string): KeyRecord | null | undefined {
    return this.#recent.has(hash) ? this.#recent.get(hash) : this.#older?.get(hash);
  }

  #scheduleRelease(): void {
    const { records, transaction, clock } = this.#options;
    this.#isCaching = true;
    clock.after(CACHED_MS, () => {
      this.#older = this.#recent;
      this.#recent = new Map();
      transaction.afterDurable(() => {
        records.settle();
        this.#older = undefined;
        this.#isCaching = false;
        if (this.#recent.size > 0) this.#scheduleRelease();
      });
    });
  }
}

function sizeOf(record: KeyRecord | null | undefined): number {
  return record ? IN_MEMORY.overheadBytes + record.id.length + bytesOfReply(record.reply ?? null) : 0;
}

/** Yields the durable keys from a time on, oldest first. */
export function* keyTimesIn(journal: JournalView, fromMs = 0): IterableIterator<KeyTime> {
  for (const [[, sinceMs, hash], value] of journal.range([TABLES.keyTime], keyTimeKey('', fromMs)))
    yield { hash: String(hash), sinceMs: Number(sinceMs), needsRecord: readValue<boolean>(value)! };
}
