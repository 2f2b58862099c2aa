import { existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { BadOptionError, CorruptJournalError } from '../errors.ts';
import { type ClusterFile, folderNameOf, readClusterFile } from './disk/cluster-file.ts';
import { diskErrorOf } from './disk/disk-errors.ts';
import { isThere } from './disk/files.ts';
import { folderOwner } from './disk/folder-lock.ts';
import { inSlices, verifyDataFile, verifyTable } from './disk/integrity/verify-environment.ts';
import { type LogMark, readLogMark } from './disk/log-mark.ts';
import { ensureOwnFiles, ownerOf } from './disk/ownership.ts';
import { MANIFEST_KEY, manifestOf, tablePath } from './disk/tables/manifest.ts';
import { LOG_FILE, SEGMENT_BYTES, WriteAheadLog } from './disk/write-ahead-log.ts';
import { memberFileIn } from './network/identity/member-record.ts';
import { CorruptFolderError, FolderInUseError, WrongFolderError } from './thread-errors.ts';

const KINDS = ['journal', 'store'] as const;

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
 * Verifies a data folder as a start would, without changing it, and continues after damage. Tables and the write-ahead log are
 * skipped if the LMDB file that describes them is damaged.
 * @throws BadOptionError if it is not a data folder; WrongFolderError if its format is unknown; FolderInUseError.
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

  /** @param member undefined if cluster.json cannot be read. */
  async verifyNode(folder: string, member?: Member): Promise<void> {
    const { read, readEarlierPeers } = memberFileIn(folder);
    for (const [name, verify] of [
      ['member.json', read],
      ['peers.json', readEarlierPeers],
    ] as const)
      if (existsSync(join(folder, name))) await this.#verify(join(folder, name), async () => verify());
    for (const kind of KINDS) await this.#verifyEnvironment(join(folder, kind), kind, member);
  }

  async #verifyEnvironment(folder: string, kind: (typeof KINDS)[number], member?: Member): Promise<void> {
    const path = join(folder, 'data.mdb');
    if (member?.cluster.ran.includes(member.name) !== true && bytesAt(path) === 0) return;
    const records = await this.#verify(path, async (advance) => {
      const found = await inSlices(verifyDataFile(folder, 'r'), advance);
      if (found === undefined)
        throw new CorruptJournalError(folder, new Error('data.mdb is missing or empty'));
      if (member === undefined) return found;
      const { name, cluster } = member;
      ensureOwnFiles(folder, found, ownerOf(kind, name, cluster.cluster), cluster.incarnations[name] ?? {});
      return found;
    });
    if (records === undefined) return;
    for (const table of manifestOf(folder, records.get(MANIFEST_KEY)))
      await this.#verify(tablePath(folder, table.number), (advance) =>
        inSlices(verifyTable(folder, table), advance),
      );
    const mark = readLogMark(records);
    if (mark?.isOpen === true)
      await this.#verify(join(folder, LOG_FILE), (advance) => inSlices(verifyLog(folder, mark), advance));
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

function* verifyLog(folder: string, mark: LogMark): Generator<number, void> {
  const log = WriteAheadLog.reopen(folder, mark, 'r');
  try {
    for (const _ of log.recover(mark)) yield SEGMENT_BYTES;
  } finally {
    log.close();
  }
}

/** The subfolders that hold a node's files. @throws BadOptionError if `folder` is not a data folder. */
function nodeFoldersIn(folder: string): string[] {
  const expected = 'the data folder of a cluster, a node or an actor system, which contains cluster.json,';
  try {
    const isFolder = isThere(folder) && statSync(folder).isDirectory();
    const nodes = (isFolder ? readdirSync(folder) : [])
      .map((name) => join(folder, name))
      .filter((path) => KINDS.some((kind) => bytesAt(join(path, kind, 'data.mdb')) > 0));
    if (nodes.length === 0 && !isThere(join(folder, 'cluster.json')))
      throw new BadOptionError('data', folder, expected);
    return nodes;
  } catch (cause) {
    throw diskErrorOf(folder, cause);
  }
}

function ensureUnused(folder: string): void {
  let owner: string | undefined;
  try {
    owner = folderOwner(folder);
  } catch (cause) {
    throw diskErrorOf(folder, cause);
  }
  if (owner !== undefined) throw new FolderInUseError(folder, owner);
}

/** The size of a file, or of the files in a folder; 0 if it cannot be read, which the verification reports. */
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
