import { crc32 } from 'node:zlib';
import { pack, unpack } from '../../../actors/encoding/codec.ts';
import { isBinary } from '../../../actors/encoding/plain-data.ts';
import type { Journal, JournalKey, JournalView } from '../../../actors/storage/journal.ts';
import { CorruptSnapshotError } from '../errors.ts';
import { DATA, decodeHeader, EMPTY_HEADER, HEADER_KEY, SESSION, type StateHeader } from '../state-records.ts';

/** A position in a snapshot. Valid only for snapshots of the same index and variant. */
export interface SnapshotCursor {
  /** The zero-based number of the piece. */
  readonly sequence: number;
  /** The key of the piece's first record, without the generation. */
  readonly from: JournalKey;
}

/** A piece of a snapshot, as plain data. */
export interface SnapshotChunk {
  /** The applied index of the snapshot. */
  readonly index: number;
  readonly sequence: number;
  /** An encoded array of {@link SnapshotEntry} values. */
  readonly entries: Uint8Array;
  /** A CRC-32 of all other fields. */
  readonly checksum: number;
  /** The cursor of the next piece, or null if this is the last. */
  readonly next: SnapshotCursor | null;
}

/** A record's key, without the generation, and its bytes. The first entry of a snapshot is the header. */
export type SnapshotEntry = readonly [key: JournalKey, record: Uint8Array];

/**
 * The tables of a snapshot, in the order in which they are sent after the header. It is the order of their keys, because
 * LMDB fills its pages only if each record is appended. Half-full pages might not fit where the original did.
 */
const TABLES = [DATA, SESSION];
/** The approximate overhead of a record in a piece: its key and lengths. */
const ENTRY_OVERHEAD_BYTES = 32;

/** Limits a piece to about 10 ms of work, during which a leader cannot send heartbeats. */
const PIECE_RECORDS_MAX = 2048;

/**
 * A point-in-time view of the durable state, read in pieces. It must be disposed, because it prevents disk
 * pages from being reused.
 */
export class SnapshotSource implements Disposable {
  /** The applied index, or 0 if nothing was durable. */
  readonly index: number;
  /** A checksum of the header, which includes the ranges of deferred operations and the digests of all writes. */
  readonly variant: number;
  readonly #header: StateHeader;
  readonly #view: JournalView & Disposable;

  constructor(journal: Journal) {
    this.#view = journal.snapshot();
    const header = this.#view.get(HEADER_KEY);
    this.#header = header === undefined ? EMPTY_HEADER : decodeHeader(header);
    this.index = this.#header.applied;
    this.variant = header === undefined ? 0 : crc32(header);
  }

  /**
   * Returns the piece at `cursor`, or the first piece if `cursor` is null. A piece has about `bytesMax`
   * bytes, or a single larger record.
   */
  read(cursor: SnapshotCursor | null, bytesMax: number): SnapshotChunk {
    const sequence = cursor?.sequence ?? 0;
    const entries: SnapshotEntry[] = [];
    let next: SnapshotCursor | null = null;
    let bytes = 0;
    for (const [key, record] of this.#records(cursor?.from ?? HEADER_KEY)) {
      bytes += ENTRY_OVERHEAD_BYTES + record.byteLength;
      if ((bytes > bytesMax && entries.length > 0) || entries.length === PIECE_RECORDS_MAX) {
        next = { sequence: sequence + 1, from: key };
        break;
      }
      entries.push([key, record]);
    }
    const packed = pack(entries);
    return {
      index: this.index,
      sequence,
      entries: packed,
      next,
      checksum: checksumOf(this.index, sequence, next, packed),
    };
  }

  [Symbol.dispose](): void {
    this.#view[Symbol.dispose]();
  }

  *#records(from: JournalKey): Iterable<SnapshotEntry> {
    if (from[0] === HEADER_KEY[0]) {
      const header = this.#view.get(HEADER_KEY);
      if (header !== undefined) yield [HEADER_KEY, header];
    }
    const { generation } = this.#header;
    const [fromTable, ...fromRest] = from;
    for (const table of TABLES.slice(Math.max(0, TABLES.indexOf(String(fromTable))))) {
      const prefix = [table, generation];
      const start = table === fromTable ? [...prefix, ...fromRest] : prefix;
      for (const [[, , ...rest], record] of this.#view.range(prefix, start)) yield [[table, ...rest], record];
    }
  }
}

/**
 * Verifies and decodes the entries of a piece.
 * @throws CorruptSnapshotError if the piece is corrupt.
 */
export function openChunk({ index, sequence, entries, checksum, next }: SnapshotChunk): SnapshotEntry[] {
  if (checksumOf(index, sequence, next, entries) !== checksum) {
    throw new CorruptSnapshotError(`piece ${sequence} of the snapshot at ${index} has a bad checksum`);
  }
  let decoded: unknown;
  try {
    decoded = unpack(entries);
  } catch (cause) {
    throw new CorruptSnapshotError(`piece ${sequence} of the snapshot at ${index} cannot be decoded`, {
      cause,
    });
  }
  if (Array.isArray(decoded) && decoded.every(isEntry)) return decoded;
  throw new CorruptSnapshotError(`piece ${sequence} of the snapshot at ${index} has an invalid record`);
}

function isEntry(value: unknown): value is SnapshotEntry {
  if (!Array.isArray(value) || value.length !== 2) return false;
  const [key, record] = value as unknown[];
  if (!Array.isArray(key) || !isBinary(record)) return false;
  const [table, first, second] = key as unknown[];
  if (table === HEADER_KEY[0]) return key.length === 1;
  if (table === SESSION) return key.length === 2 && Number.isSafeInteger(first);
  return table === DATA && key.length === 3 && typeof first === 'string' && typeof second === 'string';
}

function checksumOf(
  index: number,
  sequence: number,
  next: SnapshotCursor | null,
  entries: Uint8Array,
): number {
  return crc32(entries, crc32(pack([index, sequence, next])));
}
