import { LARGE_BYTES_MIN } from '../../actors/core/timeouts.ts';
import { pack } from '../../actors/encoding/codec.ts';
import { COPY_BYTES_MAX, estimateBytes, isBinary } from '../../actors/encoding/plain-data.ts';

/** Maximum encoded size of an operation or query. A log entry must fit in one journal record of 16 MiB. */
export const OPERATION_BYTES_MAX = 15 * 1024 * 1024;

/** Maximum encoded size of a result or query answer. It must fit in one frame of 64 MiB. */
export const RESULT_BYTES_MAX = 60 * 1024 * 1024;

/** The worst-case ratio of encoded size to estimated size: three bytes per UTF-16 code unit. */
const PACKED_PER_ESTIMATED = 3;

/**
 * Returns the encoded size of plain data (or a lower bound) if it exceeds `bytesMax`, and undefined
 * otherwise. `estimated` is the result of `estimateBytes`.
 */
export function packedBytesOver(
  bytesMax: number,
  value: unknown,
  estimated = estimateBytes(value),
): number | undefined {
  if (estimated * PACKED_PER_ESTIMATED <= bytesMax) return undefined;
  // Encoding large data is slow and needs several times its size in memory, so try lower and upper bounds
  // first.
  const leastBytes = sumBytes(value, 1);
  if (leastBytes > bytesMax) return leastBytes;
  if (sumBytes(value, HEADER_BYTES_MAX) <= bytesMax) return undefined;
  const { byteLength } = pack(value);
  return byteLength > bytesMax ? byteLength : undefined;
}

/**
 * Describes which limit a value exceeds: `bytesMax` if its encoded size `bytes` is known, and otherwise the
 * limit for copies.
 */
export function excessOf(bytesMax: number, bytes: number | undefined): string {
  return bytes === undefined
    ? `takes more than ${COPY_BYTES_MAX / 1024 ** 2} MiB in memory`
    : `of ${bytes} bytes is over ${bytesMax / 1024 ** 2} MiB`;
}

/** The encoding overhead of a value is between 1 and this many bytes. */
const HEADER_BYTES_MAX = 16;

/**
 * Returns the total size of all strings and binary values in plain data, plus `headerBytes` for each value.
 */
function sumBytes(value: unknown, headerBytes: number): number {
  if (typeof value === 'string') return headerBytes + Buffer.byteLength(value);
  if (isBinary(value)) return headerBytes + value.byteLength;
  let bytes = headerBytes;
  if (Array.isArray(value)) {
    for (const item of value) bytes += sumBytes(item, headerBytes);
  } else if (typeof value === 'object' && value !== null) {
    for (const [key, item] of Object.entries(value))
      bytes += sumBytes(key, headerBytes) + sumBytes(item, headerBytes);
  }
  return bytes;
}

/**
 * The approximate maximum size of a replica's response to one request. A single larger answer is sent alone.
 * The client requests the remaining answers again.
 */
export const ANSWERS_BYTES_MAX = 32 * 1024 * 1024;

/** The approximate maximum size of the data in one message. */
export const MESSAGE_BYTES_MAX = 8 * 1024 * 1024;

/** Returns the fields that mark a message as large, or an empty object if it is small. */
export function sizeMark(bytes: number): { readonly isLarge?: true } {
  return bytes < LARGE_BYTES_MIN ? NO_MARK : LARGE_MARK;
}

const NO_MARK = {};
const LARGE_MARK = { isLarge: true } as const;

/** A slice of an array. */
export interface Part<Item> {
  /** The index of the first item in the original array. */
  readonly from: number;
  readonly items: readonly Item[];
  readonly bytes: number;
}

/** Splits an array into parts that each fit in a message. An oversized item gets its own part. */
export function partsBySize<Item>(items: readonly Item[], bytesOf: (item: Item) => number): Part<Item>[] {
  const parts: Part<Item>[] = [];
  let from = 0;
  let bytes = 0;
  items.forEach((item, index) => {
    const itemBytes = bytesOf(item);
    if (bytes > 0 && bytes + itemBytes > MESSAGE_BYTES_MAX) {
      parts.push({ from, items: items.slice(from, index), bytes });
      from = index;
      bytes = 0;
    }
    bytes += itemBytes;
  });
  return [...parts, { from, items: items.slice(from), bytes }];
}
