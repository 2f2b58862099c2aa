import { encodedKey, encodeKey } from '../encoding/key-bytes.ts';
import { CHECKSUM_BYTES, type PackedWrite, unpackWrites } from '../encoding/packed-writes.ts';
import { CorruptRecordError } from '../support/errors.ts';
import type { Journal, JournalKey, JournalView, JournalWrite } from './journal.ts';
import { SortedRecord, SortedRecords } from './sorted-records.ts';

/** Observes every record that is written to or deleted from a disk. */
export interface DiskListener {
  put(key: JournalKey, value: Uint8Array): void;
  /** `value` is the deleted value. */
  deleted(key: JournalKey, value: Uint8Array): void;
  /** Called when the whole disk is erased. */
  erased(): void;
}

/**
 * A simulated disk that holds exactly the flushed transactions, and so survives a crash. To restart a node,
 * pass its disk to a new {@link MemoryJournal}. The previous journal can then no longer write to the disk.
 */
export class MemoryDisk {
  readonly #records = new SortedRecords();
  readonly #corruptKeys = new Set<string>();
  #holder: object | undefined;
  #listener: DiskListener | undefined;

  /** Sets the listener for all further changes. Used to check invariants. */
  watch(listener: DiskListener): void {
    this.#listener = listener;
  }

  /** The number of records. */
  get size(): number {
    return this.#records.size;
  }

  /** The stored records, which the journal reads. */
  get records(): SortedRecords {
    return this.#records;
  }

  /** Whether any record would fail its checksum. */
  get isDamaged(): boolean {
    return this.#corruptKeys.size > 0;
  }

