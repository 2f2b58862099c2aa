import { isPlainKeyText } from '../../../actors/encoding/key-bytes.ts';
import {
  ARRAY_32,
  isBinaryTag,
  isStringTag,
  NIL,
  OTHER,
  PackedReader,
} from '../../../actors/encoding/packed-reader.ts';
import { Span } from '../../../actors/encoding/span.ts';
import { hashOf } from '../../../actors/storage/cache/record-index.ts';
import {
  TEXT_HEADER_BYTES,
  TEXT_LENGTH_MAX,
  writeTextHeader,
} from '../../../actors/storage/cache/record-payload.ts';
import type { RecordStore } from '../../../actors/storage/cache/record-store.ts';
import type { ChangeDigest } from '../agreement/change-digest.ts';
import type { ScannedChunk } from '../sessions/command.ts';
import type { WatchedKeys } from '../watches/change-feeds.ts';
import type { Application } from './application.ts';

/**
 * Describes an application's put operation and get query, which only write or read a single string or binary
 * value.
 */
export interface DirectForms {
  /** The tag of the operation `[put, key, value]`, which sets the key and returns true. */
  readonly put: number;
  /** The tag of the query `[get, key]`, which returns the value or null. */
  readonly get: number;
  /** The application must accept every non-empty key and every value up to these sizes. */
  readonly keyBytesMax: number;
  readonly valueBytesMax: number;
}

type Functions = Pick<Application<never, unknown, never>, 'apply' | 'query'>;

/**
 * Keyed by function, so that a copy of an application that overrides `apply` or `query` does not get the fast
 * path.
 */
const declared = new WeakMap<object, DirectForms>();

/** Declares that replicas may execute these forms directly, without calling the application. */
export function declareDirectForms({ apply, query }: Functions, forms: DirectForms): void {
  declared.set(apply, forms).set(query, forms);
}

/** The number of operations to read ahead, so that their records can be prefetched together. */
const READ_AHEAD = 64;
const LIST_HEADER_BYTES = 5;
/** A reusable response buffer. Larger responses use the regular path, which splits them across messages. */
const answers = new Span(Buffer.allocUnsafeSlow(512 * 1024));

/**
 * A fast path that executes {@link DirectForms} by copying bytes between a message and the store, which is
 * much faster than decoding and re-encoding them. Records, digests and answers are identical to those that
 * the application would produce. Unusual input, including non-ASCII strings and watched keys, falls back to the application.
 */
export class DirectAccess {
  readonly #forms: DirectForms;
  readonly #records: RecordStore;
  readonly #digest: ChangeDigest;
  readonly #watched: WatchedKeys | undefined;
  readonly #key = new Span();
  readonly #value = new Span();
  /** The keys that were read ahead. */
  readonly #keyStarts = new Int32Array(READ_AHEAD);
  readonly #keyEnds = new Int32Array(READ_AHEAD);
  readonly #hashes = new Int32Array(READ_AHEAD);

  /** Returns undefined if the application has not declared direct forms. */
  static of(
    { apply, query }: Functions,
    records: RecordStore,
    digest: ChangeDigest,
    watched?: WatchedKeys,
  ): DirectAccess | undefined {
    const forms = declared.get(apply);
    return forms !== undefined && declared.get(query) === forms
      ? new DirectAccess(forms, records, digest, watched)
      : undefined;
  }

  private constructor(
    forms: DirectForms,
    records: RecordStore,
    digest: ChangeDigest,
    watched: WatchedKeys | undefined,
  ) {
    this.#watched = watched;
    this.#forms = forms;
    this.#records = records;
    this.#digest = digest;
  }

