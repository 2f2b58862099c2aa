import {
  chmodSync,
  closeSync,
  existsSync,
  fsyncSync,
  mkdirSync,
  openSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
  writeSync,
  writevSync,
} from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { isError } from '../../support/realms.ts';
import { diskErrorOf } from '../disk/disk-errors.ts';
import { bytesOf } from '../lmdb/packed-transaction.ts';

/** Error codes that mean this user may not flush or change a folder, or that its file system cannot. */
const NOT_POSSIBLE = ['EACCES', 'EPERM', 'EINVAL', 'ENOTSUP'];

/** Flushes a file's content to disk. */
export function flushFile(path: string): void {
  flush(path, 'r+');
}

/**
 * Flushes a folder's entries to disk, where the system allows it. Flushing a file does not make its name
 * durable.
 */
export function flushFolder(folder: string): void {
  // Windows cannot open folders and does not need them flushed.
  if (process.platform === 'win32') return;
  try {
    flush(folder, 'r');
  } catch (error) {
    if (!(isError(error) && 'code' in error && NOT_POSSIBLE.includes(String(error.code)))) throw error;
  }
}

/** Flushes the entries of a folder and of its parent. */
export function flushNames(folder: string): void {
  flushFolder(folder);
  flushFolder(dirname(folder));
}

function flush(path: string, flags: string): void {
  const file = openSync(path, flags);
  try {
    fsyncSync(file);
  } finally {
    closeSync(file);
  }
}

/**
 * Returns whether a file or folder exists. Unlike `existsSync`, does not return false on an I/O or permission
 * error.
 * @throws the file system's error in those cases.
 */
export function pathExists(path: string): boolean {
  try {
    return statSync(path, { throwIfNoEntry: false }) !== undefined;
  } catch (error) {
    if (isError(error) && 'code' in error && error.code === 'ENOTDIR') return false;
    throw error;
  }
}

interface FolderOptions {
  /** The maximum number of folders to create. */
  readonly levelsMax?: number;
  /** The permissions of new folders. By default, only their owner has access. */
  readonly mode?: number;
}

/**
 * Durably creates a folder and its missing ancestors. Avoids the recursive `mkdir` of Node.js, which retries
 * forever if the kernel returns ENOENT inside an existing folder, as it does in /proc.
 * @throws an error from {@link diskErrorOf}.
 */
export function makeFolder(
  folder: string,
  { levelsMax = Number.POSITIVE_INFINITY, mode = 0o700 }: FolderOptions = {},
): void {
  const missing: string[] = [];
  for (let path = resolve(folder); !existsSync(path) && missing.length < levelsMax; path = dirname(path))
    missing.unshift(path);
  for (const path of missing) {
    try {
      mkdirSync(path, mode);
      flushFolder(dirname(path));
    } catch (error) {
      // Another process or thread created the folder first.
      if (isError(error) && 'code' in error && error.code === 'EEXIST') continue;
      throw diskErrorOf(folder, error);
    }
  }
}

/**
 * Removes all access to a folder for users outside its group. Does nothing if the folder is missing or has another owner, or
 * if its file system has no permissions.
 */
export function closeToOthers(folder: string): void {
  const stats = statSync(folder, { throwIfNoEntry: false });
  if (stats === undefined || stats.uid !== process.geteuid?.() || (stats.mode & 0o007) === 0) return;
  try {
    chmodSync(folder, stats.mode & 0o7770);
  } catch (error) {
    if (!(isError(error) && 'code' in error && NOT_POSSIBLE.includes(String(error.code)))) throw error;
  }
}

/**
 * Renames a corrupt folder to `NAME.damaged-N`, so that an operator can inspect it. @returns the new path, or
 * undefined if the folder does not exist.
 */
export function setAside(folder: string): string | undefined {
  if (!pathExists(folder)) return undefined;
  let number = 1;
  while (pathExists(`${folder}.damaged-${number}`)) number += 1;
  const aside = `${folder}.damaged-${number}`;
  renameWithRetry(folder, aside);
  flushNames(dirname(folder));
  return aside;
}

