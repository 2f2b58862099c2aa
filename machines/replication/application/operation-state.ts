import { pack } from '../../../actors/encoding/codec.ts';
import { encodeKey } from '../../../actors/encoding/key-bytes.ts';
import { CopyTooLargeError, plainCopy } from '../../../actors/encoding/plain-data.ts';
import { mergeEntries } from '../../../actors/storage/cache/key-order.ts';
import { type Packable, payloadBytes, unpacked } from '../../../actors/storage/cache/record-payload.ts';
import { checkedWrite, startOfScan } from '../../../actors/storage/cache/record-store.ts';
import { SortedRecord, SortedRecords } from '../../../actors/storage/sorted-records.ts';
import { isInstanceOf, notAsync, tooLargeResult } from '../../shared/refusal.ts';
import type { ChangeDigest } from '../agreement/change-digest.ts';
import type { WatchedKeys } from '../watches/change-feeds.ts';
import type { Application, ApplicationState, ReadableState } from './application.ts';

/** Maximum total size of the encoded values that one operation may write. */
export const OPERATION_WRITES_BYTES_MAX = 64 * 1024 * 1024;

interface Store extends ReadableState {
  /** Writes a value that {@link checkedWrite} has encoded, of size `bytes`. A null value deletes the key. */
  write(key: string, value: Packable | null, bytes: number): void;
}

/** Up to this many writes are searched linearly. Most operations have one or two. */
const FEW_WRITES = 8;

const DELETED = new Uint8Array();

type Entries = IterableIterator<readonly [key: string, value: unknown]>;

/**
 * The view of an application's data during one operation. Writes are buffered until the operation returns, so
 * an operation that throws has no effect.
 */
export class OperationState implements ApplicationState {
  readonly #store: Store;
  /**
   * The first {@link #count} elements of these arrays are the buffered writes, one per key. A deleted key has
   * the value null.
   */
  #keys: string[] = [];
  #values: (Packable | null)[] = [];
  #sizes: number[] = [];
  #count = 0;
  /** Maps each key to its array index, once there are too many for a linear search. */
  #indexes: Map<string, number> | undefined;
  /** The buffered writes in key order. Built on the operation's first scan. */
  #sorted: SortedRecords | undefined;
  #writtenBytes = 0;
  #isRunning = false;
  #position = 0;
  #restoreFloor = 0;
  #elapsedMs: number | undefined;

  constructor(store: Store) {
    this.#store = store;
  }

  /**
   * Applies an operation, writes its changes to the store, and returns a copy of its result. The changes are
   * also added to `digest`, and reported to `watched`.
   * @throws the operation's error, or TypeError if the result is not plain data. Nothing is written in either
   * case.
   */
  run(
    application: Pick<Application, 'apply'>,
    operation: unknown,
    digest?: ChangeDigest,
    position: number = 1,
    watched?: WatchedKeys,
    elapsedMs?: number,
    restoreFloor: number = 0,
  ): unknown {
    this.#elapsedMs = elapsedMs;
    this.#position = position;
    this.#restoreFloor = restoreFloor;
    this.#isRunning = true;
    try {
      const result = copyResult(notAsync(application.apply(operation, this)));
      for (let index = 0; index < this.#count; index++) {
        const key = this.#keys[index]!;
        const value = this.#values[index]!;
        digest?.noteWrite(key, value);
        if (watched?.isEmpty === false) watched.noteWrite(key, value, position);
        this.#store.write(key, value, this.#sizes[index]!);
      }
      return result;
    } finally {
      this.#isRunning = false;
      this.#clearWrites();
    }
  }

  get position(): number {
    this.#checkRunning();
    return this.#position;
  }

  get restoreFloor(): number {
    this.#checkRunning();
    return this.#restoreFloor;
  }

