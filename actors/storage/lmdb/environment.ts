import { closeSync, fstatSync, fsyncSync, openSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { boundsBelowBytes } from '../../encoding/key-bytes.ts';
import { WriteCursor } from '../../encoding/packed-writes.ts';
import { BorrowedArrays, Span } from '../../encoding/span.ts';
import { ensureAddressSpace, freeAddressBytes, hasAmpleAddresses } from '../../platform/process-limits.ts';
import { diskErrorOf } from '../disk/disk-errors.ts';
import { fileBytesOf, flushFile, flushNames, hasFiles, reserveFiles } from '../folder/files.ts';
import {
  DIGEST_KEY,
  Digest,
  digestRecord,
  readDigest,
  type Scan,
  storedChecksumOf,
} from '../integrity/digest.ts';
import { LmdbFile } from '../integrity/lmdb-file.ts';
import { DATA_RECEIPT, Receipt } from '../integrity/receipt.ts';
import { dataFileErrorOf, scanRecords } from '../integrity/verify-records.ts';
import { MANIFEST_KEY, type Manifest, manifestOf, manifestRecord } from '../tables/manifest.ts';
import { LOG_KEY, type LogMark, logMarkRecord, readLogMark } from '../wal/log-mark.ts';
import { liveBytesOf, statsOf } from './environment-stats.ts';
import { closedIncarnation, INCARNATION_KEY, type Incarnations, incarnationRecord } from './incarnation.ts';
import { Database } from './lmdb.ts';
import { ensureOwnFiles, OWNER_KEY, ownerRecord } from './ownership.ts';
import { bytesOf } from './packed-transaction.ts';
import { PREFETCHED_WRITES, prefetchWrites, writeOrderOf } from './write-order.ts';

/** The number of keys that clearing a prefix holds in memory at a time. */
const CLEAR_KEYS_MAX = 512;

/** The size of one step of a scrub, during which the thread writes nothing. */
const SCRUB_STEP_BYTES = 128 * 1024;

/**
 * How much is mapped in addition to twice the file size. The binding maps more when the file outgrows the
 * map.
 */
const MAP_BYTES = 64 * 1024 * 1024;
/**
 * Replaces {@link MAP_BYTES} where address space is plentiful. An outgrown map is not released, and its pages
 * count twice in the memory usage of the process.
 */
const AMPLE_MAP_BYTES = 1024 * 1024 * 1024;

/** Settings for writing to an environment. */
export interface EnvironmentSettings {
  /** The maximum size of the pages in use. The file also holds the previous copies of recently changed pages. */
  readonly journalBytesMax: number;
}

/**
 * A transaction's effect on the digest of all records, and on the digest of the records that the current
 * scrub has passed.
 */
interface DigestChange {
  readonly all: Digest;
  readonly scanned: Digest;
}

/**
 * The single writer of one node's LMDB environment. Every commit blocks until it is on disk, and includes the
 * digest of all records.
 */
export class Environment {
  readonly #folder: string;
  readonly #journalBytesMax: number;
  readonly #db: Database;
  readonly #file: number;
  readonly #receipt: Receipt;
  readonly #isNew: boolean;
  readonly #keys = new BorrowedArrays();
  readonly #records = new BorrowedArrays();
  /** The id of the node's current incarnation, if incarnations are tracked. */
  #incarnation: string | undefined;
  #fileBytes = 0;
  #digest: Digest;
  /** Undefined until the current transaction changes a record. */
  #change: DigestChange | undefined;
  #scan: Scan | undefined;

  /**
   * The caller must verify the folder first, because LMDB trusts the contents of its file.
   * @throws CorruptJournalError if LMDB rejects the file.
   */
  constructor(folder: string, { journalBytesMax }: EnvironmentSettings) {
    this.#folder = folder;
    this.#journalBytesMax = journalBytesMax;
    let receipt: Receipt | undefined;
    try {
      this.#isNew = !hasFiles(folder);
      reserveFiles(folder);
      const receiptPath = join(folder, DATA_RECEIPT.name);
      if (this.#isNew) rmSync(receiptPath, { force: true });
      receipt = new Receipt(receiptPath, DATA_RECEIPT.salt);
      this.#receipt = receipt;
      // Formats up to 5 skipped verification if this file said that nothing had changed.
      rmSync(join(folder, 'closed'), { force: true });
      const mapSize = 2 * fileBytesOf(folder) + (hasAmpleAddresses() ? AMPLE_MAP_BYTES : MAP_BYTES);
      ensureAddressSpace(folder, mapSize);
      this.#db = new Database(folder, { mapSize });
      this.#file = openSync(join(folder, 'data.mdb'), 'r');
      const stored = readDigest(this.#db);
      this.#digest = stored?.digest ?? this.#computeDigest();
      if (this.#isNew) flushFile(join(folder, 'data.mdb'));
      // Also at an upgrade: `synod check` expects a receipt beside every file that has a digest.
      if (stored === undefined) flushNames(folder);
    } catch (cause) {
      receipt?.close();
      throw diskErrorOf(join(folder, 'data.mdb'), cause);
    }
    this.#fileBytes = fstatSync(this.#file).size;
  }

  /** Whether the environment holds only internal records. */
  get isEmpty(): boolean {
    const { entryCount } = statsOf(this.#db);
    return (
      entryCount ===
      [OWNER_KEY, LOG_KEY, INCARNATION_KEY, DIGEST_KEY].filter((key) => this.#db.get(key) !== undefined)
        .length
    );
  }

  /**
   * Checks that the files belong to `owner` and to its last incarnation, since they may have been swapped or
   * restored. Then records the owner and the next incarnation in them.
   * @throws WrongFolderError or OldCopyError if the check fails, in which case nothing is written.
   */
  claim(owner: string, incarnations: Incarnations): void {
    ensureOwnFiles(this.#folder, this.#db, owner, this.#isNew ? {} : incarnations);
    const { next } = incarnations;
    this.#incarnation = next;
    this.#transact(() => {
      if (this.#db.get(OWNER_KEY) === undefined) this.#write(OWNER_KEY, ownerRecord(owner));
      if (next !== undefined) this.#write(INCARNATION_KEY, incarnationRecord(next));
    });
  }

  /** The most recently committed log mark. */
  get logMark(): LogMark | undefined {
    return readLogMark(this.#db);
  }

  /**
   * Writes runs atomically.
   * @param isLast whether this is the last commit before the files are closed.
   * @throws raw LMDB errors, which {@link diskErrorOf} converts.
   */
  commit(runs: readonly Uint8Array[], log?: LogMark, isLast = false): void {
    const incarnation = this.#incarnation;
    this.#ensureRoomToMap(bytesOf(runs));
    this.#transact(() => {
      for (const run of runs) this.#put(run);
      if (log !== undefined) this.#write(LOG_KEY, logMarkRecord(log));
      if (isLast && incarnation !== undefined)
        this.#write(INCARNATION_KEY, incarnationRecord(closedIncarnation(incarnation)));
    });
  }

  get manifest(): Manifest {
    return manifestOf(this.#folder, this.#db.get(MANIFEST_KEY));
  }

  /** Replaces the manifest, and clears the given prefixes in the same commit. */
  commitManifest(manifest: Manifest, cleared: readonly Uint8Array[] = []): void {
    this.#ensureRoomToMap(0);
    this.#transact(() => {
      for (const prefix of cleared) this.#clear(prefix);
      this.#write(MANIFEST_KEY, manifest.length === 0 ? undefined : manifestRecord(manifest));
    });
  }

  /** Returns the size of a record in LMDB, ignoring the tables, or 0 if there is none. */
  recordBytesOf(key: Span): number {
    return this.#db.getBorrowed(this.#keys.of(key))?.length ?? 0;
  }

  /**
   * Verifies all records and their digest. Commits may happen between the steps, each of which yields the
   * number of bytes read.
   * @throws CorruptJournalError or CorruptRecordError if the file is damaged, or an error from
   * {@link diskErrorOf}.
   */
  *scrub(): Generator<number, void> {
    const scan: Scan = { lastKey: undefined, digest: new Digest() };
    this.#scan = scan;
    try {
      while (!scanRecords(this.#folder, new LmdbFile(this.#file), scan, SCRUB_STEP_BYTES))
        yield SCRUB_STEP_BYTES;
      scan.digest.ensureEquals(this.#digest);
    } catch (cause) {
      throw dataFileErrorOf(this.#folder, cause);
    } finally {
      this.#scan = undefined;
    }
  }

  async close(): Promise<void> {
    await this.#db.close();
    closeSync(this.#file);
    this.#receipt.close();
  }

  /**
   * Returns whether the runs fit within the size limit. The limit is enforced here because LMDB's binding
   * grows the file past its map size.
   * @param earlierBytes the size of everything that will be committed before the runs.
   */
  hasRoomFor(runs: readonly Uint8Array[], earlierBytes: number): boolean {
    if (this.hasRoom(earlierBytes + bytesOf(runs))) return true;
    const stats = statsOf(this.#db);
    const growth = 2 * earlierBytes + this.#growthOf(runs, stats.pageSize);
    return growth === 0 || liveBytesOf(stats) + growth <= this.#journalBytesMax;
  }

  /** Returns whether `bytes` more fit within the size limit. */
  hasRoom(bytes: number): boolean {
    if (this.#fileBytes + bytes <= this.#journalBytesMax) return true;
    // The file never shrinks, so space freed inside it also counts. Half-full pages take twice the size of
    // their content.
    return liveBytesOf(statsOf(this.#db)) + 2 * bytes <= this.#journalBytesMax;
  }

  /**
   * Rejects a transaction that could exhaust the address space. When the map fills up during a transaction,
   * the binding maps twice what it needs, and crashes the process if that fails. At worst, a transaction
   * rewrites every page of the file and puts its own content into half-full pages.
   * @throws ProcessLimitError
   */
  #ensureRoomToMap(bytes: number): void {
    const neededBytes = 2 * (this.#fileBytes + bytes);
    if (neededBytes < MAP_BYTES || freeAddressBytes() > 2 * neededBytes) return;
    const { mapSize } = statsOf(this.#db);
    if (mapSize < neededBytes) ensureAddressSpace(this.#folder, 2 * neededBytes);
  }

  /** Returns an estimate of the pages, in bytes, that the runs add. A put counts only as far as it enlarges its record. */
  #growthOf(runs: readonly Uint8Array[], pageSize: number): number {
    let growth = 0;
    for (const run of runs) {
      const write = new WriteCursor(run);
      for (let start = 0; start < run.length; start = write.record.end) {
        const { operation, key, record } = write.moveTo(start);
        if (operation !== 'put') continue;
        const storedBytes = this.recordBytesOf(key);
        const added = storedBytes === 0 ? record.end - start : Math.max(0, record.length - storedBytes);
        // Small records share pages that may be half full. A large record wastes less than one page.
        growth += added + Math.min(added, pageSize);
      }
    }
    return growth;
  }

  #transact(write: () => void): void {
    let transaction = 0;
    try {
      this.#db.transact((id) => {
        write();
        if (this.#change === undefined) return;
        transaction = id;
        this.#db.write(DIGEST_KEY, digestRecord(this.#digest.plus(this.#change.all), id));
      });
      this.#db.refresh();
      if (this.#change === undefined) return;
      this.#digest = this.#digest.plus(this.#change.all);
      if (this.#scan !== undefined) this.#scan.digest = this.#scan.digest.plus(this.#change.scanned);
    } finally {
      this.#change = undefined;
    }
    this.#fileBytes = fstatSync(this.#file).size;
    // LMDB writes its meta page with O_DSYNC, which on macOS leaves it in the drive's cache. Node.js flushes
    // with F_FULLFSYNC there, so neither the receipt nor a reuse of the log can overtake the commit.
    if (process.platform === 'darwin') fsyncSync(this.#file);
    this.#receipt.write(transaction);
  }

  /** Puts a record, or deletes it if `record` is undefined. Every write goes through here, to keep the digest up to date. */
  #write(key: Uint8Array, record: Uint8Array | undefined): void {
    const stored = this.#db.getBorrowed(key);
    if (stored === undefined && record === undefined) return;
    if (stored !== undefined) this.#count(key, stored, -1);
    if (record !== undefined) this.#count(key, record, 1);
    this.#db.write(key, record);
  }

  #count(key: Uint8Array, record: Uint8Array, sign: 1 | -1): void {
    const checksum = storedChecksumOf(record);
    this.#change ??= { all: new Digest(), scanned: new Digest() };
    this.#change.all.add(checksum, sign);
    const last = this.#scan?.lastKey;
    if (last !== undefined && last.bytes.compare(key, 0, key.length, last.start, last.end) >= 0)
      this.#change.scanned.add(checksum, sign);
  }

  /**
   * Computes the digest for files of format 5 and earlier, which store none. The next commit stores the
   * result.
   */
  #computeDigest(): Digest {
    const scan: Scan = { lastKey: undefined, digest: new Digest() };
    scanRecords(this.#folder, new LmdbFile(this.#file), scan, Number.POSITIVE_INFINITY);
    return scan.digest;
  }

  #put(run: Uint8Array): void {
    const write = new WriteCursor(run);
    const next = new WriteCursor(run);
    const all = new Span(run);
    const starts = writeOrderOf(run);
    for (let index = 0; index < starts.length; index++) {
      if (index % PREFETCHED_WRITES === 0) prefetchWrites(all, starts, index);
      const { operation } = write.moveTo(starts[index]!);
      if (index + 1 < starts.length && replaces(next.moveTo(starts[index + 1]!), write)) continue;
      // Borrowing is safe: in a synchronous transaction, LMDB copies the key and record before it returns.
      const key = this.#keys.of(write.key);
      if (operation === 'put') this.#write(key, this.#records.of(write.record));
      else if (operation === 'delete') this.#write(key, undefined);
      else this.#clear(key);
    }
  }

  #clear(prefix: Uint8Array): void {
    const bounds = boundsBelowBytes(prefix);
    for (;;) {
      const keys = this.#db.keys({ ...bounds, limit: CLEAR_KEYS_MAX });
      for (const key of keys) this.#write(key, undefined);
      if (keys.length < CLEAR_KEYS_MAX) return;
    }
  }
}

/** Returns whether a write makes the write before it irrelevant. */
function replaces(later: WriteCursor, earlier: WriteCursor): boolean {
  return (
    later.key.length === earlier.key.length &&
    later.key.compare(earlier.key) === 0 &&
    later.operation !== 'clear' &&
    earlier.operation !== 'clear'
  );
}
