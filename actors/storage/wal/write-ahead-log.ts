import { closeSync, fdatasyncSync, openSync, readSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { nextTurn } from '../../platform/real-time.ts';
import { CorruptJournalError } from '../../support/errors.ts';
import { diskErrorOf } from '../disk/disk-errors.ts';
import { flushNames, pathExists, removeInParts, writeAll } from '../folder/files.ts';
import { Receipt, readReceipt } from '../integrity/receipt.ts';
import { bytesOf } from '../lmdb/packed-transaction.ts';
import { checksumBeforeFormat4, entryChecksumOf, isSoundRun } from './entry-checksum.ts';
import type { LogMark } from './log-mark.ts';

export const SEGMENT_BYTES = 1024 * 1024;
export const HEADER_BYTES = 14;
/** The format of new logs. From version 6 on, a log has a receipt. */
export const LOG_VERSION = 6;
export const LOG_FILE = 'ahead.log';
export const LOG_RECEIPT_FILE = 'ahead.receipt';

const SEQUENCE_BYTES = 6;
/**
 * Flag in the size field of an entry that shares a flush with its predecessor, and so does not prove that the
 * predecessor was durable.
 */
const SHARES_FLUSH = 2 ** 31;
/** Entries start at multiples of this, so that recovery can find an entry that follows a damaged one. */
const ALIGNMENT = 16;
/**
 * Zeros are written in chunks of this size. Linux caches a file in units of the size it was written in, and
 * scans a whole unit on every flush.
 */
const ZEROS_BYTES = 64 * 1024;

/** One transaction in a log. */
export interface LogEntry<Run extends Uint8Array = Uint8Array> {
  readonly sequence: number;
  readonly position: number;
  readonly runs: readonly Run[];
}

/** Returns the size of an entry whose runs total `bytes`, including header and padding. */
export function entryBytesOf(bytes: number): number {
  return Math.ceil((HEADER_BYTES + bytes) / ALIGNMENT) * ALIGNMENT;
}

export function segmentsFor(entryBytes: number): number {
  return Math.ceil(entryBytes / SEGMENT_BYTES);
}

/**
 * The file that holds durable transactions that are not in LMDB yet. Appending takes one write and one flush,
 * whereas an LMDB commit takes about five writes and two sequential flushes. Segments are used in any order,
 * and each is overwritten from its start when it is reused. An entry larger than a segment starts an extent
 * of several segments.
 *
 *   | sequence 6 | bytes 4 | checksum 4 | runs of writes ... | next entry ... | stale data from the previous use ...
 *
 * Sequence numbers increase by one per entry. A {@link Receipt} holds the last flushed sequence number, which
 * distinguishes a torn write from corruption of acknowledged entries. All methods throw errors from
 * {@link diskErrorOf}.
 */
export class WriteAheadLog {
  readonly #folder: string;
  readonly #file: number;
  readonly #salt: number;
  readonly #checksumOf: (header: Buffer, runs: readonly Uint8Array[]) => number;
  #bytes: number;
  /** Opened by the first append. */
  #receipt: Receipt | undefined;
  /** The reusable buffer for reading segments. */
  #segment: Buffer | undefined;

  private constructor(folder: string, flags: string, { salt, version }: LogMark, bytes: number) {
    this.#folder = folder;
    this.#file = withDiskErrors(folder, () => openSync(pathOf(folder), flags));
    const checksumOf = version < 4 ? checksumBeforeFormat4 : entryChecksumOf;
    this.#checksumOf = (header, runs) => checksumOf(header.subarray(0, HEADER_BYTES - 4), runs, salt);
    this.#bytes = bytes;
    this.#salt = salt;
  }

  /** Creates an empty log, replacing any existing one. */
  static create(folder: string, mark: LogMark): WriteAheadLog {
    const log = new WriteAheadLog(folder, 'w+', mark, 0);
    try {
      log.growTo(mark.bytes);
      withDiskErrors(folder, () => {
        log.#acknowledge(mark.sequence).flush();
        flushNames(folder);
      });
      return log;
    } catch (error) {
      log.close();
      rmSync(pathOf(folder), { force: true });
      throw error;
    }
  }

  /** Opens an existing log. @throws CorruptJournalError if the file is missing. */
  static reopen(folder: string, mark: LogMark, flags: 'r' | 'r+' = 'r+'): WriteAheadLog {
    if (!withDiskErrors(folder, () => pathExists(pathOf(folder)))) throw damagedLog(folder, 'is missing');
    return new WriteAheadLog(folder, flags, mark, mark.bytes);
  }

  /**
   * Preallocates segments by writing zeros, because an append that extended the file would cost an extra
   * flush.
   */
  growTo(bytes: number): void {
    const zeros = Buffer.alloc(ZEROS_BYTES);
    withDiskErrors(this.#folder, () => {
      for (let position = this.#bytes; position < bytes; position += ZEROS_BYTES)
        writeAll(this.#file, [zeros], position);
      fdatasyncSync(this.#file);
    });
    this.#bytes = bytes;
  }

  /** Writes entries and flushes them. All earlier entries must already be durable. */
  append(entries: readonly LogEntry[]): void {
    withDiskErrors(this.#folder, () => {
      for (const entry of entries) {
        const { sequence, position, runs } = entry;
        const header = Buffer.allocUnsafe(HEADER_BYTES);
        header.writeUIntLE(sequence, 0, SEQUENCE_BYTES);
        header.writeUInt32LE(bytesOf(runs) + (entry === entries[0] ? 0 : SHARES_FLUSH), SEQUENCE_BYTES);
        header.writeUInt32LE(this.#checksumOf(header, runs), HEADER_BYTES - 4);
        writeAll(this.#file, [header, ...runs], position);
      }
      fdatasyncSync(this.#file);
      if (entries.length > 0) this.#acknowledge(entries.at(-1)!.sequence);
    });
  }

  /** @throws CorruptJournalError if the file is truncated. */
  read(position: number, bytes: number, target: Buffer = Buffer.allocUnsafeSlow(bytes)): Buffer {
    if (withDiskErrors(this.#folder, () => readSync(this.#file, target, 0, bytes, position)) < bytes)
      throw damagedLog(this.#folder, 'is truncated');
    return target;
  }

  /**
   * Returns the intact entries of the extent whose first sequence number is `first`, each as one run. They
   * are valid until the next call.
   */
  readExtent(start: number, first: number): LogEntry[] {
    let extent = this.#readSegment(start);
    const bytes = segmentsFor(entryBytesOf(sizeAt(extent, 0))) * SEGMENT_BYTES;
    if (bytes > SEGMENT_BYTES && start + bytes <= this.#bytes) extent = this.read(start, bytes);
    const entries: LogEntry[] = [];
    for (let offset = 0; offset < extent.length;) {
      const sequence = first + entries.length;
      const run = sequenceAt(extent, offset) === sequence ? this.#runAt(extent, offset) : undefined;
      if (run === undefined) break;
      entries.push({ sequence, position: start + offset, runs: [run] });
      offset += entryBytesOf(run.length);
    }
    return entries;
  }

  /**
   * Yields the entries after a mark, in steps of about one segment. If the last flush is incomplete and has
   * no receipt, it was never acknowledged, and is dropped from its first incomplete entry on.
   * @throws CorruptJournalError if a durable entry or the receipt is damaged.
   */
  *recover(mark: LogMark): Generator<readonly LogEntry[]> {
    const acknowledged = mark.version < LOG_VERSION ? 0 : this.#readReceipt();
    if (acknowledged === undefined)
      throw damagedLog(this.#folder, `cannot be verified: ${LOG_RECEIPT_FILE} is missing or damaged`);
    let last = mark.sequence;
    for (const entries of this.#extentsAfter(last)) {
      last += entries.length;
      yield entries;
    }
    if (last < Math.max(mark.logged, acknowledged)) throw this.#lostEntry(last);
    // After a power failure the receipt may lag, so also look for a later flush, which would prove that an
    // entry was lost.
    for (const start of this.#segmentStarts()) {
      if (this.#hasFlushAfter(last, start)) throw this.#lostEntry(last);
      yield [];
    }
  }

  /**
   * Writes entries from {@link recover} again if the receipt does not cover them, so that the next flush makes them durable.
   * After a failed flush, Linux keeps the data in the page cache but marks it as clean, and later flushes skip it.
   */
  rewriteUnacknowledged(entries: readonly LogEntry[]): void {
    if (entries.length === 0) return;
    const acknowledged = this.#readReceipt() ?? 0;
    for (const { sequence, position, runs } of entries) {
      if (sequence <= acknowledged) continue;
      // Use the bytes that were verified, in which the header precedes the run. The cache may have dropped them since.
      const { buffer, byteOffset, length } = runs[0]!;
      const entry = new Uint8Array(buffer, byteOffset - HEADER_BYTES, HEADER_BYTES + length);
      withDiskErrors(this.#folder, () => writeAll(this.#file, [entry], position));
    }
  }

  /**
   * Verifies the acknowledged entries after a mark while another thread may append more. Yields the number of bytes read.
   * @throws CorruptJournalError
   */
  *scrub({ sequence, logged }: LogMark): Generator<number, void> {
    // A read that overlaps the write of the receipt may see a mix of two numbers.
    const acknowledged = Math.max(logged, this.#readReceipt() ?? 0);
    let last = sequence;
    for (const entries of this.#extentsAfter(last)) {
      last += entries.length;
      yield SEGMENT_BYTES;
    }
    if (last < acknowledged) throw this.#lostEntry(last);
  }

  close(): void {
    closeSync(this.#file);
    this.#receipt?.close();
  }

  /** Deletes the log and its receipt. Call it after {@link close}. */
  async remove(): Promise<void> {
    for (const _ of removeInParts(pathOf(this.#folder))) await nextTurn();
    rmSync(join(this.#folder, LOG_RECEIPT_FILE), { force: true });
  }

  #acknowledge(sequence: number): Receipt {
    this.#receipt ??= new Receipt(join(this.#folder, LOG_RECEIPT_FILE), this.#salt);
    this.#receipt.write(sequence);
    return this.#receipt;
  }

  #readReceipt(): number | undefined {
    return withDiskErrors(this.#folder, () => readReceipt(join(this.#folder, LOG_RECEIPT_FILE), this.#salt));
  }

  #lostEntry(last: number): Error {
    return damagedLog(this.#folder, `has lost entry ${last + 1}, which was durable`);
  }

  #segmentStarts(): number[] {
    return Array.from({ length: this.#bytes / SEGMENT_BYTES }, (_, segment) => segment * SEGMENT_BYTES);
  }

  /** Yields the intact entries that follow a sequence without a gap, one extent at a time. */
  *#extentsAfter(sequence: number): Generator<readonly LogEntry[]> {
    const heads = this.#segmentStarts().map((start) => ({
      start,
      first: sequenceAt(this.read(start, HEADER_BYTES), 0),
    }));
    let last = sequence;
    for (const { start, first } of heads.sort((a, b) => a.first - b.first)) {
      if (first !== last + 1) continue;
      const entries = this.readExtent(start, first);
      last += entries.length;
      yield entries;
    }
  }

  /** Returns whether the segment holds an entry later than `last` that is the first of its flush. */
  #hasFlushAfter(last: number, start: number): boolean {
    const segment = this.#readSegment(start);
    if (isAllZeros(segment)) return false;
    const view = new DataView(segment.buffer);
    for (let offset = 0; offset < SEGMENT_BYTES; offset += ALIGNMENT) {
      const sequence = view.getUint32(offset, true) + view.getUint16(offset + 4, true) * 2 ** 32;
      // Skip sequence numbers that the log cannot hold. Most offsets are not entries, and checksumming them
      // all would be slow.
      if (sequence <= last || sequence > last + this.#bytes / ALIGNMENT) continue;
      const bytes = HEADER_BYTES + view.getUint32(offset + SEQUENCE_BYTES, true);
      if (
        bytes >= SHARES_FLUSH ||
        (offset === 0 ? start + bytes > this.#bytes : offset + bytes > SEGMENT_BYTES)
      )
        continue;
      if (this.#runAt(bytes > SEGMENT_BYTES ? this.read(start, bytes) : segment, offset) !== undefined)
        return true;
    }
    return false;
  }

  #readSegment(start: number): Buffer {
    this.#segment ??= Buffer.allocUnsafeSlow(SEGMENT_BYTES);
    return this.read(start, SEGMENT_BYTES, this.#segment);
  }

  /** Returns the writes of the entry at `offset`, or undefined if the entry is not intact. */
  #runAt(extent: Buffer, offset: number): Uint8Array | undefined {
    const start = offset + HEADER_BYTES;
    const end = start + sizeAt(extent, offset);
    if (end > extent.length) return undefined;
    const run = extent.subarray(start, end);
    const header = extent.subarray(offset, start);
    return isSoundRun(run) && header.readUInt32LE(HEADER_BYTES - 4) === this.#checksumOf(header, [run])
      ? run
      : undefined;
  }
}

/** Returns the error for a corrupt log, which is reported as corruption of its journal. */
export function damagedLog(folder: string, how: string): Error {
  return new CorruptJournalError(folder, new Error(`the write-ahead log ${LOG_FILE} ${how}`));
}

function isAllZeros(bytes: Buffer): boolean {
  return bytes[0] === 0 && bytes.subarray(1).equals(bytes.subarray(0, -1));
}

function sequenceAt(extent: Buffer, offset: number): number {
  return extent.readUIntLE(offset, SEQUENCE_BYTES);
}

function sizeAt(extent: Buffer, offset: number): number {
  return extent.readUInt32LE(offset + SEQUENCE_BYTES) & (SHARES_FLUSH - 1);
}

/** Runs a file operation on a folder's log, and converts its errors with {@link diskErrorOf}. */
function withDiskErrors<Result>(folder: string, work: () => Result): Result {
  try {
    return work();
  } catch (cause) {
    throw diskErrorOf(pathOf(folder), cause);
  }
}

function pathOf(folder: string): string {
  return join(folder, LOG_FILE);
}