const RENAME_ATTEMPTS_MAX = 40;
const RENAME_RETRY_MS = 50;

/**
 * Renames a file or folder. Windows rejects a rename while the source, the target or a file in them is open.
 * Tables are closed in the background, a stopped thread releases its files a moment later, and virus scanners
 * open new files briefly, so the rename is retried there for two seconds.
 * @throws file system errors.
 */
export function renameWithRetry(from: string, to: string): void {
  for (let attempt = 1; ; attempt++) {
    try {
      renameSync(from, to);
      return;
    } catch (error) {
      const isInUse = ['EPERM', 'EACCES', 'EBUSY'].includes(String((error as NodeJS.ErrnoException).code));
      if (process.platform !== 'win32' || !isInUse || attempt === RENAME_ATTEMPTS_MAX) throw error;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, RENAME_RETRY_MS);
    }
  }
}

/** More than a new LMDB environment writes when it is created. */
const RESERVED_BYTES = 64 * 1024;

/** The size of LMDB's lock file with the binding's 126 reader slots. */
const LOCK_FILE_BYTES = 16 * 1024;

/**
 * Returns the size of the LMDB environment in a folder, or 0 if there is none. @throws file system errors.
 */
export function fileBytesOf(folder: string): number {
  return statSync(join(folder, 'data.mdb'), { throwIfNoEntry: false })?.size ?? 0;
}

/** Returns whether a folder contains an LMDB environment. @throws file system errors. */
export function hasFiles(folder: string): boolean {
  return fileBytesOf(folder) > 0;
}

/**
 * Ensures that LMDB has room to create any missing files. On a full disk LMDB would crash the process: it
 * writes its lock file through a memory map, and its binding double-frees an environment that failed to open.
 * @throws file system errors, such as ENOSPC.
 */
export function reserveFiles(folder: string): void {
  // Create at most the node's folder and its journal or store folder. A data folder that was deleted must not
  // be recreated.
  makeFolder(folder, { levelsMax: 2 });
  const lock = join(folder, 'lock.mdb');
  if (!pathExists(lock)) makeFile(lock, LOCK_FILE_BYTES);
  if (hasFiles(folder)) return;
  const probe = join(folder, 'data.mdb.probe');
  makeFile(probe, RESERVED_BYTES);
  rmSync(probe);
}

/** Durably creates a zero-filled file, and removes it again on failure. @throws file system errors. */
function makeFile(path: string, bytes: number): void {
  const file = openSync(path, 'w');
  try {
    writeFileSync(file, Buffer.alloc(bytes));
    fsyncSync(file);
  } catch (error) {
    rmSync(path);
    throw error;
  } finally {
    closeSync(file);
  }
}

/**
 * Writes all buffers at `position`. After a short write, writing the remainder surfaces the underlying error.
 */
export function writeAll(file: number, runs: readonly Uint8Array[], position: number): void {
  let written = writevSync(file, runs, position);
  if (written === bytesOf(runs)) return;
  const bytes = Buffer.concat(runs);
  while (written < bytes.byteLength)
    written += writeSync(file, bytes, written, bytes.byteLength - written, position + written);
}

const FREED_BYTES_MAX = 4 * 1024 * 1024;

/**
 * Deletes a closed file by truncating it in steps, yielding after each. A disk mounted with `discard` can
 * stall while it frees blocks: about 50 ms per 100 MB.
 */
export function* removeInParts(path: string): Generator<void> {
  const stats = statSync(path, { throwIfNoEntry: false });
  // Do not truncate a file with other hard links, which may belong to a backup.
  const bytes = stats?.nlink === 1 ? stats.size : 0;
  for (let left = bytes - FREED_BYTES_MAX; left > 0; left -= FREED_BYTES_MAX) {
    truncateSync(path, left);
    yield;
  }
  rmSync(path, { force: true });
}
