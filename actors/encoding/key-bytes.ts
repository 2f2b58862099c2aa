import type { JournalKey } from '../storage/journal.ts';
import { asBuffer, type Span } from './span.ts';

/*
 * An order-preserving encoding of key parts. No encoded part is a prefix of another.
 *
 *   number   01 | 7 bytes, most significant first
 *   string   02 | UTF-8, 00 as 01 01, 01 as 01 02 | 00
 */
const NUMBER_TAG = 0x01;
const STRING_TAG = 0x02;
const STRING_END = 0x00;
const ESCAPE = 0x01;
const NUMBER_BYTES = 7;
const STRING_START = String.fromCharCode(STRING_TAG);
const STRING_STOP = String.fromCharCode(STRING_END);

/**
 * LMDB's maximum key size in bytes. {@link encodeKey} uses 8 bytes for a number, and adds 2 bytes to a
 * string.
 */
export const KEY_BYTES_MAX = 1978;

/** Suffixes that bound the keys under a prefix. 01 is the smallest tag, and every tag is less than FF. */
const FIRST_BELOW = Buffer.of(NUMBER_TAG);
const AFTER_BELOW = Buffer.of(0xff);

/** Matches strings that need neither UTF-8 conversion nor escaping, which is the common case. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: 00 and 01 are the terminator and the escape byte.
const PLAIN = /^[\x02-\x7f]*$/;
// biome-ignore lint/suspicious/noControlCharactersInRegex: these are the terminator and the escape byte.
const ESCAPED = /[\x00\x01]/g;

/**
 * Encodes a key as a byte string (one byte per character, 0 to 255) that sorts in key order: part by part,
 * numbers by value, strings by their UTF-8 bytes, and numbers before strings. The encoding of a prefix is a
 * prefix of the encoding.
 * @throws RangeError if a number is negative or not a safe integer.
 */
export function encodeKey(key: JournalKey): string {
  let encoded = '';
  for (const part of key) encoded += typeof part === 'number' ? encodeNumber(part) : encodeString(part);
  return encoded;
}

function encodeNumber(part: number): string {
  if (!Number.isSafeInteger(part) || part < 0) {
    throw new RangeError(`${part} cannot be part of a journal key: numbers must be non-negative integers`);
  }
  const high = Math.floor(part / 2 ** 32);
  const low = part >>> 0;
  return String.fromCharCode(
    NUMBER_TAG,
    (high >>> 16) & 255,
    (high >>> 8) & 255,
    high & 255,
    low >>> 24,
    (low >>> 16) & 255,
    (low >>> 8) & 255,
    low & 255,
  );
}

function encodeString(part: string): string {
  if (PLAIN.test(part)) return STRING_START + part + STRING_STOP;
  const bytes = Buffer.from(part, 'utf8').toString('latin1');
  return (
    STRING_START + bytes.replace(ESCAPED, (byte) => (byte === '\x00' ? '\x01\x01' : '\x01\x02')) + STRING_STOP
  );
}

/** Returns the encoding of {@link encodeKey} as a buffer. */
export function keyBytes(key: JournalKey): Buffer {
  return Buffer.from(encodeKey(key), 'latin1');
}

/**
 * Converts the output of {@link keyBytes} to the byte string that {@link encodeKey} returns for the same key.
 */
export function encodedKey(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('latin1');
}

/** Returns an upper bound on the length of {@link keyBytes} for this key. */
export function keyBytesMax(key: JournalKey): number {
  let bytes = 0;
  // A UTF-16 code unit takes at most three bytes, and an escaped byte takes two.
  for (const part of key) bytes += typeof part === 'string' ? part.length * 3 + 2 : 1 + NUMBER_BYTES;
  return bytes;
}

/**
 * Writes the same bytes as {@link keyBytes} into `target` and returns the end offset. Faster for ASCII
 * strings and numbers.
 */
export function writeKey(key: JournalKey, target: Buffer, start: number): number {
  let position = start;
  for (const part of key) {
    const end =
      typeof part === 'string' ? writePlain(part, target, position) : writeNumber(part, target, position);
    position = end ?? position + target.write(encodeKey([part]), position, 'latin1');
  }
  return position;
}

/**
 * Encodes a string as a key part and points `target` at the result, excluding the tag and the terminator. The
 * buffer needs room for both.
 */
