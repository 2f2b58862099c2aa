import { existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { keyBytes } from '../encoding/key-bytes.ts';
import { payloadOf, unpackWrites } from '../encoding/packed-writes.ts';
import { MARKS, writesIn } from '../network/identity/marked-journal.ts';
import { memberFileIn } from '../network/identity/member-record.ts';
import { CorruptFolderError, FolderInUseError, WrongFolderError } from '../platform/thread-errors.ts';
import { diskErrorOf } from '../storage/disk/disk-errors.ts';
import { type ClusterFile, folderNameOf, readClusterFile } from '../storage/folder/cluster-file.ts';
import { pathExists } from '../storage/folder/files.ts';
import { folderOwner } from '../storage/folder/folder-lock.ts';
import { readDigest } from '../storage/integrity/digest.ts';
import { DATA_RECEIPT } from '../storage/integrity/receipt.ts';
import { inSlices, verifyDataFile, verifyTable } from '../storage/integrity/verify-environment.ts';
import { ensureOwnFiles, ownerOf } from '../storage/lmdb/ownership.ts';
import { MANIFEST_KEY, manifestOf, tablePath } from '../storage/tables/manifest.ts';
import { type LogMark, readLogMark } from '../storage/wal/log-mark.ts';
import { LOG_FILE, SEGMENT_BYTES, WriteAheadLog } from '../storage/wal/write-ahead-log.ts';
import { BadOptionError, CorruptJournalError, SynodError } from '../support/errors.ts';

const KINDS = ['journal', 'store'] as const;
const MARKS_KEY = keyBytes(MARKS);

export interface CheckOptions {
  /** Cancels the check, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal;
  /** Called periodically with the fraction that is done, from 0 to 1, and the file that is being read. */
  readonly onProgress?: (part: number, path: string) => void;
}

/** The result for one file. */
export interface CheckedFile {
  readonly path: string;
  /** Why the file is damaged, missing, unreadable or not the node's; undefined if it is intact. */
  readonly error: Error | undefined;
}

/**
 * Verifies a data folder as a node does at startup, but without modifying it and without stopping at the
 * first damaged file. Tables and the write-ahead log are skipped if the LMDB file that describes them is
 * damaged.
 * @throws BadOptionError if `folder` is not a data folder.
 * @throws WrongFolderError if the folder's format is unknown.
 * @throws FolderInUseError if a process has the folder open.
 */
export async function checkFolder(folder: string, options: CheckOptions = {}): Promise<CheckedFile[]> {
  const nodeFolders = nodeFoldersIn(folder);
  ensureUnused(folder);
  const check = new FolderCheck(nodeFolders, options);
  const cluster = check.readCluster(folder);
  if (cluster === undefined) for (const path of nodeFolders) await check.verifyNode(path);
  else
    for (const name of cluster.members)
      await check.verifyNode(join(folder, folderNameOf(name)), { name, cluster });
  // The check takes no lock, which would change the folder. Files that a node has written meanwhile would look damaged.
  ensureUnused(folder);
  return check.files;
}

interface Member {
  readonly name: string;
  readonly cluster: ClusterFile;
}

class FolderCheck {
  readonly files: CheckedFile[] = [];
  readonly #options: CheckOptions;
  readonly #totalBytes: number;
  #doneBytes = 0;

  constructor(nodeFolders: readonly string[], options: CheckOptions) {
    this.#options = options;
    const environments = nodeFolders.flatMap((node) => KINDS.map((kind) => join(node, kind)));
    this.#totalBytes = environments.reduce((sum, path) => sum + bytesAt(path), 1);
  }

  readCluster(folder: string): ClusterFile | undefined {
    const path = join(folder, 'cluster.json');
    try {
      const cluster = readClusterFile(folder);
      if (cluster === undefined) throw new CorruptFolderError(folder, 'its cluster.json is missing');
      this.files.push({ path, error: undefined });
      return cluster;
    } catch (error) {
      if (error instanceof WrongFolderError) throw error;
      this.files.push({ path, error: diskErrorOf(path, error) });
      return undefined;
    }
  }

  /** @param member Undefined if cluster.json cannot be read. */
  async verifyNode(folder: string, member?: Member): Promise<void> {
    const { read, readEarlierPeers } = memberFileIn(folder);
    for (const [name, verify] of [
      ['member.json', read],
      ['peers.json', readEarlierPeers],
    ] as const)
      if (existsSync(join(folder, name))) await this.#verify(join(folder, name), async () => verify());
    const marks = await this.#verifyEnvironment(join(folder, 'journal'), 'journal', member);
    await this.#verifyEnvironment(join(folder, 'store'), 'store', member);
    // Only a node that has stored its identity counts its writes. Startup applies the same rule.
    if (writesIn(marks && payloadOf(MARKS_KEY, marks)) > 0)
      await this.#verifyPresence(
        join(folder, 'member.json'),
        () => new CorruptFolderError(folder, 'its member.json is missing'),
      );
  }

  /** Verifies a journal or store, and returns its latest marks record if that exists and is readable. */
  async #verifyEnvironment(
    folder: string,
    kind: (typeof KINDS)[number],
    member?: Member,
  ): Promise<Uint8Array | undefined> {
    const path = join(folder, 'data.mdb');
    if (member?.cluster.ran.includes(member.name) !== true && bytesAt(path) === 0) return undefined;
    const records = await this.#verify(path, async (advance) => {
      const found = await inSlices(verifyDataFile(folder, 'r', MARKS_KEY), advance);
      if (found === undefined)
        throw new CorruptJournalError(folder, new Error('data.mdb is missing or empty'));
      if (member === undefined) return found;
      const { name, cluster } = member;
      ensureOwnFiles(folder, found, ownerOf(kind, name, cluster.cluster), cluster.incarnations[name] ?? {});
      return found;
    });
    if (records === undefined) return undefined;
    // The receipt is created before the first digest is committed. Its content is not flushed, so it may be anything.
    if (readDigest(records) !== undefined)
      await this.#verifyPresence(join(folder, DATA_RECEIPT.name), () => missingReceipt(folder));
    for (const table of manifestOf(folder, records.get(MANIFEST_KEY)))
      await this.#verify(tablePath(folder, table.number), (advance) =>
        inSlices(verifyTable(folder, table), advance),
      );
    const mark = readLogMark(records);
    const logged =
      mark?.isOpen === true
        ? await this.#verify(join(folder, LOG_FILE), (advance) => inSlices(verifyLog(folder, mark), advance))
        : undefined;
    return logged ?? records.get(MARKS_KEY);
  }

  /** Records a failure if the file does not exist. */
  async #verifyPresence(path: string, errorOf: () => Error): Promise<void> {
    if (!existsSync(path)) await this.#verify(path, () => Promise.reject(errorOf()));
  }

  /** Records the result for one file. Returns undefined if `run` throws. */
  async #verify<Result>(
    path: string,
    run: (advance: (bytes: number) => void) => Promise<Result>,
  ): Promise<Result | undefined> {
    const { signal, onProgress } = this.#options;
    const endBytes = this.#doneBytes + bytesAt(path);
    const advance = (bytes: number): void => {
      signal?.throwIfAborted();
      this.#doneBytes = Math.min(endBytes, this.#doneBytes + bytes);
      onProgress?.(Math.min(1, this.#doneBytes / this.#totalBytes), path);
    };
    let result: Result | undefined;
    try {
      result = await run(advance);
      this.files.push({ path, error: undefined });
    } catch (cause) {
      this.files.push({ path, error: diskErrorOf(path, cause) });
    }
    advance(Number.POSITIVE_INFINITY);
    return result;
  }
}

/**
 * Verifies the write-ahead log and returns its last marks record, which LMDB may not have yet after a crash.
 */
function* verifyLog(folder: string, mark: LogMark): Generator<number, Uint8Array | undefined> {
  const log = WriteAheadLog.reopen(folder, mark, 'r');
  let marks: Uint8Array | undefined;
  try {
    for (const entries of log.recover(mark)) {
      for (const run of entries.flatMap(({ runs }) => runs))
        for (const write of unpackWrites(run))
          if (write.operation === 'put' && MARKS_KEY.equals(write.key)) marks = Buffer.from(write.record);
      yield SEGMENT_BYTES;
    }
    return marks;
  } finally {
    log.close();
  }
}

function missingReceipt(folder: string): Error {
  return new SynodError(
    'SYNOD_CORRUPT_JOURNAL',
    `${DATA_RECEIPT.name} is missing in ${folder}, so the loss of the last transaction of data.mdb cannot be ruled out. ` +
      'If this is a copy, copy the whole folder again. Otherwise, the next start creates the file',
  );
}

/**
 * Returns the subfolders that hold a node's files.
 * @throws BadOptionError if `folder` is not a data folder.
 */
function nodeFoldersIn(folder: string): string[] {
  const expected = 'the data folder of a cluster, a node or an actor system, which contains cluster.json';
  try {
    const isFolder = pathExists(folder) && statSync(folder).isDirectory();
    const nodes = (isFolder ? readdirSync(folder) : [])
      .map((name) => join(folder, name))
      .filter((path) => KINDS.some((kind) => bytesAt(join(path, kind, 'data.mdb')) > 0));
    if (nodes.length === 0 && !pathExists(join(folder, 'cluster.json')))
      throw new BadOptionError('data', folder, expected);
    return nodes;
  } catch (cause) {
    throw diskErrorOf(folder, cause);
  }
}

/** @throws FolderInUseError if a process has the folder open. */
export function ensureUnused(folder: string): void {
  let owner: string | undefined;
  try {
    owner = folderOwner(folder);
  } catch (cause) {
    throw diskErrorOf(folder, cause);
  }
  if (owner !== undefined)
    throw new FolderInUseError(
      folder,
      owner,
      'Stop that owner before reading its files, or query the running system',
    );
}

/**
 * Returns the size of a file, or of the files in a folder. Returns 0 if the path is unreadable, which the
 * verification reports.
 */
function bytesAt(path: string): number {
  try {
    const stats = statSync(path);
    return stats.isDirectory()
      ? readdirSync(path).reduce((sum, name) => sum + bytesAt(join(path, name)), 0)
      : stats.size;
  } catch {
    return 0;
  }
}
