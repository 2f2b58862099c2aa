import { Buffer } from 'node:buffer';
import { pack, packBorrowed, unpackCopy } from '../../encoding/codec.ts';
import { STR_32 } from '../../encoding/packed-reader.ts';
import { plainCopy } from '../../encoding/plain-data.ts';
import type { Span } from '../../encoding/span.ts';

/**
 * Strings of up to this many UTF-16 code units are encoded in place, which is faster than `pack` followed by
 * a copy.
 */
export const TEXT_LENGTH_MAX = 512;

/** The header of a short string: a type byte and a 32-bit length. */
export const TEXT_HEADER_BYTES = 5;

/** A value that is ready to be written as a payload: a short string, or msgpack bytes. */
export type Packable = string | Uint8Array;

export function packable(value: unknown): Packable {
  return isShortText(value) ? value : pack(value);
}

/** Like {@link packable}, but faster. The bytes may be part of Node.js's buffer pool, so use {@link keepable} to retain them. */
export function transientPackable(value: unknown): Packable {
  return isShortText(value) ? value : packBorrowed(value).pooledCopy();
}

/** Returns a value that retains no other memory. */
export function keepable(value: Packable): Packable {
  return typeof value === 'string' || value.length === value.buffer.byteLength
    ? value
    : new Uint8Array(value);
}

function isShortText(value: unknown): value is string {
  return typeof value === 'string' && value.length <= TEXT_LENGTH_MAX;
}

/** Returns the payload size of a value, or 0 for null, which stands for a deleted key. */
export function payloadBytes(value: Packable | null): number {
  if (value === null) return 0;
  return typeof value === 'string' ? TEXT_HEADER_BYTES + Buffer.byteLength(value) : value.byteLength;
}

/** Writes a payload that `unpack` can read. */
export function writePayload(value: Packable, target: Buffer, start: number): void {
  if (typeof value === 'string') {
    target[start] = STR_32;
    target.writeUInt32BE(target.write(value, start + TEXT_HEADER_BYTES), start + 1);
  } else {
    target.set(value, start);
  }
}

/**
 * Writes the header of a string payload of `bytes` bytes, and returns the offset at which the string belongs.
 */
export function writeTextHeader({ view, start }: Span, bytes: number): number {
  view.setUint8(start, STR_32);
  view.setUint32(start + 1, bytes);
  return start + TEXT_HEADER_BYTES;
}

/** Returns whether {@link readPayload} decodes the bytes to plain data. */
export function isPayload(bytes: Buffer, start: number, end: number): boolean {
  if (bytes[start] === STR_32) {
    return (
      end - start >= TEXT_HEADER_BYTES && bytes.readUInt32BE(start + 1) === end - start - TEXT_HEADER_BYTES
    );
  }
  try {
    plainCopy(readPayload(bytes, start, end), Number.POSITIVE_INFINITY);
    return true;
  } catch {
    return false;
  }
}

/** Decodes a payload into a value that shares no memory with it. */
export function readPayload(bytes: Buffer, start: number, end: number): unknown {
  if (bytes[start] === STR_32) return bytes.toString(undefined, start + TEXT_HEADER_BYTES, end);
  return unpacked(bytes.subarray(start, end));
}

/** Returns a copy of the value that was passed to {@link packable}. */
export function unpacked(packed: Packable): unknown {
  return typeof packed === 'string' ? packed : unpackCopy(packed);
}
