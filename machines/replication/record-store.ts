import type { JournalKey, JournalView, JournalWrite } from '../../actors/journal.ts';
import { keyBytes, readKeyText, writeKeyText } from '../../actors/key-bytes.ts';
import {
  CHECKSUM_BYTES,
  completeDelete,
  completePut,
  RECORD_BYTES_MAX,
  WRITE_HEADER_BYTES,
} from '../../actors/packed-writes.ts';
import { PRIVATE_STATE } from '../../actors/private-state.ts';
import { asBuffer, Span } from '../../actors/span.ts';
import { plainCopy, wellFormed } from './plain-data.ts';
import { hashOf } from './record-index.ts';
import { RECORD_KEY_BYTES_MAX, RecordMemory } from './record-memory.ts';
import { type Packable, packable } from './record-payload.ts';

/** Reads a value from a payload. It must copy the bytes, which are reused. */
export type ReadRecord<Value> = (bytes: Buffer, start: number, end: number) => Value;

/** What {@link RecordStore.packTaken} has packed. */
export interface PackedPart {
  readonly bytes: number;
  /** Whether that was the rest. */
  readonly isDone: boolean;
  /** All that was taken; undefined before, and if it is nothing. */
  readonly write?: JournalWrite;
}

/** The changes of one transaction, as far as they are packed. */
interface Taking {
  /** The first change that is not packed. The last one is that before the dirty ones. */
  next: number;
  readonly run: Span;
}

/** When a transaction is on disk, the cache makes room for this much at once; for the rest, as records are added. */
const FREED_BYTES_MAX = 1024 * 1024;

/**
 * Records that are written behind: a write-back cache over the journal. Reads do not depend on where a record is.
 *
 *            resize          beginTaking         packTaken            persisted
 *   clean ─────────▶ dirty ─────────────▶ taken ───────────▶ flushing ──────────▶ clean, or evicted
 *                      ▲                    │   resize          │
 *                      └────────────────────┴───────────────────┘
 *
 * A record that becomes dirty gets the number of a change, and each state is a range of these numbers. Thousands of records
 * take milliseconds to pack, so that is done in parts. A taken record that is about to change is packed before.
 *
 * A key is a text, or its bytes as `writeKeyText` writes them. A payload that is returned is valid until the next call.
 */
export class RecordStore {
  readonly #journal: JournalView;
  readonly #prefix: JournalKey;
  /** The bytes of a journal key before and after those of a record's key. */
  readonly #before: Span;
  readonly #after: Span;
  /** What a record takes in a transaction besides its key and payload. */
  readonly #framingBytes: number;
  readonly #memory: RecordMemory;
  #firstDirty = 1;
  #dirtyBytes = 0;
  #changedBytes = 0;
  /** The transactions that are being written, the oldest first, each with the change after its last one. */
  readonly #flushing: { readonly transaction: number; readonly end: number; readonly bytes: number }[] = [];
  #taking: Taking | undefined;
  #failure: { readonly error: unknown } | undefined;

  /** @param prefix the part of the journal key before the record's key. */
  constructor(journal: JournalView, prefix: JournalKey, cacheBytesMax?: number) {
    this.#journal = journal;
    this.#prefix = prefix;
    const empty = keyBytes([...prefix, '']);
    this.#before = new Span(empty.subarray(0, -1));
    this.#after = new Span(empty.subarray(-1));
    this.#framingBytes = WRITE_HEADER_BYTES + empty.byteLength + CHECKSUM_BYTES;
    this.#memory = new RecordMemory(cacheBytesMax);
  }

  /** Its owner tells the records. */
  get [PRIVATE_STATE](): unknown {
    return this.#dirtyBytes;
  }

  /** The approximate size of {@link takeDirty}. */
  get dirtyBytes(): number {
    return this.#dirtyBytes;
  }

  /** The same, if no change had replaced another. */
  get changedBytes(): number {
    return this.#changedBytes;
  }

  /** Set once the journal could not be read, for an application may have caught the error. */
  get failure(): { readonly error: unknown } | undefined {
    return this.#failure;
  }

  /** As {@link RecordMemory.prefetch}. */
  prefetch(hashes: Int32Array, count: number): void {
    this.#memory.prefetch(hashes, count);
  }