export function writeKeyText(text: string, target: Span): void {
  target.start = 1;
  target.end = (writePlain(text, target.bytes, 0) ?? target.bytes.write(encodeString(text), 'latin1')) - 1;
}

/** Decodes a string written by {@link writeKeyText}. */
export function readKeyText(text: Span): string {
  const { bytes, start, end } = text;
  return isPlainKeyText(text) ? bytes.toString('latin1', start, end) : textBetween(bytes, start, end);
}

/** Returns whether the bytes are ASCII and need no escaping in a key. */
export function isPlainKeyText({ view, start, end }: Span): boolean {
  let position = start;
  for (; position + 4 <= end; position += 4) {
    const word = view.getInt32(position, true);
    // The subtraction sets the high bit of any byte below 2.
    if (((word | (word - 0x02020202)) & 0x80808080) !== 0) return false;
  }
  for (; position < end; position++) if (view.getInt8(position) <= ESCAPE) return false;
  return true;
}

function writePlain(part: string, target: Buffer, start: number): number | undefined {
  let position = start;
  target[position++] = STRING_TAG;
  for (let index = 0; index < part.length; index++) {
    const unit = part.charCodeAt(index);
    if (unit <= ESCAPE || unit > 0x7f) return undefined;
    target[position++] = unit;
  }
  target[position++] = STRING_END;
  return position;
}

function writeNumber(part: number, target: Buffer, start: number): number | undefined {
  if (!Number.isSafeInteger(part) || part < 0) return undefined;
  const high = Math.floor(part / 2 ** 32);
  target[start] = NUMBER_TAG;
  for (let byte = 0; byte < 3; byte++) target[start + 3 - byte] = high >>> (8 * byte);
  for (let byte = 0; byte < 4; byte++) target[start + 7 - byte] = part >>> (8 * byte);
  return start + 1 + NUMBER_BYTES;
}

/**
 * Returns the byte range (start inclusive, end exclusive) of all keys under a prefix, excluding the prefix
 * itself.
 */
export function boundsBelow(prefix: JournalKey, from?: JournalKey): { start: Buffer; end: Buffer } {
  const bounds = boundsBelowBytes(keyBytes(prefix));
  if (from === undefined) return bounds;
  const start = keyBytes(from);
  return start.compare(bounds.start) > 0 ? { start, end: bounds.end } : bounds;
}

/** Returns the same range as {@link boundsBelow} for an already encoded prefix. */
export function boundsBelowBytes(prefix: Uint8Array): { start: Buffer; end: Buffer } {
  return { start: Buffer.concat([prefix, FIRST_BELOW]), end: Buffer.concat([prefix, AFTER_BELOW]) };
}

/**
 * Decodes the output of {@link keyBytes}, or its parts from the offset `start` on.
 * @throws RangeError if the bytes are not a valid key.
 */
export function keyOf(encoded: Uint8Array, start: number = 0): JournalKey {
  const bytes = asBuffer(encoded);
  const key: (string | number)[] = [];
  let position = start;
  while (position < bytes.length) {
    const tag = bytes[position];
    position += 1;
    if (tag === NUMBER_TAG && position + NUMBER_BYTES <= bytes.length) {
      let value = 0;
      for (const end = position + NUMBER_BYTES; position < end; position++)
        value = value * 256 + bytes[position]!;
      key.push(value);
    } else if (tag === STRING_TAG) {
      const end = bytes.indexOf(STRING_END, position);
      if (end < 0) throw new RangeError('a key contains an unterminated string');
      key.push(textBetween(bytes, position, end));
      position = end + 1;
    } else {
      throw new RangeError('a key contains an invalid part');
    }
  }
  return key;
}

/** Decodes a string part, in which 01 01 stands for 00 and 01 02 for 01. */
function textBetween(bytes: Buffer, start: number, end: number): string {
  for (let position = start; position < end; position++)
    if (bytes[position] === ESCAPE) return unescaped(bytes.subarray(start, end));
  return bytes.toString(undefined, start, end);
}

function unescaped(bytes: Uint8Array): string {
  const plain: number[] = [];
  for (let position = 0; position < bytes.length; position++) {
    if (bytes[position] === ESCAPE) {
      position += 1;
      plain.push(bytes[position]! - 1);
    } else {
      plain.push(bytes[position]!);
    }
  }
  return Buffer.from(plain).toString('utf8');
}
