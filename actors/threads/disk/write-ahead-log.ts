import { closeSync, fdatasyncSync, openSync, readSync, rmSync, writeSync, writevSync } from 'node:fs';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { pack, unpack } from '../../codec.ts';
import { CorruptJournalError } from '../../errors.ts';
import { payloadOf, recordOf } from '../../packed-writes.ts';
import { diskErrorOf } from './disk-errors.ts';
import { flushNames, isThere, makeFile } from './files.ts';
import { bytesOf } from './packed-transaction.ts';

/** What one half of a log takes. Its file has its whole size from the start: to grow would cost a flush more. */
export const HALF_BYTES = 1024 * 1024;
export const LOG_BYTES = 2 * HALF_BYTES;

const HEADER_BYTES = 14;
const SEQUENCE_BYTES = 6;
/** Entries begin at multiples of this, so that one behind a damaged one is found. */
const ALIGNMENT = 16;

/** What a log goes on from. */
export interface LogStart {
  /** The last entry whose content is durable elsewhere. */
  readonly sequence: number;
  /** Where its checksums begin. Nobody outside knows it: or a value that looks like an entry could be taken for one. */
  readonly salt: number;
  /** The size of its file. In folders of version 2 it is one half. */
  readonly bytes: number;
}

/**
 * Transactions that are durable and not yet in LMDB. Here one write and one flush make them so; a commit of LMDB takes
 * about five writes and two flushes, one after the other. One file of two halves: while one is brought to LMDB, the other
 * takes what comes. Each is written from its start again and again:
 *
 *   | sequence 6 | bytes 4 | checksum 4 | runs of writes ... | next entry ... | what is left of the round before ...
 *
 * Sequences rise by one from entry to entry, through all rounds. Who brings the entries to LMDB need not be the one that has
 * written them, and may be its next life.
 */
export class WriteAheadLog {
  readonly #folder: string;
  readonly #file: number;
  readonly #salt: number;
  readonly #bytes: number;
  /** Where the half begins that takes what comes, and how much it has taken. */
  #half = 0;
  #size = 0;
  #sequence: number;
  /** The last entry that is durable elsewhere. */
  #before: number;
  /** What {@link read} reads into: its entries are valid until the next call. */
  #content: Buffer | undefined;

  /** @param after what it is to go on from. */
  private constructor(folder: string, after: LogStart) {
    this.#folder = folder;
    this.#file = openSync(pathOf(folder), 'r+');
    this.#salt = after.salt;
    this.#bytes = after.bytes;
    this.#sequence = after.sequence;
    this.#before = after.sequence;
  }

  /** Makes an empty one, in the place of any that is there. @throws as {@link diskErrorOf}. */
  static create(folder: string, start: LogStart): WriteAheadLog {
    return explaining(folder, () => {
      makeFile(pathOf(folder), start.bytes);
      flushNames(folder);
      return new WriteAheadLog(folder, start);
    });
  }

  /** Opens one that there must be. @throws CorruptJournalError when it is gone; as {@link diskErrorOf}. */
  static reopen(folder: string, start: LogStart): WriteAheadLog {
    return explaining(folder, () => {
      if (!isThere(pathOf(folder))) throw damagedLog(folder, 'is gone');
      return new WriteAheadLog(folder, start);
    });
  }

