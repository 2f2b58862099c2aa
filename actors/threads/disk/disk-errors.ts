import { statfsSync } from 'node:fs';
import { constants } from 'node:os';
import { dirname } from 'node:path';
import { CorruptJournalError, CorruptRecordError, DiskFullError, SynodError } from '../../errors.ts';
import { DiskFailedError, FolderNotWritableError, ProcessLimitError } from '../thread-errors.ts';

/** Errors of LMDB are numbers: those of the system, and these of its own. */
const NAMES = new Map<unknown, string>([
  ...Object.entries(constants.errno).map(([name, number]) => [number, name] as const),
  [-30792, 'MDB_MAP_FULL'],
  [-30793, 'MDB_INVALID'],
  [-30794, 'MDB_VERSION_MISMATCH'],
  [-30796, 'MDB_CORRUPTED'],
  [-30797, 'MDB_PAGE_NOTFOUND'],
]);

const FULL = ['ENOSPC', 'EDQUOT', 'EFBIG', 'MDB_MAP_FULL'];
/** The last is a thread that cannot start. */
const OVER_LIMIT = ['EMFILE', 'ENFILE', 'ENOMEM', 'ERR_WORKER_INIT_FAILED'];
const DAMAGED = ['MDB_INVALID', 'MDB_VERSION_MISMATCH', 'MDB_CORRUPTED', 'MDB_PAGE_NOTFOUND'];
/** What was asked for cannot be had there, however well the disk is. */
const REFUSED = [
  ...['EACCES', 'EPERM', 'EROFS', 'ENOENT', 'ENOTDIR', 'EISDIR', 'EEXIST', 'ENAMETOOLONG', 'ELOOP'],
  // A file system that maps no files, for one.
  ...['EINVAL', 'ENODEV', 'ENOTSUP'],
];

/** A disk with less than this left is full. */
const SPACE_BYTES_MIN = 1024 * 1024;

/**
 * What an error of the file system, or of LMDB, means to whoever runs the cluster.
 * @param path the file, or the folder, that it was about.
 * @param bytes what was to be written.
 */
export function diskErrorOf(path: string, cause: unknown, bytes = 0): Error {
  if (cause instanceof SynodError) return cause;
  const code = cause instanceof Error && 'code' in cause ? cause.code : undefined;
  const name = NAMES.get(code) ?? String(code);
  // LMDB calls it an input/output error when the disk took a part only.
  const isCutShort = name === 'EIO' && name !== code && freeBytesOf(path) < bytes + SPACE_BYTES_MIN;
  if (FULL.includes(name) || isCutShort) return new DiskFullError(path, cause);
  if (OVER_LIMIT.includes(name)) return new ProcessLimitError(path, cause);
  if (DAMAGED.includes(name)) return new CorruptJournalError(dirname(path), cause);
  if (REFUSED.includes(name)) return new FolderNotWritableError(path, cause);
  return new DiskFailedError(path, cause);
}

/** Whether an error says that the contents of a file are wrong, as opposed to a failure to access it. */
export function isDamage(error: unknown): error is CorruptJournalError | CorruptRecordError {
  return error instanceof CorruptJournalError || error instanceof CorruptRecordError;
}

/** Of the disk of a path; Infinity where the system does not tell. */
export function freeBytesOf(path: string): number {
  try {
    const { bavail, bsize } = statfsSync(path);
    return bavail * bsize;
  } catch {
    return Number.POSITIVE_INFINITY;
  }
}
