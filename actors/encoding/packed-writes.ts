import { crc32 } from 'node:zlib';
import { RecordTooLargeError } from '../support/errors.ts';
import { checksumOf } from './checksum.ts';
import { KEY_BYTES_MAX } from './key-bytes.ts';
import { Span } from './span.ts';

/**
 * The maximum payload size. The LMDB binding returns larger values as views into the mapped file, which a
 * terminating thread cannot safely hold.
 */
export const RECORD_BYTES_MAX = 16 * 1024 * 1024 - 1024;

/** The size of the checksum after each payload on disk: a little-endian CRC-32 of the key and the payload. */
export const CHECKSUM_BYTES = 4;

const PUT = 1;
const DELETE = 2;
const CLEAR = 3;
const TRANSIENT_PUT = 4;

/*
 * Pending writes are packed back to back into one byte sequence, called a run. A record consists of the last
 * two fields of a put, and has the same layout here and on disk.
 *
 *   | operation 1 | key bytes 2 | record bytes 4 | key ... | payload ... | checksum 4 |
 */
export const WRITE_HEADER_BYTES = 7;

/** One write in a run. `key` and `record` are views into the run. */
export type PackedWrite =
  | { readonly operation: 'put'; readonly key: Uint8Array; readonly record: Uint8Array }
  | { readonly operation: 'delete'; readonly key: Uint8Array }
  | { readonly operation: 'clear'; readonly key: Uint8Array };

/**
 * Adds the header and checksum of a put whose key and payload are already in `target`, after the space
 * reserved for the header. Returns the end offset, four bytes after the payload.
 * @throws RecordTooLargeError if the key or payload is too large.
 */
export function completePut(
  target: Span,
  start: number,
  keyEnd: number,
  payloadEnd: number,
  isTransient = false,
): number {
  const payloadBytes = payloadEnd - keyEnd;
  if (payloadBytes > RECORD_BYTES_MAX)
    throw new RecordTooLargeError('record', payloadBytes, RECORD_BYTES_MAX);
  complete(target, start, isTransient ? TRANSIENT_PUT : PUT, keyEnd, payloadBytes + CHECKSUM_BYTES);
  target.view.setUint32(payloadEnd, checksumOf(target, start + WRITE_HEADER_BYTES, payloadEnd), true);
  return payloadEnd + CHECKSUM_BYTES;
}

/** Adds the header of a delete whose key is already in `target`. Returns the end offset. */
export function completeDelete(target: Span, start: number, keyEnd: number): number {
  return complete(target, start, DELETE, keyEnd, 0);
}

/** Adds the header of a clear whose key prefix is already in `target`. Returns the end offset. */
export function completeClear(target: Span, start: number, keyEnd: number): number {
  return complete(target, start, CLEAR, keyEnd, 0);
}

function complete(
  target: Span,
  start: number,
  operation: number,
  keyEnd: number,
  recordBytes: number,
): number {
  const keyBytes = keyEnd - start - WRITE_HEADER_BYTES;
  if (keyBytes > KEY_BYTES_MAX) throw new RecordTooLargeError('key', keyBytes, KEY_BYTES_MAX);
  target.view.setUint8(start, operation);
  target.view.setUint16(start + 1, keyBytes, true);
  target.view.setUint32(start + 3, recordBytes, true);
  return keyEnd;
}

/** A cursor over the writes in a run. The run comes from this process, so its format is not validated. */
export class WriteCursor {
  readonly key: Span;
  /** Empty unless the write is a put. The next write starts at `record.end`. */
  readonly record: Span;

  constructor(run: Uint8Array) {
    this.key = new Span(run);
    this.record = new Span().pointAt(this.key, 0, 0);
  }

  get operation(): PackedWrite['operation'] {
    const operation = this.key.view.getUint8(this.key.start - WRITE_HEADER_BYTES);
    return operation === DELETE ? 'delete' : operation === CLEAR ? 'clear' : 'put';
  }

  get isTransient(): boolean {
    return this.key.view.getUint8(this.key.start - WRITE_HEADER_BYTES) === TRANSIENT_PUT;
  }

  /** Resets the cursor to the start of a run in another buffer. */
  pointAt(run: Span): this {
    this.key.pointAt(run, 0, 0);
    this.record.pointAt(run, 0, 0);
    return this;
  }

  moveTo(start: number): this {
    const { key, record } = this;
    key.start = start + WRITE_HEADER_BYTES;
    key.end = key.start + key.view.getUint16(start + 1, true);
    record.start = key.end;
    record.end = key.end + key.view.getUint32(start + 3, true);
    return this;
  }
}

/** Yields the writes of a run in order. */
export function* unpackWrites(run: Uint8Array): IterableIterator<PackedWrite> {
  const write = new WriteCursor(run);
  for (let start = 0; start < run.byteLength; start = write.record.end) {
    const { operation, record } = write.moveTo(start);
    const key = run.subarray(write.key.start, write.key.end);
    yield operation === 'put'
      ? { operation, key, record: run.subarray(record.start, record.end) }
      : { operation, key };
  }
}

/**
 * Returns a view of a record's payload, or undefined if the checksum does not match the key and the payload.
 */
export function payloadOf(key: Uint8Array, record: Uint8Array): Uint8Array | undefined {
  const size = record.byteLength - CHECKSUM_BYTES;
  if (size < 0) return undefined;
  const payload = record.subarray(0, size);
  const checksum = new DataView(record.buffer, record.byteOffset + size, CHECKSUM_BYTES).getUint32(0, true);
  return crc32(payload, crc32(key)) === checksum ? payload : undefined;
}

/**
 * Builds a record in its on-disk format: the payload, followed by the checksum of the key and the payload.
 */
export function recordOf(key: Uint8Array, payload: Uint8Array): Buffer {
  const record = Buffer.alloc(payload.byteLength + CHECKSUM_BYTES);
  record.set(payload);
  record.writeUInt32LE(crc32(payload, crc32(key)), payload.byteLength);
  return record;
}
