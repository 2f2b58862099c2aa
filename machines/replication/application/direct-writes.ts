import { isUtf8 } from 'node:buffer';
import { NIL, OTHER, type PackedReader } from '../../../actors/encoding/packed-reader.ts';
import { RECORD_BYTES_MAX } from '../../../actors/encoding/packed-writes.ts';
import { Span } from '../../../actors/encoding/span.ts';
import { hashOf } from '../../../actors/storage/cache/record-index.ts';
import { RECORD_KEY_BYTES_MAX } from '../../../actors/storage/cache/record-memory.ts';
import type { ChangeDigest } from '../change-digest.ts';
import type { ScannedChunk } from '../sessions/command.ts';
import type { Application, ReadableState } from './application.ts';
import type { ApplicationStore } from './application-store.ts';

/**
 * Receives all items of an operation but the last, which is a list of `[key, binary or null]`. Returns whether the
 * application would only put or delete these keys in order, and return true.
 */
export type IsWriteList = (head: readonly unknown[], state: ReadableState) => boolean;

type Applying = Pick<Application<never, unknown, never>, 'apply'>;

const declared = new WeakMap<object, IsWriteList>();

/** Declares that replicas may execute such lists of writes directly, without calling the application. */
export function declareWriteLists({ apply }: Applying, isWriteList: IsWriteList): void {
  declared.set(apply, isWriteList);
}

/** The byte that precedes 00 and 01 in the key of a record. See `key-bytes.ts`. */
const ESCAPE = 0x01;

/**
 * Like `DirectAccess`, but for operations that carry a list of binary writes, such as the transactions of a program.
 * Copies each value once, from the log entry to the store. Records and digests are identical to those that the
 * application would produce. Unusual input falls back to the application.
 */
export class DirectWrites {
  readonly #isWriteList: IsWriteList;
  readonly #store: ApplicationStore;
  readonly #digest: ChangeDigest;
  readonly #key = new Span();
  /** The value with its header, which is also its payload in the store. Empty for a deletion. */
  readonly #value = new Span();
  readonly #escapedKey = new Span(Buffer.alloc(2 * RECORD_KEY_BYTES_MAX));

  /** Returns undefined if the application has not declared write lists. */
  static of({ apply }: Applying, store: ApplicationStore, digest: ChangeDigest): DirectWrites | undefined {
    const isWriteList = declared.get(apply);
    return isWriteList && new DirectWrites(isWriteList, store, digest);
  }

  private constructor(isWriteList: IsWriteList, store: ApplicationStore, digest: ChangeDigest) {
    this.#isWriteList = isWriteList;
    this.#store = store;
    this.#digest = digest;
  }

  /**
   * Applies consecutive write lists, starting at index `first`. Returns the index of the first operation that was
   * not applied.
   * @throws if the journal cannot be read.
   */
  putFrom({ reader, starts }: ScannedChunk, first: number): number {
    // Within this size, no limit on a value or on the writes of an operation can be exceeded.
    if (reader.all.length > RECORD_BYTES_MAX) return first;
    let index = first;
    for (; index < starts.length; index++) {
      reader.position = starts[index]!;
      if (!this.#apply(reader)) break;
    }
    return index;
  }

  #apply(reader: PackedReader): boolean {
    const head: unknown[] = [];
    for (let left = reader.arrayLength(); left > 1; left--) head.push(reader.value());
    const count = head.length === 0 ? OTHER : reader.arrayLength();
    if (count === OTHER || !this.#isWriteList(head, this.#store.reader)) return false;
    const { position } = reader;
    if (!this.#checkWrites(reader, count)) return false;
    reader.position = position;
    for (let left = count; left > 0; left--) {
      this.#readWrite(reader);
      const payload = this.#store.records.resizeBytes(this.#escapeKey(), this.#value.length);
      this.#value.copyTo(payload, payload.start);
      this.#digest.noteDirectWrite(this.#key, this.#value);
    }
    this.#digest.noteResult(true);
    return true;
  }

  /** Checks all writes before the first is applied, because an operation is atomic. */
  #checkWrites(reader: PackedReader, count: number): boolean {
    const key = this.#key;
    const hashes = new Set<number>();
    for (let left = count; left > 0; left--) {
      if (!this.#readWrite(reader)) return false;
      if (!key.isAscii() && !isUtf8(key.bytes.subarray(key.start, key.end))) return false;
      hashes.add(hashOf(key));
    }
    // The digest has only the last value of a key that is written twice.
    return hashes.size === count;
  }

  /** Selects the key and the value of the next write. Returns false if the write has another form. */
  #readWrite(reader: PackedReader): boolean {
    const keyBytes = reader.arrayLength() === 2 ? reader.stringLength() : OTHER;
    if (keyBytes === OTHER || keyBytes > RECORD_KEY_BYTES_MAX) return false;
    const { all } = reader;
    this.#key.pointAt(all, reader.skip(keyBytes), reader.position);
    const header = reader.position;
    if (all.view.getUint8(header) === NIL) {
      this.#value.pointAt(all, reader.skip(1), header);
      return true;
    }
    const bytes = reader.binaryLength();
    if (bytes === OTHER || reader.skip(bytes) - header !== shortestHeaderBytes(bytes)) return false;
    this.#value.pointAt(all, header, reader.position);
    return true;
  }

  #escapeKey(): Span {
    const { view, start, end } = this.#key;
    const escaped = this.#escapedKey;
    const target = escaped.view;
    let length = 0;
    for (let position = start; position < end; ) {
      const word = position + 4 <= end ? view.getInt32(position, true) : 0;
      // The subtraction sets the high bit of any byte below 2.
      if (((word - 0x02020202) & ~word & 0x80808080) === 0) {
        target.setInt32(length, word, true);
        position += 4;
        length += 4;
        continue;
      }
      const byte = view.getUint8(position++);
      if (byte <= ESCAPE) target.setUint8(length++, ESCAPE);
      target.setUint8(length++, byte <= ESCAPE ? byte + 1 : byte);
    }
    escaped.end = length;
    return escaped;
  }
}

/** Returns the size of the header that `pack` gives a binary. */
function shortestHeaderBytes(bytes: number): number {
  if (bytes < 2 ** 8) return 2;
  return bytes < 2 ** 16 ? 3 : 5;
}
