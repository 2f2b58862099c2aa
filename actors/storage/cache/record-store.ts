import { keyBytes, readKeyText, writeKeyText } from '../../encoding/key-bytes.ts';
import {
  CHECKSUM_BYTES,
  completeDelete,
  completePut,
  RECORD_BYTES_MAX,
  WRITE_HEADER_BYTES,
} from '../../encoding/packed-writes.ts';
import { plainCopy, wellFormed } from '../../encoding/plain-data.ts';
import { asBuffer, Span } from '../../encoding/span.ts';
import { PRIVATE_STATE } from '../../support/private-state.ts';
import { ensureStackSpace } from '../../support/stack-space.ts';
import type { JournalKey, JournalView, JournalWrite } from '../journal.ts';
import { EmptyRanges } from './empty-ranges.ts';
import { compareKeys, keyAfter, mergeEntries } from './key-order.ts';
import { hashOf } from './record-index.ts';
import { RECORD_KEY_BYTES_MAX, RecordMemory } from './record-memory.ts';
import { type Packable, transientPackable } from './record-payload.ts';
import { SortedKeys } from './sorted-keys.ts';

/**
 * Decodes a value from a payload. The function must copy the bytes, which are reused. Scans skip records for
 * which it returns undefined and cache that result, so all scans of a store must skip the same records.
 */
export type ReadRecord<Value> = (bytes: Buffer, start: number, end: number) => Value | undefined;

/** A key that a scan visits, with its record on disk (empty if deleted), or null if the record is not written yet. */
type Visited = readonly [key: string, stored: Uint8Array | null];

/** A transaction that is being written. */
interface Flushing {
  readonly transaction: number;
  readonly first: number;
  /** The change number that follows the transaction's last change. */
  readonly end: number;
  readonly bytes: number;
  keys: SortedKeys | undefined;
}

/** The result of one call to {@link RecordStore.packTaken}. */
export interface PackedPart {
  readonly bytes: number;
  /** Whether all records of the transaction are now packed. */
  readonly isDone: boolean;
  /**
   * The write that holds all records of the transaction. Undefined until packing is done, or if there are no
   * records.
   */
  readonly write?: JournalWrite;
}

/** The progress of packing one transaction's changes. */
interface Taking {
  /** The first change that is not packed yet. The transaction ends just before the first dirty change. */
  next: number;
  readonly run: Span;
}

/**
 * When a transaction reaches the disk, the cache evicts up to this much immediately, and the rest as records
 * are added.
 */
const FREED_BYTES_MAX = 1024 * 1024;

/** A scan remembers a run of this many deleted records. Stepping over fewer costs about as much as a new seek on disk. */
const REMEMBERED_DELETES_MIN = 16;

/**
 * Checking the stack costs more than a read, so it is done only this often. The check's margin covers the
 * recursion between two checks.
 */
const READS_PER_STACK_CHECK = 16;

/**
 * A write-back cache of records over the journal. Reads return the same result whatever state a record is in.
 *
 *            resize          beginTaking         packTaken            persisted
 *   clean ─────────▶ dirty ─────────────▶ taken ───────────▶ flushing ──────────▶ clean, or evicted
 *                      ▲                    │   resize          │
 *                      └────────────────────┴───────────────────┘
 *
 * A record gets a change number when it becomes dirty, and each state is a range of these numbers. Packing
 * thousands of records takes milliseconds, so it is done incrementally. A taken record is packed before it is
 * changed again.
 *
 * A key is a string, or its bytes as encoded by `writeKeyText`. A returned payload is valid until the next
 * call.
 */
export class RecordStore {
  readonly #journal: JournalView;
  readonly #prefix: JournalKey;
  /** The bytes that precede and follow a record's key in its journal key. */
  readonly #before: Span;
  readonly #after: Span;
  /** The size of a record in a transaction, excluding its key and payload. */
  readonly #framingBytes: number;
  readonly #memory: RecordMemory;
  #firstDirty = 1;
  #dirtyBytes = 0;
  #changedBytes = 0;
  /** Undefined after a record was discarded, until a scan needs the keys. */
  #dirtyKeys: SortedKeys | undefined = new SortedKeys();
  #discarded = 0;
  /** Transactions that are not on disk yet, oldest first. */
  readonly #flushing: Flushing[] = [];
  readonly #emptyRanges = new EmptyRanges();
  /** Counts writes, so that a scan can detect that it is stale. */
  #writes = 0;
  #readsSinceStackCheck = 0;
  #taking: Taking | undefined;
  #failure: { readonly error: unknown } | undefined;

