import { firstEntries, LISTED, SHOWN } from '../../../actors/core/inspection/inspection.ts';
import { pack } from '../../../actors/encoding/codec.ts';
import type { JournalKey, JournalView, JournalWrite } from '../../../actors/storage/journal.ts';
import { PRIVATE_STATE } from '../../../actors/support/private-state.ts';
import { ApplicationStore } from '../../replication/application/application-store.ts';
import { dataPrefix } from '../../replication/state-records.ts';
import { isSameValue } from '../../shared/same-value.ts';
import { NO_VERSION, type TransactionId } from '../../shared/transaction-id.ts';
import { WritePace } from '../../shared/write-pace.ts';
import type { AbortReason } from '../client-messages.ts';
import type { Decision } from '../presumption.ts';
import { type Transaction, type Value, valueChecksum } from '../transaction.ts';

/** The value of a key, with its version. */
export type Entry = readonly [version: TransactionId, value: Value];

/*
 * A string value is stored as a string, which is the fastest to write: the version, a space, then the value.
 * A binary value is stored in an array with its version.
 */
type StoredEntry = string | readonly [version: TransactionId, value: Uint8Array];

/** The generation and name that prefix the keys of the store's records. */
const GENERATION = 0;
const NAME = 'kv';
/** The key of a marker record that is present in every store that has ever been flushed. */
const MARK: JournalKey = ['store'];

/**
 * A participant's committed keys and values, each with its version. Writes go to memory first. The journal
 * keeps them durable until the store has been flushed.
 */
export class VersionedStore {
  readonly pace = new WritePace();
  readonly #disk: JournalView;
  #data: ApplicationStore;
  #lastTransaction = 0;
  readonly #flushing: number[] = [];
  #isMarked: boolean;
  #isTaking = false;

  constructor(disk: JournalView) {
    this.#disk = disk;
    this.#isMarked = disk.get(MARK) !== undefined;
    this.#data = new ApplicationStore(disk, GENERATION, NAME);
  }

  get [PRIVATE_STATE](): unknown {
    return [[...this.entries()], this.dirtyBytes, this.#flushing.length, this.#isMarked];
  }

  get [SHOWN](): unknown {
    return firstEntries(shownValues(this.entries()));
  }

  [LISTED](from: string): Iterable<readonly [string, unknown]> {
    return shownValues(this.entries(from));
  }

  /** True if the store has never been flushed, or has been lost. */
  get isNew(): boolean {
    return !this.#isMarked;
  }

  /** The approximate size of the unflushed changes, in bytes. */
  get dirtyBytes(): number {
    return this.#data.dirtyBytes;
  }

  get changedBytes(): number {
    return this.#data.records.changedBytes;
  }

  /** True while a flush has started but is not fully encoded. */
  get isTaking(): boolean {
    return this.#isTaking;
  }

  /** The number of flushes in progress. */
  get flushing(): number {
    return this.#flushing.length;
  }

  /** True if all changes have been flushed. */
  get isOnDisk(): boolean {
    return this.dirtyBytes === 0 && this.flushing === 0;
  }

  get(key: string): Entry | undefined {
    const stored = this.#data.get(key) as StoredEntry | undefined;
    return stored === undefined ? undefined : entryOf(stored);
  }

  /**
   * Applies the writes of a group's committed transactions. `id` is the id of the group's first transaction.
   */
  applyGroup(id: TransactionId, contents: readonly Transaction[], { commits, refused }: Decision): void {
    if (!commits) return;
    const refusals = new Set(refused);
    contents.forEach(({ writes }, index) => {
      if (!refusals.has(index)) for (const [key, value] of writes) this.put(key, id + index, value);
    });
  }

  /**
   * Checks a transaction's conditions and read versions. Returns the abort reason, or undefined if it can
   * commit now.
   */
  refusalOf({ reads, conditions, checksums }: Transaction): AbortReason | undefined {
    for (const [key, expected] of conditions) {
      if (!isSameValue(this.get(key)?.[1] ?? null, expected)) return 'condition';
    }
    for (const [key, version] of reads) {
      if ((this.get(key)?.[0] ?? NO_VERSION) !== version) return 'conflict';
    }
    if (checksums === undefined) return undefined;
    for (const [key, checksum] of checksums) {
      const value = this.get(key)?.[1];
      if (value === undefined || valueChecksum(value) !== checksum) return 'conflict';
    }
    return undefined;
  }

  /** Yields the entries in key order. The next write invalidates the iterator. */
  *entries(start = ''): IterableIterator<readonly [key: string, entry: Entry]> {
    for (const [key, entry] of this.#data.scan('', start)) yield [key, entryOf(entry as StoredEntry)];
  }

  put(key: string, version: TransactionId, value: Value | null): void {
    if (value === null) this.#data.delete(key);
    else this.#data.put(key, typeof value === 'string' ? `${version} ${value}` : [version, value]);
  }

  /** Deletes all entries. The caller must not read the store until the returned writes are on disk. */
  clear(): JournalWrite[] {
    this.#data = new ApplicationStore(this.#disk, GENERATION, NAME);
    return [{ clear: dataPrefix(GENERATION, NAME) }, ...this.#mark()];
  }

  /** Starts a flush of all unflushed changes, as one storage transaction. */
  beginTaking(): void {
    this.#lastTransaction += 1;
    this.#flushing.push(this.#lastTransaction);
    this.#data.records.beginTaking(this.#lastTransaction);
    this.#isTaking = true;
    this.pace.reset();
  }

  /**
   * Encodes up to about `bytesMax` more bytes of the current flush. Returns its writes once it is fully
   * encoded, and undefined before that. After {@link clear}, the flush contains no records.
   */
  packTaken(bytesMax = Number.POSITIVE_INFINITY): JournalWrite[] | undefined {
    if (!this.#isTaking) return undefined;
    const { isDone, write } = this.#data.records.packTaken(bytesMax);
    if (!isDone) return undefined;
    this.#isTaking = false;
    return write === undefined ? this.#mark() : [...this.#mark(), write];
  }

  /** Marks the oldest flush in progress as durable. */
  persisted(): void {
    const transaction = this.#flushing.shift();
    if (transaction === undefined)
      throw new Error('a store flush was reported as complete, but none is in progress');
    this.#data.records.persisted(transaction);
  }

  #mark(): JournalWrite[] {
    if (this.#isMarked) return [];
    this.#isMarked = true;
    return [{ key: MARK, value: pack(true) }];
  }
}

function entryOf(stored: StoredEntry): Entry {
  if (typeof stored !== 'string') return stored;
  const space = stored.indexOf(' ');
  return [Number(stored.slice(0, space)), stored.slice(space + 1)];
}

function* shownValues(
  entries: Iterable<readonly [string, Entry]>,
): IterableIterator<readonly [string, Value]> {
  for (const [key, [, value]] of entries) yield [key, value];
}
