import { closeSync, fstatSync, openSync } from 'node:fs';
import { join } from 'node:path';
import type { RootDatabase } from 'lmdb';
import { boundsBelowBytes } from '../../key-bytes.ts';
import { payloadOf, putsAnything, recordOf, WriteCursor } from '../../packed-writes.ts';
import { BorrowedArrays, Span } from '../../span.ts';
import { ensureAddressSpace, freeAddressBytes, hasAmpleAddresses } from '../process-limits.ts';
import { OldCopyError, WrongFolderError } from '../thread-errors.ts';
import { diskErrorOf } from './disk-errors.ts';
import { withinGate } from './exit-gate.ts';
import { fileBytesOf, flushFile, flushNames, hasFiles, reserveFiles } from './files.ts';
import {
  areLastFiles,
  closedIncarnation,
  INCARNATION_KEY,
  type Incarnations,
  incarnationRecord,
  readIncarnation,
} from './incarnation.ts';
import { ENVIRONMENT, open } from './lmdb.ts';
import { LOG_KEY, type LogMark, logMarkRecord, readLogMark } from './log-mark.ts';
import { bytesOf } from './packed-transaction.ts';
import { MANIFEST_KEY, type Manifest, manifestOf, manifestRecord } from './tables/manifest.ts';
import { PREFETCHED_WRITES, prefetchWrites, writeOrderOf } from './write-order.ts';

/** Keys that a clear holds in memory at a time. */
const CLEAR_KEYS_MAX = 512;

/** Where an environment remembers whose it is: before all keys of records, which no reader of these comes to see. */
const OWNER_KEY = Buffer.of(0);

/** What is mapped beyond twice the file; the binding maps more when the file outgrows that. */
const MAP_BYTES = 64 * 1024 * 1024;
/** The same where addresses cost nothing: a map that was outgrown stays, and its pages count twice in the memory of the process. */
const AMPLE_MAP_BYTES = 1024 * 1024 * 1024;

/** How an environment is written. */
export interface EnvironmentSettings {
  /** What its file may grow to. */
  readonly journalBytesMax: number;
  /** Where this thread must not be ended: see {@link withinGate}. */
  readonly exitGate: Int32Array;
}

/** One node's LMDB environment, as its only writer sees it. Every commit waits until it is on disk. */
export class Environment {
  readonly #folder: string;
  readonly #journalBytesMax: number;
  readonly #exitGate: Int32Array;
  readonly #db: RootDatabase<Uint8Array, Uint8Array>;
  readonly #file: number;
  readonly #isNew: boolean;
  readonly #keys = new BorrowedArrays();
  readonly #records = new BorrowedArrays();
  /** The node's present one, where there are several. */
  #incarnation: string | undefined;
  /** The size of the file. */
  #fileBytes = 0;

  /** @throws CorruptJournalError when LMDB will not have it. Verify the folder before: it believes what it finds. */
  constructor(folder: string, { journalBytesMax, exitGate }: EnvironmentSettings) {
    this.#folder = folder;
    this.#journalBytesMax = journalBytesMax;
    this.#exitGate = exitGate;
    try {
      this.#isNew = !hasFiles(folder);
      reserveFiles(folder);
      const mapSize = 2 * fileBytesOf(folder) + (hasAmpleAddresses() ? AMPLE_MAP_BYTES : MAP_BYTES);
      ensureAddressSpace(folder, mapSize);
      const options = { ...ENVIRONMENT, mapSize };
      this.#db = withinGate(exitGate, () => open<Uint8Array, Uint8Array>(folder, options));
      this.#file = openSync(join(folder, 'data.mdb'), 'r');
      if (this.#isNew) {
        flushFile(join(folder, 'data.mdb'));
        flushNames(folder);
      }
    } catch (cause) {
      throw diskErrorOf(join(folder, 'data.mdb'), cause);
    }
    this.#fileBytes = fstatSync(this.#file).size;
  }