  /**
   * Applies consecutive puts, starting at index `first`. Returns the index of the first operation that was
   * not applied.
   */
  putFrom({ reader, starts }: ScannedChunk, first: number): number {
    // Start with a short read-ahead, because any operations after a non-put have to be read again.
    for (let index = first, wanted = 1; ; wanted = Math.min(READ_AHEAD, 8 * wanted)) {
      let count = 0;
      for (; count < wanted && index + count < starts.length; count++) {
        reader.position = starts[index + count]!;
        if (!this.#readKey(reader, 3, this.#forms.put, count)) break;
      }
      this.#records.prefetch(this.#hashes, count);
      for (let ahead = 0; ahead < count; ahead++, index++) if (!this.#put(reader, ahead)) return index;
      if (count < wanted) return index;
    }
  }

  #put(reader: PackedReader, ahead: number): boolean {
    const key = this.#keyAt(reader, ahead);
    if (this.#watched?.isEmpty === false && this.#watched.mayMatch(key)) return false;
    reader.position = key.end;
    const header = reader.position;
    const textBytes = reader.stringLength();
    const bytes = textBytes === OTHER ? reader.binaryLength() : textBytes;
    if (bytes === OTHER || bytes > this.#forms.valueBytesMax) return false;
    const value = this.#value.pointAt(reader.all, reader.skip(bytes), reader.position);
    if (textBytes !== OTHER && !value.isAscii()) return false;
    const isShortText = textBytes !== OTHER && bytes <= TEXT_LENGTH_MAX;
    if (!isShortText) value.start = header;
    const payloadBytes = value.length + (isShortText ? TEXT_HEADER_BYTES : 0);
    const payload = this.#records.resizeBytes(key, payloadBytes, this.#hashes[ahead]);
    value.copyTo(payload, isShortText ? writeTextHeader(payload, bytes) : payload.start);
    this.#digest.noteDirectPut(key, value, isShortText);
    return true;
  }

  /**
   * Answers an encoded array of queries with an encoded array of values. Returns undefined unless all queries
   * are gets.
   * @throws if the journal cannot be read.
   */
  getAll(queries: Uint8Array): Uint8Array | undefined {
    const reader = new PackedReader(queries);
    const length = reader.arrayLength();
    if (length === OTHER) return undefined;
    answers.view.setUint8(0, ARRAY_32);
    answers.view.setUint32(1, length);
    let end = LIST_HEADER_BYTES;
    for (let left = length; left > 0; left -= READ_AHEAD) {
      const count = Math.min(READ_AHEAD, left);
      for (let ahead = 0; ahead < count; ahead++)
        if (!this.#readKey(reader, 2, this.#forms.get, ahead)) return undefined;
      this.#records.prefetch(this.#hashes, count);
      for (let ahead = 0; ahead < count; ahead++) {
        const payload = this.#records.findBytes(this.#keyAt(reader, ahead), this.#hashes[ahead]);
        if (end + (payload?.length ?? 1) > answers.end) return undefined;
        const tag = payload?.view.getUint8(payload.start) ?? NIL;
        if (isStringTag(tag) || isBinaryTag(tag)) end = payload!.copyTo(answers, end);
        else answers.view.setUint8(end++, NIL);
      }
    }
    return new Uint8Array(answers.bytes.subarray(0, end));
  }

  /**
   * Reads an array of `items` elements up to the end of its key. Returns false if the array has another form.
   */
  #readKey(reader: PackedReader, items: number, type: number, ahead: number): boolean {
    if (reader.arrayLength() !== items || !reader.skipIfEquals(type)) return false;
    const bytes = reader.stringLength();
    if (bytes < 1 || bytes > this.#forms.keyBytesMax) return false;
    const key = this.#key.pointAt(reader.all, reader.skip(bytes), reader.position);
    if (!isPlainKeyText(key)) return false;
    this.#keyStarts[ahead] = key.start;
    this.#keyEnds[ahead] = key.end;
    this.#hashes[ahead] = hashOf(key);
    return true;
  }

  #keyAt(reader: PackedReader, ahead: number): Span {
    return this.#key.pointAt(reader.all, this.#keyStarts[ahead]!, this.#keyEnds[ahead]!);
  }
}