  /** The payload of a record; undefined if it is absent. */
  find(key: string): Span | undefined {
    return fits(key) && key.isWellFormed() ? this.findBytes(bytesOfKey(key)) : undefined;
  }

  findBytes(key: Span, hash = hashOf(key)): Span | undefined {
    if (!this.#memory.find(key, hash)) this.#load(key, hash);
    const { payload } = this.#memory;
    return payload.length === 0 ? undefined : payload;
  }

  /** As {@link findBytes}, without a look at the journal: undefined also if the record is not in memory. */
  findCached(key: Span, hash: number): Span | undefined {
    const memory = this.#memory;
    return memory.find(key, hash) && memory.payloadBytes > 0 ? memory.payload : undefined;
  }

  /**
   * Makes a record dirty, and returns room for its new payload, which the caller writes; 0 bytes delete it.
   * @throws RangeError if the key is too long.
   */
  resize(key: string, payloadBytes: number): Span {
    checkKey(key);
    return this.resizeBytes(bytesOfKey(key), payloadBytes);
  }

  resizeBytes(key: Span, payloadBytes: number, hash = hashOf(key)): Span {
    const memory = this.#memory;
    let addedBytes = this.#framingBytes + key.length + payloadBytes;
    this.#changedBytes += addedBytes;
    memory.makeRoom(key.length + payloadBytes);
    if (memory.find(key, hash)) {
      const { change } = memory;
      if (change >= this.#firstDirty && payloadBytes === memory.payloadBytes) return memory.payload;
      if (change >= this.#firstDirty) addedBytes = payloadBytes - memory.payloadBytes;
      else if (this.#taking !== undefined && change >= this.#taking.next) this.#pack(this.#taking.run);
      memory.resize(payloadBytes);
    } else {
      memory.add(key, hash, payloadBytes);
    }
    if (memory.change < this.#firstDirty) memory.noteChange();
    this.#dirtyBytes += addedBytes;
    memory.unwrittenBytes += addedBytes;
    return memory.payload;
  }

  /**
   * The records whose keys begin with `prefix`, from `from` on, in the order of the journal. The iterator is invalid
   * after the next write.
   */
  scan<Value>(
    prefix: string,
    from: string,
    read: ReadRecord<Value>,
  ): IterableIterator<readonly [key: string, value: Value]> {
    const start = compareKeys(from, prefix) < 0 ? prefix : from;
    checkKey(start);
    return mergeEntries(this.#unwritten(prefix, start, read), this.#stored(prefix, start), (record) =>
      read(asBuffer(record), 0, record.byteLength),
    );
  }

  /** Begins a transaction with all records that are dirty now. Transaction numbers must rise; {@link persisted} ends the flush. */
  beginTaking(transaction: number): void {
    const run = new Span(Buffer.allocUnsafeSlow(this.#dirtyBytes));
    run.end = 0;
    this.#taking = { next: this.#firstDirty, run };
    this.#firstDirty = this.#memory.changes.next;
    this.#flushing.push({ transaction, end: this.#firstDirty, bytes: this.#dirtyBytes });
    this.#dirtyBytes = 0;
    this.#changedBytes = 0;
  }

  /** Packs more of the records that were taken, up to about so many bytes. */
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

  /** Takes and packs all dirty records at once, for a transaction. */
  takeDirty(writes: JournalWrite[], transaction: number): void {
    this.beginTaking(transaction);
    const { write } = this.packTaken(Number.POSITIVE_INFINITY);
    if (write !== undefined) writes.push(write);
  }

  /** The transactions up to this one are on disk. */
  persisted(transaction: number): void {
    while (this.#flushing[0] !== undefined && this.#flushing[0].transaction <= transaction) {
      const { end, bytes } = this.#flushing.shift()!;
      this.#memory.noteWritten(end, bytes);
    }
    this.#memory.makeRoom(FREED_BYTES_MAX);
  }

  /** Appends the selected record to a run, as a write of a transaction. */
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

  /** The records of a scan that are not on disk, in order; the value of a deleted one is undefined. */
  #unwritten<Value>(prefix: string, start: string, read: ReadRecord<Value>): [string, Value | undefined][] {
    const entries: [string, Value | undefined][] = [];
    if (!fits(prefix)) return entries;
    const memory = this.#memory;
    // Half of a surrogate pair has no bytes to compare.
    const wanted = bytesOfKey(prefix.isWellFormed() ? prefix : '');
    for (let change = memory.changes.first; change < memory.changes.next; change++) {
      if (!memory.findChanged(change)) continue;
      const { key } = memory;
      if (key.length < wanted.length || !wanted.isAt(key, key.start)) continue;
      const text = readKeyText(key);
      if (!text.startsWith(prefix) || compareKeys(text, start) < 0) continue;
      const { payload } = memory;
      entries.push([
        text,
        payload.length === 0 ? undefined : read(payload.bytes, payload.start, payload.end),
      ]);
    }
    return entries.sort(([a], [b]) => compareKeys(a, b));
  }

  *#stored(prefix: string, start: string): IterableIterator<[key: string, record: Uint8Array]> {
    const depth = this.#prefix.length;
    try {
      for (const [parts, record] of this.#journal.range(this.#prefix, [...this.#prefix, start])) {
        const key = String(parts[depth]);
        if (!key.startsWith(prefix)) return;
        yield [key, record];
      }
    } catch (error) {
      this.#failure ??= { error };
      throw error;
    }
  }
}

/** An escaped character takes two bytes. */
const keyBuffer = new Span(Buffer.alloc(2 * RECORD_KEY_BYTES_MAX + 2));

/** Of a key that fits; valid until the next call. */
function bytesOfKey(key: string): Span {
  writeKeyText(key, keyBuffer);
  return keyBuffer;
}

/** The entries of both lists in order. An entry of `newer` replaces one of `older`, or deletes it if undefined. */
export function* mergeEntries<Older, Value>(
  newer: readonly (readonly [key: string, value: Value | undefined])[],
  older: Iterable<readonly [key: string, value: Older]>,
  read: (value: Older) => Value,
): IterableIterator<readonly [key: string, value: Value]> {
  let next = 0;
  for (const [key, olderValue] of older) {
    let shadowed = false;
    for (; next < newer.length; next += 1) {
      const [newerKey, value] = newer[next]!;
      const order = compareKeys(newerKey, key);
      if (order > 0) break;
      if (order === 0) shadowed = true;
      if (value !== undefined) yield [newerKey, value];
    }
    if (!shadowed) yield [key, read(olderValue)];
  }
  for (const [key, value] of newer.slice(next)) {
    if (value !== undefined) yield [key, value];
  }
}

/** @throws RangeError for a key that is too long. */
export function checkKey(key: string): void {
  if (fits(wellFormed(key))) return;
  throw new RangeError(`a record's key of ${Buffer.byteLength(key)} bytes is over ${RECORD_KEY_BYTES_MAX}`);
}

function fits(key: string): boolean {
  // A UTF-16 unit takes three bytes at most.
  return key.length * 3 <= RECORD_KEY_BYTES_MAX || Buffer.byteLength(key) <= RECORD_KEY_BYTES_MAX;
}

/**
 * Packs the value of a write; null deletes the key.
 * @throws RangeError if the key or the value is too large for a record; TypeError for a value that is not plain data.
 */
export function checkedWrite(key: string, value: unknown): Packable | null {
  checkKey(key);
  if (value === undefined) return null;
  const packed = packable(plainCopy(value));
  if (typeof packed === 'string' || packed.byteLength <= RECORD_BYTES_MAX) return packed;
  throw new RangeError(
    `the value of "${key}" has ${packed.byteLength} bytes packed, over ${RECORD_BYTES_MAX}`,
  );
}

/** Compares two well-formed strings by their UTF-8 bytes, which is the order of journal keys. */
export function compareKeys(a: string, b: string): number {
  const length = Math.min(a.length, b.length);
  for (let i = 0; i < length; i += 1) {
    const x = a.charCodeAt(i);
    const y = b.charCodeAt(i);
    if (x !== y) return rank(x) - rank(y);
  }
  return a.length - b.length;
}

/** In UTF-8 the characters beyond U+FFFF come last; in UTF-16 their surrogates come before U+E000. */
function rank(unit: number): number {
  if (unit < 0xd800) return unit;
  return unit >= 0xe000 ? unit - 0x800 : unit + 0x2000;
}