  /** @param prefix the part of the journal key that precedes the record's key. */
  constructor(journal: JournalView, prefix: JournalKey, cacheBytesMax?: number) {
    this.#journal = journal;
    this.#prefix = prefix;
    const empty = keyBytes([...prefix, '']);
    this.#before = new Span(empty.subarray(0, -1));
    this.#after = new Span(empty.subarray(-1));
    this.#framingBytes = WRITE_HEADER_BYTES + empty.byteLength + CHECKSUM_BYTES;
    this.#memory = new RecordMemory(cacheBytesMax);
  }

  /** Exposes only the dirty size for state comparison. The owner of the store exposes the records. */
  get [PRIVATE_STATE](): unknown {
    return this.#dirtyBytes;
  }

  /** The approximate size of the write that {@link takeDirty} would produce. */
  get dirtyBytes(): number {
    return this.#dirtyBytes;
  }

  /** Like {@link dirtyBytes}, but also counts changes that a later change overwrote. */
  get changedBytes(): number {
    return this.#changedBytes;
  }

  /** The number of records that {@link delete} has discarded since the last transaction began. */
  get discarded(): number {
    return this.#discarded;
  }

  /** The first error from reading the journal. It is kept here because the application may have caught it. */
  get failure(): { readonly error: unknown } | undefined {
    return this.#failure;
  }

  /** See {@link RecordMemory.prefetch}. */
  prefetch(hashes: Int32Array, count: number): void {
    this.#memory.prefetch(hashes, count);
  }

  /** Returns the payload of a record, or undefined if the key has no value. */
  find(key: string): Span | undefined {
    if (!fits(key) || !key.isWellFormed()) return undefined;
    const bytes = bytesOfKey(key);
    const hash = hashOf(bytes);
    this.#readsSinceStackCheck += 1;
    if (!this.#memory.find(bytes, hash)) {
      this.#checkStack();
      this.#load(bytes, hash);
    }
    return this.#selectedPayload();
  }

