import { crc32 } from 'node:zlib';
import type { Span } from './span.ts';

/** Up to this size, creating a view and calling zlib take longer than computing the checksum here. */
const LOOPED_BYTES_MAX = 512;

/** Slicing-by-8 tables. Table `n` holds the remainder of each byte followed by `n` zero bytes. */
const TABLES = new Int32Array(8 * 256);
for (let byte = 0; byte < 256; byte++) TABLES[byte] = ~crc32(Buffer.of(byte), 0xffffffff);
for (let index = 256; index < TABLES.length; index++)
  TABLES[index] = (TABLES[index - 256]! >>> 8) ^ TABLES[TABLES[index - 256]! & 255]!;

/** Returns the CRC-32 of a byte range. The result equals that of `zlib.crc32`. */
export function checksumOf({ bytes, view }: Span, start: number, end: number): number {
  if (end - start > LOOPED_BYTES_MAX) return crc32(bytes.subarray(start, end));
  let remainder = -1;
  let position = start;
  for (; position + 8 <= end; position += 8)
    remainder =
      remainderOf(remainder ^ view.getInt32(position, true), 4 * 256) ^
      remainderOf(view.getInt32(position + 4, true), 0);
  for (; position < end; position++)
    remainder = (remainder >>> 8) ^ TABLES[(remainder ^ view.getUint8(position)) & 255]!;
  return ~remainder >>> 0;
}

/** Returns the remainder of four bytes, using the four tables that start at `first`. */
function remainderOf(word: number, first: number): number {
  return (
    TABLES[first + 768 + (word & 255)]! ^
    TABLES[first + 512 + ((word >>> 8) & 255)]! ^
    TABLES[first + 256 + ((word >>> 16) & 255)]! ^
    TABLES[first + (word >>> 24)]!
  );
}