  /** Whether it holds no record but its own. */
  get isEmpty(): boolean {
    const { entryCount } = this.#db.getStats() as { readonly entryCount: number };
    return (
      entryCount ===
      [OWNER_KEY, LOG_KEY, INCARNATION_KEY].filter((key) => this.#db.get(key) !== undefined).length
    );
  }

  /**
   * Makes sure that what it holds is the owner's, whom it remembers, and by the last of these incarnations: files may have been
   * put in the place of others. From then on it is the next one's.
   * @throws WrongFolderError, OldCopyError when that is not so; nothing was written then.
   */
  claim(owner: string, incarnations: Incarnations): void {
    const record = this.#db.get(OWNER_KEY);
    const payload = record && payloadOf(OWNER_KEY, record);
    const known = payload && Buffer.from(payload).toString();
    if (known !== undefined && known !== owner)
      throw new WrongFolderError(this.#folder, `it is the ${known}, not the ${owner}`);
    if (!this.#isNew && !areLastFiles(readIncarnation(this.#db), incarnations))
      throw new OldCopyError(this.#folder);
    const { next } = incarnations;
    this.#incarnation = next;
    if (known !== undefined && next === undefined) return;
    this.#transact(() => {
      if (known === undefined) this.#db.putSync(OWNER_KEY, recordOf(OWNER_KEY, Buffer.from(owner)));
      if (next !== undefined) this.#db.putSync(INCARNATION_KEY, incarnationRecord(next));
    });
  }

  /** As the last commit that had one has left it. */
  get logMark(): LogMark | undefined {
    return readLogMark(this.#db);
  }

  /**
   * Writes runs, all of them or nothing.
   * @param isLast whether nothing will follow before the files are closed.
   * @throws whatever LMDB throws: see {@link diskErrorOf}.
   */
  commit(runs: readonly Uint8Array[], log?: LogMark, isLast = false): void {
    const incarnation = this.#incarnation;
    this.#ensureRoomToMap(bytesOf(runs));
    this.#transact(() => {
      for (const run of runs) this.#put(run);
      if (log !== undefined) this.#db.putSync(LOG_KEY, logMarkRecord(log));
      if (isLast && incarnation !== undefined)
        this.#db.putSync(INCARNATION_KEY, incarnationRecord(closedIncarnation(incarnation)));
    });
  }

  get manifest(): Manifest {
    return manifestOf(this.#folder, this.#db.get(MANIFEST_KEY));
  }

  /** Lists these tables from now on, and clears prefixes with the same commit. */
  commitManifest(manifest: Manifest, cleared: readonly Uint8Array[] = []): void {
    this.#ensureRoomToMap(0);
    this.#transact(() => {
      for (const prefix of cleared) this.#clear(prefix);
      if (manifest.length === 0) this.#db.removeSync(MANIFEST_KEY);
      else this.#db.putSync(MANIFEST_KEY, manifestRecord(manifest));
    });
  }

  /** Whether LMDB has a record, whatever the tables say. */
  has(key: Span): boolean {
    return this.#db.getBinaryFast(this.#keys.of(key)) !== undefined;
  }

  async close(): Promise<void> {
    await this.#db.close();
    closeSync(this.#file);
  }

  /**
   * Whether runs may be committed. LMDB's binding lets its file grow beyond what it was told; so the bound is kept here.
   * @param bytes what they take, and all that is to be committed before them.
   */
  hasRoomFor(runs: readonly Uint8Array[], bytes: number): boolean {
    return !runs.some(putsAnything) || this.hasRoom(bytes);
  }

  /** Whether it may grow by so much. */
  hasRoom(bytes: number): boolean {
    if (this.#fileBytes + bytes <= this.#journalBytesMax) return true;
    // The file never shrinks: what was deleted in it is room, too. Half-full pages take twice their content.
    return liveBytesOf(this.#db.getStats()) + 2 * bytes <= this.#journalBytesMax;
  }

  /**
   * The binding maps twice what it needs when the map is full, in the middle of a transaction; where it cannot, the process
   * dies. So that is refused before: a transaction writes each page of the file anew, at most, and its own content into pages
   * that may be half full.
   * @throws ProcessLimitError
   */
  #ensureRoomToMap(bytes: number): void {
    const neededBytes = 2 * (this.#fileBytes + bytes);
    if (neededBytes < MAP_BYTES || freeAddressBytes() > 2 * neededBytes) return;
    const { mapSize } = this.#db.getStats() as { readonly mapSize: number };
    if (mapSize < neededBytes) ensureAddressSpace(this.#folder, 2 * neededBytes);
  }

  #transact(write: () => void): void {
    withinGate(this.#exitGate, () => this.#db.transactionSync(write));
    this.#db.resetReadTxn();
    this.#fileBytes = fstatSync(this.#file).size;
  }

  #put(run: Uint8Array): void {
    const write = new WriteCursor(run);
    const all = new Span(run);
    const starts = writeOrderOf(run);
    for (let place = 0; place < starts.length; place++) {
      if (place % PREFETCHED_WRITES === 0) prefetchWrites(all, starts, place);
      const { operation } = write.moveTo(starts[place]!);
      // Within a synchronous transaction LMDB has copied them when it returns.
      const key = this.#keys.of(write.key);
      if (operation === 'put') this.#db.putSync(key, this.#records.of(write.record));
      else if (operation === 'delete') this.#db.removeSync(key);
      else this.#clear(key);
    }
  }

  #clear(prefix: Uint8Array): void {
    const bounds = boundsBelowBytes(prefix);
    for (;;) {
      const keys = [...this.#db.getKeys({ ...bounds, limit: CLEAR_KEYS_MAX })];
      for (const key of keys) this.#db.removeSync(key);
      if (keys.length < CLEAR_KEYS_MAX) return;
    }
  }
}

/** Bytes of the pages that hold something, in the tree of records and in that of free pages. */
function liveBytesOf(stats: unknown): number {
  const { free, ...records } = stats as { free: TreeStats } & TreeStats;
  return (pagesOf(records) + pagesOf(free)) * records.pageSize;
}

interface TreeStats {
  readonly pageSize: number;
  readonly treeBranchPageCount: number;
  readonly treeLeafPageCount: number;
  readonly overflowPages: number;
}

function pagesOf({ treeBranchPageCount, treeLeafPageCount, overflowPages }: TreeStats): number {
  return treeBranchPageCount + treeLeafPageCount + overflowPages;
}
