import { keyBytesMax, writeKey } from '../../encoding/key-bytes.ts';
import {
  CHECKSUM_BYTES,
  completeClear,
  completeDelete,
  completePut,
  WRITE_HEADER_BYTES,
} from '../../encoding/packed-writes.ts';
import { Span } from '../../encoding/span.ts';
import type { JournalWrite } from '../journal.ts';

/** The runs of one transaction, in order, each in its own buffer. */
export type PackedTransaction = readonly Uint8Array<ArrayBuffer>[];

export function bytesOf(runs: readonly Uint8Array[]): number {
  let bytes = 0;
  for (const run of runs) bytes += run.byteLength;
  return bytes;
}

/**
 * Encodes a transaction for transfer to the disk thread. Runs that are already packed are passed through.
 * @throws the same errors as {@link packRun}.
 */
export function packTransaction(writes: readonly JournalWrite[]): PackedTransaction {
  const runs: Uint8Array<ArrayBuffer>[] = [];
  let from = 0;
  for (const [index, write] of writes.entries()) {
    if (!('packed' in write)) continue;
    if (index > from) runs.push(packRun(writes.slice(from, index)));
    runs.push(write.packed);
    from = index + 1;
  }
  if (from === 0) runs.push(packRun(writes));
  else if (from < writes.length) runs.push(packRun(writes.slice(from)));
  return runs;
}

/** Packs writes as one run. @throws RecordTooLargeError, or RangeError for an invalid key. */
export function packRun(writes: readonly JournalWrite[]): Uint8Array<ArrayBuffer> {
  // Bypass the buffer pool, because this buffer will be transferred.
  const bytes = Buffer.allocUnsafeSlow(writes.reduce((sum, write) => sum + bytesMaxOf(write), 0));
  const run = new Span(bytes);
  let position = 0;
  for (const write of writes) {
    if ('packed' in write) {
      bytes.set(write.packed, position);
      position += write.packed.byteLength;
    } else if ('clear' in write) {
      position = completeClear(run, position, writeKey(write.clear, bytes, position + WRITE_HEADER_BYTES));
    } else {
      const keyEnd = writeKey(write.key, bytes, position + WRITE_HEADER_BYTES);
      if (write.value === undefined) {
        position = completeDelete(run, position, keyEnd);
      } else {
        bytes.set(write.value, keyEnd);
        position = completePut(run, position, keyEnd, keyEnd + write.value.byteLength, write.isTransient);
      }
    }
  }
  return bytes.subarray(0, position);
}

/** Returns an upper bound on the encoded size of a write. */
function bytesMaxOf(write: JournalWrite): number {
  if ('packed' in write) return write.packed.byteLength;
  if ('clear' in write) return WRITE_HEADER_BYTES + keyBytesMax(write.clear);
  return WRITE_HEADER_BYTES + keyBytesMax(write.key) + (write.value?.byteLength ?? 0) + CHECKSUM_BYTES;
}
