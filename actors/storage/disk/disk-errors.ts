import { type StatsFs, statfsSync } from 'node:fs';
import { constants } from 'node:os';
import { dirname } from 'node:path';
import {
  DiskFailedError,
  FolderNotWritableError,
  ProcessLimitError,
  permissionErrorOf,
  StorageFailedError,
} from '../../platform/thread-errors.ts';
import { CorruptJournalError, CorruptRecordError, DiskFullError, SynodError } from '../../support/errors.ts';
import { isError } from '../../support/realms.ts';

/** LMDB reports errors as numbers: either its own codes, listed here, or the operating system's. */
const LMDB_NAMES = new Map<unknown, string>([
  [-30792, 'MDB_MAP_FULL'],
  [-30793, 'MDB_INVALID'],
  [-30794, 'MDB_VERSION_MISMATCH'],
  [-30795, 'MDB_PANIC'],
  [-30796, 'MDB_CORRUPTED'],
  [-30797, 'MDB_PAGE_NOTFOUND'],
]);

const POSIX_NAMES = new Map<unknown, string>(
  Object.entries(constants.errno).map(([name, number]) => [number, name]),
);

/** On Windows, system error numbers come from `GetLastError` and differ from errno. */
const WINDOWS_NAMES = new Map<unknown, string>([
  [2, 'ENOENT'], // ERROR_FILE_NOT_FOUND
  [3, 'ENOENT'], // ERROR_PATH_NOT_FOUND
  [4, 'EMFILE'], // ERROR_TOO_MANY_OPEN_FILES
  [5, 'EACCES'], // ERROR_ACCESS_DENIED
  [8, 'ENOMEM'], // ERROR_NOT_ENOUGH_MEMORY
  [14, 'ENOMEM'], // ERROR_OUTOFMEMORY
  [19, 'EROFS'], // ERROR_WRITE_PROTECT
  [32, 'EACCES'], // ERROR_SHARING_VIOLATION
  [39, 'ENOSPC'], // ERROR_HANDLE_DISK_FULL
  [112, 'ENOSPC'], // ERROR_DISK_FULL
  [206, 'ENAMETOOLONG'], // ERROR_FILENAME_EXCED_RANGE
  [223, 'EFBIG'], // ERROR_FILE_TOO_LARGE
  [1295, 'EDQUOT'], // ERROR_DISK_QUOTA_EXCEEDED
  [1455, 'ENOMEM'], // ERROR_COMMITMENT_LIMIT
]);

const FULL = ['ENOSPC', 'EDQUOT', 'EFBIG', 'MDB_MAP_FULL'];
/** Resource limits of the process. `ERR_WORKER_INIT_FAILED` means that a thread could not start. */
const OVER_LIMIT = ['EMFILE', 'ENFILE', 'ENOMEM', 'ERR_WORKER_INIT_FAILED'];
const DAMAGED = ['MDB_INVALID', 'MDB_VERSION_MISMATCH', 'MDB_CORRUPTED', 'MDB_PAGE_NOTFOUND'];
/** The path cannot be used as requested, although the disk itself may be healthy. */
const NOT_WRITABLE = [
  ...['EACCES', 'EPERM', 'EROFS', 'ENOENT', 'ENOTDIR', 'EISDIR', 'EEXIST', 'ENAMETOOLONG', 'ELOOP'],
  // For example, a file system that does not support memory-mapped files.
  ...['EINVAL', 'ENODEV', 'ENOTSUP'],
];

/** A disk with less free space than this counts as full. */
const SPACE_BYTES_MIN = 1024 * 1024;

/** The `statfs` type of FUSE and virtiofs on Linux, and their usual block size. */
const FUSE_TYPE = 0x65735546;
const FUSE_BLOCK_BYTES = 4096;

/**
 * Converts a file system or LMDB error into an error that an operator can act on.
 * @param path the affected file or folder.
 * @param bytes the size of the write that failed.
 */
export function diskErrorOf(path: string, cause: unknown, bytes = 0): Error {
  if (cause instanceof SynodError) return cause;
  const denied = permissionErrorOf(`using ${path}`, cause);
  if (denied !== undefined) return denied;
  // The numeric code of a DOMException is not that of a system error.
  const code = isError(cause) && 'code' in cause && !(cause instanceof DOMException) ? cause.code : undefined;
  const systemNames = process.platform === 'win32' ? WINDOWS_NAMES : POSIX_NAMES;
  const name = LMDB_NAMES.get(code) ?? systemNames.get(code) ?? String(code);
  // LMDB reports a short write as an I/O error.
  const isShortWrite = name === 'EIO' && name !== code && freeBytesOf(path) < bytes + SPACE_BYTES_MIN;
  if (FULL.includes(name) || isShortWrite) return new DiskFullError(path, cause);
  if (OVER_LIMIT.includes(name)) return new ProcessLimitError(path, cause);
  if (DAMAGED.includes(name)) return new CorruptJournalError(dirname(path), cause);
  if (NOT_WRITABLE.includes(name)) return new FolderNotWritableError(path, cause);
  // Only the operating system can report a failed disk. LMDB panics if it cannot write a meta page.
  const isFromSystem =
    typeof code === 'number' ? code > 0 : name in constants.errno || (isError(cause) && 'syscall' in cause);
  const isDisk = (isFromSystem && name !== 'EBADF') || name === 'MDB_PANIC';
  return isDisk ? new DiskFailedError(path, cause) : new StorageFailedError(path, cause);
}

/** Returns whether an error indicates corrupt file contents, as opposed to a failure to access the file. */
export function isDamage(error: unknown): error is CorruptJournalError | CorruptRecordError {
  return error instanceof CorruptJournalError || error instanceof CorruptRecordError;
}

/** Returns the free space on the disk that holds `path`, or Infinity if the system does not report it. */
export function freeBytesOf(path: string): number {
  try {
    const stats = statfsSync(path);
    return stats.bavail * blockBytesOf(stats);
  } catch {
    return Number.POSITIVE_INFINITY;
  }
}

/**
 * Free blocks are counted in units of `frsize`, which not every version of Node.js reports. `bsize` is the preferred
 * size of a transfer. The two are equal on local file systems, but a folder shared with a virtual machine may report a
 * `bsize` of 1 MiB. If `frsize` is missing on FUSE or virtiofs, a block is therefore assumed to have at most 4 KiB, so
 * that the free space is not overestimated.
 */
function blockBytesOf({ type, bsize, frsize }: StatsFs & { readonly frsize?: number }): number {
  return frsize || (type === FUSE_TYPE ? Math.min(bsize, FUSE_BLOCK_BYTES) : bsize);
}