  /**
   * Corrupts a record, so that it fails its checksum until it is overwritten. @throws RangeError if the
   * record does not exist.
   */
  rot(key: JournalKey): void {
    const encoded = encodeKey(key);
    if (this.#records.get(encoded) === undefined) throw new RangeError(`no record ${JSON.stringify(key)}`);
    this.#corruptKeys.add(encoded);
  }

  /**
   * Simulates a write torn by a power failure: each record for which `lands` returns true is stored
   * corrupted. The listener is not notified, because the write never committed.
   */
  tear(write: JournalWrite, lands: () => boolean): void {
    for (const record of putsOf(write)) {
      if (!lands()) continue;
      this.#records.put(record);
      this.#corruptKeys.add(record.encoded);
    }
  }

  /** Deletes all records. */
  erase(): void {
    this.#records.clear();
    this.#corruptKeys.clear();
    this.#listener?.erased();
  }

  /** @throws CorruptRecordError if the record is corrupt. */
  check(encoded: string, key: JournalKey): void {
    if (this.#corruptKeys.has(encoded)) throw new CorruptRecordError('memory', JSON.stringify(key));
  }

  /** Applies a write. Called by the journal. */
  write(write: JournalWrite): void {
    if ('clear' in write) {
      const cleared = [...below(this.#records, encodeKey(write.clear))];
      for (const { encoded } of cleared) this.#delete(encoded);
      return;
    }
    if ('packed' in write) {
      this.#writePacked(write.packed);
    } else if (write.value === undefined) {
      this.#delete(encodeKey(write.key));
    } else {
      this.#put(new SortedRecord(encodeKey(write.key), write.value, write.key));
    }
  }

  /** Makes `holder` the only journal whose flushes take effect. If it is undefined, none do. */
  attach(holder: object | undefined): void {
    this.#holder = holder;
  }

  /** Returns whether the flushes of `holder` still take effect. */
  isHeldBy(holder: object): boolean {
    return this.#holder === holder;
  }

  #writePacked(packed: Uint8Array): void {
    for (const write of unpackWrites(packed)) {
      if (write.operation === 'put') {
        this.#put(recordIn(write));
      } else {
        this.#delete(encodedKey(write.key));
      }
    }
  }

  #put(record: SortedRecord): void {
    if (this.#corruptKeys.size > 0) this.#corruptKeys.delete(record.encoded);
    this.#records.put(record);
    this.#listener?.put(record.key, record.value);
  }

  #delete(encoded: string): void {
    this.#corruptKeys.delete(encoded);
    const deleted = this.#records.delete(encoded);
    if (deleted !== undefined) this.#listener?.deleted(deleted.key, deleted.value);
  }
}

/** Options for a {@link MemoryJournal}. */
export interface MemoryJournalOptions {
  /** The disk that receives flushed transactions. Defaults to an empty disk. */
  readonly disk?: MemoryDisk;
  /**
   * Called when a flush begins. Call `run` once, immediately or later, to complete the flush. Only one flush
   * is in flight at a time, and it includes every transaction committed before it began. By default a flush
   * completes synchronously, inside `commit`.
   */
  readonly flush?: (run: () => void) => void;
}

interface Transaction {
  readonly writes: readonly JournalWrite[];
  readonly durable: () => void;
}

/**
 * An in-memory journal for tests, simulations and nodes that need no persistence. Reads reflect only durable
 * transactions.
 */
export class MemoryJournal implements Journal {
  readonly disk: MemoryDisk;
  readonly #flush: (run: () => void) => void;
  #waiting: Transaction[] = [];
  #flushing = false;
  #flushes = 0;

  constructor(options: MemoryJournalOptions = {}) {
    this.disk = options.disk ?? new MemoryDisk();
    this.#flush = options.flush ?? ((run) => run());
    this.disk.attach(this);
  }

  get(key: JournalKey): Uint8Array | undefined {
    return readRecord(this.disk.records, this.disk, key);
  }

  range(prefix: JournalKey, from?: JournalKey): IterableIterator<readonly [JournalKey, Uint8Array]> {
    // The caller may commit while it iterates.
    return readRange(this.disk.records.copy(), this.disk, prefix, from);
  }

  commit(writes: readonly JournalWrite[], durable: () => void): void {
    this.#waiting.push({ writes, durable });
    this.#startFlush();
  }

  snapshot(): JournalView & Disposable {
    return { ...viewOfRecords(this.disk.records.copy(), this.disk), [Symbol.dispose]: () => {} };
  }

  /**
   * Simulates a power failure: unflushed transactions are lost, and no further `durable` callback is called.
   * @param landed how many of the oldest unflushed transactions reach the disk without being acknowledged, as
   * on a real disk.
   */
  crash(landed = 0): void {
    if (this.#isAlive()) {
      for (const { writes } of this.#waiting.slice(0, landed)) this.#write(writes);
      this.disk.attach(undefined);
    }
    this.#waiting = [];
  }

  /**
   * Like {@link crash}, but tears the oldest unflushed transaction: each record for which `lands` returns
   * true is stored corrupted.
   * @returns whether the disk is now corrupt. It is not if there was no such transaction or none of its
   * records were stored.
   */
  tear(lands: () => boolean): boolean {
    if (this.#isAlive()) for (const write of this.#waiting[0]?.writes ?? []) this.disk.tear(write, lands);
    this.crash();
    return this.disk.isDamaged;
  }

  get flushes(): number {
    return this.#flushes;
  }

  /** The number of transactions that are not durable yet. */
  get waiting(): number {
    return this.#waiting.length;
  }

  #isAlive(): boolean {
    return this.disk.isHeldBy(this);
  }

  #startFlush(): void {
    if (this.#flushing || this.#waiting.length === 0 || !this.#isAlive()) return;
    this.#flushing = true;
    const count = this.#waiting.length;
    let ended = false;
    this.#flush(() => {
      if (ended || !this.#isAlive()) return;
      ended = true;
      this.#flushes += 1;
      const landed = this.#waiting.splice(0, count);
      for (const { writes } of landed) this.#write(writes);
      for (const { durable } of landed) if (this.#isAlive()) durable();
      this.#flushing = false;
      this.#startFlush();
    });
  }

  #write(writes: readonly JournalWrite[]): void {
    for (const write of writes) this.disk.write(write);
  }
}

/** @param disk Knows which of the records are corrupt. By default, none is. */
export function viewOfRecords(records: SortedRecords, disk = new MemoryDisk()): JournalView {
  return {
    get: (key) => readRecord(records, disk, key),
    range: (prefix, from) => readRange(records, disk, prefix, from),
  };
}

function readRecord(records: SortedRecords, disk: MemoryDisk, key: JournalKey): Uint8Array | undefined {
  const encoded = encodeKey(key);
  disk.check(encoded, key);
  return records.get(encoded);
}

function* readRange(
  records: SortedRecords,
  disk: MemoryDisk,
  prefix: JournalKey,
  from: JournalKey = prefix,
): IterableIterator<readonly [JournalKey, Uint8Array]> {
  for (const { encoded, key, value } of below(records, encodeKey(prefix), encodeKey(from))) {
    disk.check(encoded, key);
    yield [key, value];
  }
}

/** Yields the records that a write puts. */
function* putsOf(write: JournalWrite): IterableIterator<SortedRecord> {
  if ('clear' in write) return;
  if ('packed' in write) {
    for (const unpacked of unpackWrites(write.packed))
      if (unpacked.operation === 'put') yield recordIn(unpacked);
  } else if (write.value !== undefined) {
    yield new SortedRecord(encodeKey(write.key), write.value, write.key);
  }
}

/** Values up to this size are stored as strings, one character per byte. */
const TEXT_BYTES_MAX = 1024;

function latin1Of({ buffer, byteOffset }: Uint8Array, bytes: number): string {
  return Buffer.from(buffer, byteOffset, bytes).toString('latin1');
}

/** Returns the record of a packed put. Copies the value, because a view would keep the whole run alive. */
function recordIn({ key, record }: Extract<PackedWrite, { operation: 'put' }>): SortedRecord {
  const bytes = record.byteLength - CHECKSUM_BYTES;
  // A small buffer costs more than the rest of the record, and a shared buffer stays alive as long as any of
  // its users.
  const value = bytes > TEXT_BYTES_MAX ? new Uint8Array(record.subarray(0, bytes)) : latin1Of(record, bytes);
  return new SortedRecord(encodedKey(key), value);
}

/** Yields the records whose keys strictly extend `prefix`, starting at `from`. */
function* below(records: SortedRecords, prefix: string, from = prefix) {
  for (const record of records.from(from > prefix ? from : prefix)) {
    if (!record.encoded.startsWith(prefix)) return;
    if (record.encoded.length > prefix.length) yield record;
  }
}
