import { constants } from 'node:fs';
import { chmod, copyFile, mkdir, readdir, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { DamagePolicy } from '../../../actors/core/host.ts';
import { ensureUnused } from '../../../actors/hosts/check-folder.ts';
import { JOURNAL_BYTES_MAX } from '../../../actors/hosts/threads/thread-host-options.ts';
import { diskErrorOf } from '../../../actors/storage/disk/disk-errors.ts';
import { DiskStorage } from '../../../actors/storage/disk/disk-storage.ts';
import { discard } from '../../../actors/storage/disk/node-storage.ts';
import { type ClusterFile, folderNameOf } from '../../../actors/storage/folder/cluster-file.ts';
import { pathExists } from '../../../actors/storage/folder/files.ts';
import type { JournalView } from '../../../actors/storage/journal.ts';
import { Database } from '../../../actors/storage/lmdb/lmdb.ts';
import { LmdbView } from '../../../actors/storage/lmdb/lmdb-view.ts';
import { type TemporaryFolder, temporaryFolder } from '../../support/temporary-folder.ts';

const KINDS = ['journal', 'store'] as const;

/** The records of a node, as the node would find them at its next start. */
export type NodeRecords = Readonly<Record<(typeof KINDS)[number], JournalView>>;

export interface CopyOptions {
  readonly signal?: AbortSignal | undefined;
  /** Called with the fraction that has been copied, from 0 to 1. */
  readonly onProgress?: ((part: number) => void) | undefined;
}

/**
 * Reads a data folder through a temporary copy. Opening the folder itself would change it: LMDB writes to its
 * lock files, and the records of a process that crashed must first be recovered from the write-ahead log.
 */
export class FolderCopy implements AsyncDisposable {
  readonly nodes: NodeRecords[] = [];
  readonly #copy: TemporaryFolder;
  readonly #open: { readonly db: Database; readonly view: LmdbView }[] = [];

  private constructor(copy: TemporaryFolder) {
    this.#copy = copy;
  }

  /**
   * Copies a data folder and opens the copy.
   * @throws FolderInUseError if a process has the folder open.
   * @throws CorruptJournalError or CorruptRecordError if the nodes could not start from these files.
   */
  static async open(
    folder: string,
    cluster: ClusterFile,
    damaged: DamagePolicy,
    options: CopyOptions,
  ): Promise<FolderCopy> {
    ensureUnused(folder);
    const temporary = await temporaryFolder();
    const copy = new FolderCopy(temporary);
    try {
      await copyFiles(folder, temporary.path, cluster, options);
      // No lock is taken, because that would change the folder. A process may have opened it meanwhile.
      ensureUnused(folder);
      await recover(temporary.path, cluster, damaged).catch((error: Error) => {
        throw Object.assign(error, { message: error.message.replaceAll(temporary.path, folder) });
      });
      for (const node of cluster.members)
        copy.nodes.push({ journal: copy.#read(node, 'journal'), store: copy.#read(node, 'store') });
      return copy;
    } catch (error) {
      await copy[Symbol.asyncDispose]();
      throw error;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { db, view } of this.#open.splice(0)) {
      view[Symbol.dispose]();
      await db.close();
    }
    await this.#copy[Symbol.asyncDispose]();
  }

  #read(node: string, kind: keyof NodeRecords): JournalView {
    const path = join(this.#copy.path, folderNameOf(node), kind);
    const db = new Database(path, { readOnly: true });
    const view = new LmdbView(path, db, () => {});
    this.#open.push({ db, view });
    view.refresh();
    return view;
  }
}

async function copyFiles(
  from: string,
  to: string,
  { members }: ClusterFile,
  { signal, onProgress }: CopyOptions,
): Promise<void> {
  try {
    const files = ['cluster.json'];
    for (const folder of members.flatMap((node) => KINDS.map((kind) => join(folderNameOf(node), kind))))
      if (pathExists(join(from, folder)))
        for (const entry of await readdir(join(from, folder), { withFileTypes: true }))
          if (!entry.isDirectory() && entry.name !== 'lock.mdb') files.push(join(folder, entry.name));
    const sizes = await Promise.all(files.map(async (file) => (await stat(join(from, file))).size));
    const totalBytes = sizes.reduce((sum, bytes) => sum + bytes);
    let copiedBytes = 0;
    for (const [index, file] of files.entries()) {
      signal?.throwIfAborted();
      onProgress?.(copiedBytes / totalBytes);
      await mkdir(dirname(join(to, file)), { recursive: true });
      await copyFile(join(from, file), join(to, file), constants.COPYFILE_FICLONE);
      // The copy inherits the permissions of the original, which may be read-only.
      await chmod(join(to, file), 0o600);
      copiedBytes += sizes[index]!;
    }
  } catch (cause) {
    signal?.throwIfAborted();
    const { dest, path = from } = cause as NodeJS.ErrnoException & { readonly dest?: string };
    const isFull = (cause as NodeJS.ErrnoException).code === 'ENOSPC';
    throw diskErrorOf(isFull ? (dest ?? to) : path, cause);
  }
}

/** Opens and closes the nodes' files, which verifies them and applies the write-ahead logs. */
async function recover(folder: string, cluster: ClusterFile, damaged: DamagePolicy): Promise<void> {
  await using storage = await DiskStorage.open(folder, cluster, JOURNAL_BYTES_MAX, damaged, () => {});
  for (const prepared of await storage.prepare(cluster.members, () => undefined)) discard(prepared);
}