  findBytes(key: Span, hash = hashOf(key)): Span | undefined {
    if (!this.#memory.find(key, hash)) this.#load(key, hash);
    return this.#selectedPayload();
  }

  /**
   * Like {@link findBytes}, but never reads the journal: also returns undefined if the record is not in
   * memory.
   */
  findCached(key: Span, hash: number): Span | undefined {
    const memory = this.#memory;
    return memory.find(key, hash) && memory.payloadBytes > 0 ? memory.payload : undefined;
  }

  /**
   * Marks a record dirty and returns the space for its new payload, which the caller writes. A size of 0
   * deletes the record.
   * @param isAbsent True if the caller knows that the key has no value. See {@link delete}.
   * @throws RangeError if the key is too long.
   */
  resize(key: string, payloadBytes: number, isAbsent = false): Span {
    checkKey(key);
    const bytes = bytesOfKey(key);
    return this.resizeBytes(bytes, payloadBytes, hashOf(bytes), isAbsent);
  }

  resizeBytes(key: Span, payloadBytes: number, hash = hashOf(key), isAbsent = false): Span {
    const memory = this.#memory;
    let addedBytes = this.#framingBytes + key.length + payloadBytes;
    this.#changedBytes += addedBytes;
    this.#writes += 1;
    if (payloadBytes > 0 && this.#emptyRanges.size > 0) this.#emptyRanges.exclude(readKeyText(key));
    memory.makeRoom(key.length + payloadBytes);
    const isCached = memory.find(key, hash);
    if (isCached) {
      const { change } = memory;
      if (change >= this.#firstDirty && payloadBytes === memory.payloadBytes) return memory.payload;
      if (change >= this.#firstDirty) addedBytes = payloadBytes - memory.payloadBytes;
      else if (this.#taking !== undefined && change >= this.#taking.next) this.#pack(this.#taking.run);
      memory.resize(payloadBytes);
    } else {
      memory.add(key, hash, payloadBytes);
    }
    if (memory.change < this.#firstDirty) {
      // A cached record may hide a stored value until its deletion is flushed.
      memory.noteChange(isAbsent && !isCached);
      this.#dirtyKeys?.add(key);
    }
    this.#dirtyBytes += addedBytes;
    memory.unwrittenBytes += addedBytes;
    return memory.payload;
  }

  /**
   * Deletes a record. If it was added for an absent key since the last transaction began, discards the record instead of writing its
   * deletion, so that short-lived keys fill neither the cache nor the journal.
   */
  delete(key: string): void {
    const memory = this.#memory;
    const bytes = bytesOfKey(key);
    const isDirty = memory.find(bytes, hashOf(bytes)) && memory.change >= this.#firstDirty;
    if (!isDirty || !memory.isNew) {
      this.resizeBytes(bytes, 0);
      return;
    }
    const recordBytes = this.#framingBytes + bytes.length + memory.payloadBytes;
    this.#dirtyBytes -= recordBytes;
    memory.unwrittenBytes -= recordBytes;
    this.#writes += 1;
    this.#discarded += 1;
    this.#dirtyKeys = undefined;
    memory.discard();
  }

  /**
   * Iterates over the records whose keys start with `prefix`, beginning at `from`, in journal order. The next
   * write invalidates the iterator.
   *
   * A scan reads no record outside its range. Within the range, only the first scan steps over a long run of
   * deleted records.
   */
  scan<Value>(
    prefix: string,
    from: string,
    read: ReadRecord<Value>,
  ): IterableIterator<readonly [key: string, value: Value]> {
    return this.#entries(prefix, startOfScan(prefix, from), read);
  }

  /**
   * Begins a transaction with all currently dirty records. Transaction numbers must increase.
   * {@link persisted} completes the flush.
   */
  beginTaking(transaction: number): void {
    const run = new Span(Buffer.allocUnsafeSlow(this.#dirtyBytes));
    run.end = 0;
    const first = this.#firstDirty;
    this.#taking = { next: first, run };
    this.#firstDirty = this.#memory.changes.next;
    this.#flushing.push({
      transaction,
      first,
      end: this.#firstDirty,
      bytes: this.#dirtyBytes,
      keys: this.#dirtyKeys,
    });
    this.#dirtyKeys = new SortedKeys();
    this.#dirtyBytes = 0;
    this.#changedBytes = 0;
    this.#discarded = 0;
  }

  /** Packs about `bytesMax` more bytes of the records that {@link beginTaking} took. */
  packTaken(bytesMax: number): PackedPart {
    const taking = this.#taking;
    if (taking === undefined) return { bytes: 0, isDone: true };
    const { run } = taking;
    const before = run.end;
    for (; taking.next < this.#firstDirty && run.end - before < bytesMax; taking.next++)
      if (this.#memory.findChanged(taking.next)) this.#pack(run);
    const bytes = run.end - before;
    if (taking.next < this.#firstDirty) return { bytes, isDone: false };
    this.#taking = undefined;
    if (run.end === 0) return { bytes, isDone: true };
    return { bytes, write: { packed: run.bytes.subarray(0, run.end) as Buffer<ArrayBuffer> }, isDone: true };
  }

  /** Takes and packs all dirty records in one step, and appends the result to `writes`. */
  takeDirty(writes: JournalWrite[], transaction: number): void {
    this.beginTaking(transaction);
    const { write } = this.packTaken(Number.POSITIVE_INFINITY);
    if (write !== undefined) writes.push(write);
  }

  /** Records that all transactions up to and including `transaction` are on disk. */
  persisted(transaction: number): void {
    while (this.#flushing[0] !== undefined && this.#flushing[0].transaction <= transaction) {
      const { end, bytes } = this.#flushing.shift()!;
      this.#memory.noteWritten(end, bytes);
    }
    this.#memory.makeRoom(FREED_BYTES_MAX);
  }

  /** Must precede each journal read that an application triggers. See {@link ensureStackSpace}. */
  #checkStack(): void {
    if (this.#readsSinceStackCheck < READS_PER_STACK_CHECK) return;
    ensureStackSpace();
    this.#readsSinceStackCheck = 0;
  }

  #selectedPayload(): Span | undefined {
    const { payload } = this.#memory;
    return payload.length === 0 ? undefined : payload;
  }

  /** Appends the selected record to `run`, encoded as a transaction write. */
  #pack(run: Span): void {
    const { key, payload } = this.#memory;
    const start = run.end;
    const keyEnd = this.#after.copyTo(
      run,
      key.copyTo(run, this.#before.copyTo(run, start + WRITE_HEADER_BYTES)),
    );
    run.end =
      payload.length === 0
        ? completeDelete(run, start, keyEnd)
        : completePut(run, start, keyEnd, payload.copyTo(run, keyEnd));
  }

  /** Reads a record from the journal, and selects it. */
  #load(key: Span, hash: number): void {
    const stored = this.#read(readKeyText(key));
    const bytes = stored?.byteLength ?? 0;
    this.#memory.makeRoom(key.length + bytes);
    this.#memory.add(key, hash, bytes);
    const { payload } = this.#memory;
    if (stored !== undefined) payload.bytes.set(stored, payload.start);
  }

  #read(key: string): Uint8Array | undefined {
    try {
      return this.#journal.get([...this.#prefix, key]);
    } catch (error) {
      this.#failure ??= { error };
      throw error;
    }
  }

  *#entries<Value>(
    prefix: string,
    start: string,
    read: ReadRecord<Value>,
  ): IterableIterator<readonly [key: string, value: Value]> {
    const writes = this.#writes;
    /** The deleted records since the last entry: the first key, the key after the last one, and how many were visited. */
    let deleted: { readonly from: string; to: string; count: number } | undefined;
    const endRun = (): void => {
      if (deleted !== undefined && deleted.count >= REMEMBERED_DELETES_MIN && writes === this.#writes)
        this.#emptyRanges.add(deleted.from, deleted.to);
      deleted = undefined;
    };
    this.#readsSinceStackCheck += 1;
    this.#checkStack();
    for (let seek: string | undefined = start; seek !== undefined;) {
      const visited = this.#visit(seek);
      seek = undefined;
      for (const [key, stored] of visited) {
        if (!key.startsWith(prefix)) break;
        const payload = stored === null ? this.find(key) : spanOf(stored);
        const value = payload && read(payload.bytes, payload.start, payload.end);
        if (value !== undefined) {
          endRun();
          yield [key, value];
          this.#readsSinceStackCheck += 1;
          this.#checkStack();
          continue;
        }
        seek = this.#emptyRanges.endOf(key);
        deleted ??= { from: key, to: key, count: 0 };
        deleted.to = seek ?? keyAfter(key);
        deleted.count += 1;
        if (seek !== undefined) break;
      }
    }
    endRun();
  }

  /** Yields each key from `start` on that is on disk or has an unwritten change. */
  #visit(start: string): IterableIterator<Visited> {
    const bytes = new Span(keyBytes([start]).subarray(1, -1));
    let visited = this.#stored(start);
    for (const flushing of this.#flushing) {
      flushing.keys ??= this.#keysChanged(flushing.first, flushing.end);
      visited = mergeEntries(unwritten(flushing.keys.from(bytes)), visited);
    }
    this.#dirtyKeys ??= this.#keysChanged(this.#firstDirty, this.#memory.changes.next);
    return mergeEntries(unwritten(this.#dirtyKeys.from(bytes)), visited);
  }

  /** Returns the keys whose last change is in a range of unflushed changes. */
  #keysChanged(first: number, end: number): SortedKeys {
    const keys = new SortedKeys();
    for (let change = first; change < end; change++)
      if (this.#memory.findChanged(change)) keys.add(this.#memory.key);
    return keys;
  }

  *#stored(start: string): IterableIterator<Visited> {
    const depth = this.#prefix.length;
    try {
      for (const [parts, record] of this.#journal.range(this.#prefix, [...this.#prefix, start], true))
        yield [String(parts[depth]), record];
    } catch (error) {
      this.#failure ??= { error };
      throw error;
    }
  }
}

function* unwritten(keys: Iterable<string>): IterableIterator<Visited> {
  for (const key of keys) yield [key, null];
}

function spanOf(stored: Uint8Array): Pick<Span, 'bytes' | 'start' | 'end'> | undefined {
  return stored.length === 0 ? undefined : { bytes: asBuffer(stored), start: 0, end: stored.length };
}

/** Twice the maximum key length, because an escaped character takes two bytes. */
const keyBuffer = new Span(Buffer.alloc(2 * RECORD_KEY_BYTES_MAX + 2));

/** Encodes a key, which must be within the length limit. The result is valid until the next call. */
function bytesOfKey(key: string): Span {
  writeKeyText(key, keyBuffer);
  return keyBuffer;
}

/** Returns the first key that a scan may yield. @throws the same errors as {@link checkKey}. */
export function startOfScan(prefix: string, from: string): string {
  if (typeof prefix !== 'string' || typeof from !== 'string')
    throw new TypeError('the prefix and the start of a scan must be strings');
  const start = compareKeys(from, prefix) < 0 ? prefix : from;
  checkKey(start);
  return start;
}

/** @throws TypeError for a key that is not a well-formed string; RangeError for one that is too long. */
export function checkKey(key: string): void {
  if (typeof key !== 'string')
    throw new TypeError(`a record's key must be a string, but its type is ${typeof key}`);
  if (fits(wellFormed(key))) return;
  throw new RangeError(
    `a record's key has ${Buffer.byteLength(key)} bytes, over the limit of ${RECORD_KEY_BYTES_MAX}`,
  );
}

function fits(key: string): boolean {
  // A UTF-16 code unit takes at most three bytes in UTF-8.
  return key.length * 3 <= RECORD_KEY_BYTES_MAX || Buffer.byteLength(key) <= RECORD_KEY_BYTES_MAX;
}

/**
 * Validates a write and encodes its value with {@link transientPackable}. Returns null for a deletion.
 * @throws RangeError if the key or the value is too large for a record; TypeError if the value is not plain
 * data.
 */
export function checkedWrite(key: string, value: unknown): Packable | null {
  checkKey(key);
  if (value === undefined) return null;
  const packed = transientPackable(plainCopy(value));
  if (typeof packed === 'string' || packed.byteLength <= RECORD_BYTES_MAX) return packed;
  throw new RangeError(
    `the value of "${key}" has ${packed.byteLength} bytes when encoded, over the limit of ${RECORD_BYTES_MAX}`,
  );
}
