import { crc32 } from 'node:zlib';
import { checksumOf } from '../../encoding/checksum.ts';
import { CHECKSUM_BYTES, WRITE_HEADER_BYTES, WriteCursor } from '../../encoding/packed-writes.ts';

/*
 * Each record ends with its own CRC, and the CRC of such bytes is the same for all records of equal length. A
 * CRC over a log entry would therefore miss a torn write that left a whole stale record from the segment's
 * previous use. Instead, the checksum of an entry is a hash of the checksums of its writes, which also avoids
 * reading them twice.
 */

/** Returns the checksum of a log entry. @param fields the entry's header, without the checksum. */
export function entryChecksumOf(fields: Uint8Array, runs: readonly Uint8Array[], salt: number): number {
  let hash = crc32(fields, salt);
  for (const run of runs) {
    const write = new WriteCursor(run);
    for (let start = 0; start < run.length; start = write.record.end) {
      const { key, record } = write.moveTo(start);
      const own =
        record.length === 0
          ? checksumOf(key, key.start, key.end)
          : key.view.getUint32(record.end - CHECKSUM_BYTES, true);
      hash = mix(mix(mix(hash ^ key.view.getInt32(start, true)) ^ record.length) ^ own);
    }
  }
  return hash >>> 0;
}

/** Returns whether arbitrary bytes form a valid run in which every record passes its checksum. */
export function isSoundRun(run: Uint8Array): boolean {
  const write = new WriteCursor(run);
  while (write.record.end + WRITE_HEADER_BYTES <= run.length) {
    const { key, record } = write.moveTo(write.record.end);
    if (record.length === 0) continue;
    if (record.length < CHECKSUM_BYTES || record.end > run.length) return false;
    const payloadEnd = record.end - CHECKSUM_BYTES;
    if (checksumOf(key, key.start, payloadEnd) !== key.view.getUint32(payloadEnd, true)) return false;
  }
  return write.record.end === run.length;
}

/** Returns the entry checksum of data folders with a format below 4. */
export function checksumBeforeFormat4(fields: Uint8Array, runs: readonly Uint8Array[], salt: number): number {
  // For empty input zlib returns zero instead of the running checksum.
  return runs.reduce(
    (checksum, run) => (run.length === 0 ? checksum : crc32(run, checksum)),
    crc32(fields, salt),
  );
}

function mix(hash: number): number {
  const product = Math.imul(hash, 0x85ebca6b);
  return product ^ (product >>> 15);
}