  /** What is to be remembered once all that it holds is durable elsewhere. */
  get start(): LogStart {
    return { sequence: this.#sequence, salt: this.#salt, bytes: this.#bytes };
  }

  /** Bytes that were appended through this object to this half. */
  get size(): number {
    return this.#size;
  }

  /** Whether there is room for an entry of so many bytes before the log must {@link restart}, or {@link turnOver}. */
  hasRoomFor(bytes: number): boolean {
    return this.#size + HEADER_BYTES + bytes <= HALF_BYTES;
  }

  /** Goes on in the other half. What that held must be durable elsewhere, and what comes next must fit. */
  turnOver(): void {
    this.#half = HALF_BYTES - this.#half;
    this.#size = 0;
  }

  /** Adds one entry, which is durable when this returns. @throws as {@link diskErrorOf}. */
  append(runs: readonly Uint8Array[]): void {
    const bytes = bytesOf(runs);
    const header = Buffer.allocUnsafe(HEADER_BYTES);
    header.writeUIntLE(this.#sequence + 1, 0, SEQUENCE_BYTES);
    header.writeUInt32LE(bytes, SEQUENCE_BYTES);
    header.writeUInt32LE(checksumOf(header, runs, this.#salt), HEADER_BYTES - 4);
    explaining(this.#folder, () => {
      writeAll(this.#file, [header, ...runs], this.#half + this.#size);
      fdatasyncSync(this.#file);
    });
    this.#sequence += 1;
    this.#size = aligned(this.#size + HEADER_BYTES + bytes);
  }

  /**
   * The entries that are not durable elsewhere, whoever has written them, each the runs of one flush. Make them so, and
   * {@link restart}. A last one that is not whole counts as never finished: the power went while it was written, and
   * nobody was told of it. That it has rotted since cannot be told from that.
   * @param last up to this one: others may still be written.
   * @throws CorruptJournalError when the log is cut short, or an entry is damaged that others follow; as {@link diskErrorOf}.
   */
  read(last?: number): Uint8Array[] {
    this.#content ??= Buffer.allocUnsafeSlow(this.#bytes);
    const log = this.#content;
    const bytes = explaining(this.#folder, () => readSync(this.#file, log, 0, log.byteLength, 0));
    if (bytes < log.byteLength) throw damagedLog(this.#folder, 'is cut short');
    const entries: Uint8Array[] = [];
    // They may begin in either half.
    for (const half of [0, HALF_BYTES, 0]) this.#readHalf(log.subarray(half), entries, last);
    this.#sequence = this.#before + entries.length;
    if (last === undefined && this.#hasLater(log)) throw damagedLog(this.#folder, 'has a damaged entry');
    return entries;
  }

  /** Adds those that follow the ones that there are. */
  #readHalf(log: Buffer, entries: Uint8Array[], last = Number.POSITIVE_INFINITY): void {
    for (let position = 0; this.#before + entries.length < last; ) {
      const sequence = this.#before + entries.length;
      const entry = entryAt(log, position, { sequence, salt: this.#salt });
      if (entry?.sequence !== sequence + 1) return;
      entries.push(entry.runs);
      position = entry.end;
    }
  }

  /** Whether there is an entry after the last one that was read. */
  #hasLater(log: Buffer): boolean {
    const after = { sequence: this.#sequence, salt: this.#salt };
    for (let position = 0; position < log.byteLength; position += ALIGNMENT)
      if (entryAt(log, position, after) !== undefined) return true;
    return false;
  }

  /** All that it holds is durable elsewhere: begins anew. */
  restart(): void {
    this.#half = 0;
    this.#size = 0;
    this.#before = this.#sequence;
  }

  close(): void {
    closeSync(this.#file);
  }

  /** Closes it, and leaves nothing behind. */
  remove(): void {
    this.close();
    rmSync(pathOf(this.#folder), { force: true });
  }
}

/** An error of the journal in that folder, for the log is a part of it. */
export function damagedLog(folder: string, how: string): Error {
  return new CorruptJournalError(folder, new Error(`the log of its last transactions ${how}`));
}

interface Entry {
  readonly sequence: number;
  readonly runs: Uint8Array;
  readonly end: number;
}

/** The entry that begins there, if a whole one does that belongs to this round. */
function entryAt(
  log: Buffer,
  position: number,
  { sequence: after, salt }: Pick<LogStart, 'sequence' | 'salt'>,
): Entry | undefined {
  const start = position + HEADER_BYTES;
  if (start > log.byteLength) return undefined;
  const sequence = log.readUIntLE(position, SEQUENCE_BYTES);
  // No round has more. Most of what stands there is no entry, and its checksum would take long.
  if (sequence <= after || sequence > after + LOG_BYTES / ALIGNMENT) return undefined;
  const bytes = log.readUInt32LE(position + SEQUENCE_BYTES);
  if (start + bytes > log.byteLength) return undefined;
  const runs = log.subarray(start, start + bytes);
  const header = log.subarray(position, start);
  if (header.readUInt32LE(HEADER_BYTES - 4) !== checksumOf(header, [runs], salt)) return undefined;
  return { sequence, runs, end: aligned(start + bytes) };
}

function checksumOf(header: Buffer, runs: readonly Uint8Array[], salt: number): number {
  let checksum = crc32(header.subarray(0, HEADER_BYTES - 4), salt);
  for (const run of runs) {
    // Of no bytes at all zlib gives zero, whatever came before.
    if (run.byteLength > 0) checksum = crc32(run, checksum);
  }
  return checksum;
}

/** Does something with the log of a folder. @throws what that throws, as {@link diskErrorOf} says it. */
function explaining<Result>(folder: string, work: () => Result): Result {
  try {
    return work();
  } catch (cause) {
    throw diskErrorOf(pathOf(folder), cause);
  }
}

/** Where the disk takes a part only, the attempt to write the rest says why. */
function writeAll(file: number, runs: readonly Uint8Array[], position: number): void {
  let written = writevSync(file, runs, position);
  if (written === bytesOf(runs)) return;
  const bytes = Buffer.concat(runs);
  while (written < bytes.byteLength)
    written += writeSync(file, bytes, written, bytes.byteLength - written, position + written);
}

function aligned(position: number): number {
  return Math.ceil(position / ALIGNMENT) * ALIGNMENT;
}

function pathOf(folder: string): string {
  return join(folder, 'ahead.log');
}

/** Where an environment remembers how its log stands to it: before all keys of records, which no reader of these comes to see. */
export const LOG_KEY = Buffer.of(0, 1);

/** How the log that runs ahead of an environment stands to it: all up to its start is in the environment. */
export interface LogMark extends LogStart {
  /** Whether there may be more in the log. */
  readonly isOpen: boolean;
}

/** The record of a mark. */
export function logMarkRecord({ isOpen, sequence, salt, bytes }: LogMark): Buffer {
  return recordOf(LOG_KEY, pack([isOpen, sequence, salt, bytes]));
}

type LogMarkFields = [isOpen: boolean, sequence: number, salt: number, bytes?: number];

/** The mark that the last commit has left which had one. */
export function readLogMark(records: { get(key: Buffer): Uint8Array | undefined }): LogMark | undefined {
  const record = records.get(LOG_KEY);
  const payload = record && payloadOf(LOG_KEY, record);
  if (payload === undefined) return undefined;
  const [isOpen, sequence, salt, bytes = HALF_BYTES] = unpack(Buffer.from(payload)) as LogMarkFields;
  return { isOpen, sequence, salt, bytes };
}