  get elapsedMs(): number {
    this.#checkRunning();
    if (this.#elapsedMs === undefined)
      throw new Error('`state.elapsedMs` needs `usesTime: true` in the application');
    return this.#elapsedMs;
  }

  get(key: string): unknown {
    this.#checkRunning();
    const index = this.#indexOf(key);
    return index < 0 ? this.#store.get(key) : valueIn(this.#values[index]!);
  }

  put(key: string, value: unknown): void {
    this.#checkRunning();
    this.#write(key, checkedWrite(key, value));
  }

  delete(key: string): void {
    this.put(key, undefined);
  }

  scan(prefix: string, from = prefix): IterableIterator<readonly [key: string, value: unknown]> {
    this.#checkRunning();
    const stored = this.#store.scan(prefix, from);
    if (this.#count === 0) return stored;
    if (this.#sorted === undefined) {
      this.#sorted = new SortedRecords();
      for (let index = 0; index < this.#count; index++)
        this.#sorted.put(recordOf(this.#keys[index]!, this.#values[index]!));
    }
    // Iterate over a copy, so that the operation can write during the scan.
    const written = this.#sorted.copy().from(encodeKey([startOfScan(prefix, from)]));
    return withoutDeleted(mergeEntries(entriesOf(written, prefix), stored));
  }

  #write(key: string, value: Packable | null): void {
    const known = this.#indexOf(key);
    const index = known < 0 ? this.#count : known;
    const size = payloadBytes(value);
    this.#writtenBytes += size - (known < 0 ? 0 : this.#sizes[index]!);
    if (this.#writtenBytes > OPERATION_WRITES_BYTES_MAX)
      throw new RangeError(`an operation writes more than ${OPERATION_WRITES_BYTES_MAX} bytes`);
    this.#keys[index] = key;
    this.#values[index] = value;
    this.#sizes[index] = size;
    this.#sorted?.put(recordOf(key, value));
    if (known >= 0) return;
    this.#count += 1;
    this.#indexes?.set(key, index);
    if (this.#count === FEW_WRITES) this.#indexes = new Map(this.#keys.map((each, at) => [each, at]));
  }

  #indexOf(key: string): number {
    if (this.#indexes !== undefined) return this.#indexes.get(key) ?? -1;
    for (let index = 0; index < this.#count; index++) if (this.#keys[index] === key) return index;
    return -1;
  }

  /**
   * Clears the buffered writes. Short arrays are reused, because allocating new ones for each operation is
   * slow.
   */
  #clearWrites(): void {
    if (this.#indexes !== undefined) {
      this.#keys = [];
      this.#values = [];
      this.#indexes = undefined;
    }
    for (let index = 0; index < this.#values.length; index++) this.#values[index] = null;
    this.#sorted = undefined;
    this.#count = 0;
    this.#writtenBytes = 0;
  }

  /** @throws Error if the state is used after `apply` has returned, such as after an `await`. */
  #checkRunning(): void {
    if (!this.#isRunning)
      throw new Error('the state can be used only until `apply` returns: it must not be async');
  }
}

function copyResult(result: unknown): unknown {
  try {
    return plainCopy(result);
  } catch (error) {
    if (isInstanceOf(error, CopyTooLargeError)) return tooLargeResult();
    throw error;
  }
}

function valueIn(written: Packable | null): unknown {
  return written === null ? undefined : unpacked(written);
}

function recordOf(key: string, value: Packable | null): SortedRecord {
  const packed = typeof value === 'string' ? pack(value) : (value ?? DELETED);
  return new SortedRecord(encodeKey([key]), packed, [key]);
}

/** Decodes records up to the end of a prefix; the value of a deleted key is undefined. */
function* entriesOf(records: Iterable<SortedRecord>, prefix: string): Entries {
  for (const { key: parts, value } of records) {
    const key = String(parts[0]);
    if (!key.startsWith(prefix)) return;
    yield [key, value === DELETED ? undefined : unpacked(value)];
  }
}

function* withoutDeleted(entries: Entries): Entries {
  for (const entry of entries) if (entry[1] !== undefined) yield entry;
}
