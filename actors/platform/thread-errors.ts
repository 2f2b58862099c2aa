import {
  BadFrameError,
  CorruptJournalError,
  CorruptRecordError,
  DiskFullError,
  FROM_A_COPY,
  isAccessDenied,
  REPAIR,
  RecordTooLargeError,
  RoleFailedError,
  RoleUnsupportedError,
  StartFailedError,
  SynodError,
} from '../support/errors.ts';
import { isError } from '../support/realms.ts';

/** A disk operation failed for a reason other than lack of space. */
export class DiskFailedError extends SynodError {
  constructor(path: string, cause: unknown) {
    super(
      'SYNOD_DISK_FAILED',
      `the disk failed at ${path} (${messageOf(cause)}). Repair the disk, or copy the data folder to a healthy one, then ` +
        'restart the node',
      { cause },
    );
  }
}

/** The code that reads and writes a node's files cannot be loaded, or has a bug. The disk reported no error. */
export class StorageFailedError extends SynodError {
  constructor(path: string, cause: unknown) {
    super(
      'SYNOD_STORAGE_FAILED',
      `Synod's storage code failed for ${path} (${messageOf(cause)}). The disk reported no error. If a module cannot be ` +
        'loaded, install synod and lmdb for this platform, and keep them out of bundles (docs/actors/toolchains.md). ' +
        'Otherwise, restart the process, and report this error with its stack as a bug',
      { cause },
    );
    // The stack crosses threads, but the cause does not.
    if (isError(cause)) this.stack += `\nCaused by: ${cause.stack}`;
  }
}

/** The process has reached its limit on open files or address space. */
export class ProcessLimitError extends SynodError {
  constructor(what: string, cause: unknown) {
    super(
      'SYNOD_PROCESS_LIMIT',
      `${what} exceeds a resource limit of this process (${messageOf(cause)}). No file is damaged; raise the limit (ulimit -n for ` +
        'open files, ulimit -v for address space), or run fewer nodes in one process',
      { cause },
    );
  }
}

/** The data folder belongs to another cluster, or has a format that this release cannot read. */
export class WrongFolderError extends SynodError {
  constructor(folder: string, difference: string, remedy?: string, owner = 'another cluster') {
    super(
      'SYNOD_WRONG_FOLDER',
      `the data folder ${folder} belongs to ${owner}: ${difference}. ` +
        `The folder was not modified; ${remedy ?? 'use a folder that was created with these options, or an empty one'}`,
    );
  }
}

/** The data folder of a host is that of another node. */
export class WrongNodeFolderError extends SynodError {
  constructor(folder: string, owner: string, node: string) {
    super(
      'SYNOD_WRONG_FOLDER',
      `the data folder ${folder} belongs to node ${owner}, not to node ${node}. ` +
        `The folder was not modified; start node ${node} with its own folder, or correct the number of the node`,
    );
  }
}

/** The sentences with which the errors about damaged or outdated files end. */
export const REMEDIES = {
  journal: REPAIR,
  oldCopy: `Restore it ${FROM_A_COPY}`,
  folder: 'The folder was not modified; restore it from a copy',
} as const;

/** A node's files are intact, but older than its latest state. */
export class OldCopyError extends SynodError {
  constructor(folder: string) {
    super(
      'SYNOD_OLD_COPY',
      `${folder} or cluster.json is an older copy: the promises and writes that the node has made since are ` +
        `missing. ${REMEDIES.oldCopy}`,
    );
  }
}

/** Warning: a node is slow to start, because its large files are still being verified. */
export class StillCheckingError extends SynodError {
  /** @param part The fraction that has been verified, from 0 to 1. */
  constructor(folder: string, part: number) {
    super(
      'SYNOD_STILL_CHECKING',
      `${Math.floor(part * 100)}% of the files in ${folder} are checked; the node starts when the check is complete`,
    );
  }
}

const SHARE =
  'A folder has one owner at a time, so close or stop that owner first. To share a system between processes, ' +
  'store its actors in PostgreSQL, serve its HTTP API, or run it as a cluster member and call connectActorSystem or ' +
  'connectCluster in the other processes (docs/errors.md#share-a-system-between-processes)';

/** Another process or cluster has the data folder open. */
export class FolderInUseError extends SynodError {
  constructor(folder: string, owner: string, remedy = SHARE) {
    super('SYNOD_FOLDER_IN_USE', `the data folder ${folder} is in use by ${owner}. ${remedy}`);
  }
}

/** The JavaScript runtime cannot run Synod's threads or storage. */
export class UnsupportedRuntimeError extends SynodError {
  constructor(runtime: string, reason: string) {
    super(
      'SYNOD_UNSUPPORTED_RUNTIME',
      `Synod cannot run on ${runtime}: ${reason}. Run this program with Node.js or Bun`,
    );
  }
}

/** The permission model of Node.js forbids something that Synod needs. */
export class PermissionModelError extends SynodError {
  constructor(what: string, remedy: string, cause?: unknown) {
    super(
      'SYNOD_PERMISSION_MODEL',
      `the permission model of Node.js (--permission) prevents ${what}. ${remedy}`,
      { cause },
    );
  }
}

/** The remedy if Synod must write files durably, which no flag of the permission model allows. */
export const WITHOUT_FSYNC =
  'It disables fsync, and no flag enables that. Run without --permission, or keep the data in memory or in PostgreSQL';

/** Returns the error to report if the permission model has caused `cause`. */
export function permissionErrorOf(what: string, cause: unknown): PermissionModelError | undefined {
  if (!isAccessDenied(cause)) return undefined;
  const { permission, resource } = cause as { readonly permission?: string; readonly resource?: string };
  if (permission === '' && /sync/.test(cause.message))
    return new PermissionModelError(what, WITHOUT_FSYNC, cause);
  // The message of Node.js names the missing flag.
  return new PermissionModelError(resource ? `${what}, which needs ${resource}` : what, cause.message, cause);
}

/** Returns the error to report if a thread of a node exits while it is loading. */
export function startErrorOf(node: string, cause: unknown): SynodError {
  return permissionErrorOf(`starting node ${node}`, cause) ?? new StartFailedError(node, cause);
}

/** The cluster metadata in a data folder is corrupt or missing. */
export class CorruptFolderError extends SynodError {
  constructor(folder: string, what: string, options?: ErrorOptions) {
    super(
      'SYNOD_CORRUPT_FOLDER',
      `the data folder ${folder} cannot be trusted: ${what}. ${REMEDIES.folder}`,
      options,
    );
  }
}

/**
 * The data folder, or a file in it, cannot be created, read or written, for example for lack of permission.
 */
export class FolderNotWritableError extends SynodError {
  constructor(path: string, cause: unknown) {
    super(
      'SYNOD_FOLDER_NOT_WRITABLE',
      `${path} cannot be used (${messageOf(cause)}). Grant this user read and write access, or use another data folder`,
      { cause },
    );
  }
}

export function messageOf(cause: unknown): string {
  return isError(cause) ? cause.message : String(cause);
}

/** An error as plain data. A structured clone would lose the error's class and code. */
export interface PackedError {
  readonly name: string;
  readonly message: string;
  readonly code: string | undefined;
  readonly stack: string | undefined;
}

/** The error classes that are preserved when an error crosses a thread or process boundary. */
const CLASSES = [
  BadFrameError,
  CorruptJournalError,
  CorruptRecordError,
  DiskFailedError,
  DiskFullError,
  FolderNotWritableError,
  OldCopyError,
  ProcessLimitError,
  RecordTooLargeError,
  RoleFailedError,
  RoleUnsupportedError,
  StorageFailedError,
  WrongFolderError,
];

export function packError(error: unknown): PackedError {
  if (!isError(error)) return { name: 'Error', message: String(error), code: undefined, stack: undefined };
  const code = 'code' in error && typeof error.code === 'string' ? error.code : undefined;
  return { name: error.name, message: error.message, code, stack: error.stack };
}

/**
 * Rebuilds a packed error with its code, message and stack, and with its class if that is one of
 * {@link CLASSES}.
 */
export function unpackError({ name, message, code, stack }: PackedError): Error {
  const error = isSynodCode(code) ? new SynodError(code, message) : new Error(message);
  const known = CLASSES.find((candidate) => candidate.name === name);
  if (known !== undefined && code !== undefined) Object.setPrototypeOf(error, known.prototype);
  error.name = name;
  if (stack !== undefined) error.stack = stack;
  return error;
}

function isSynodCode(code: string | undefined): code is `SYNOD_${string}` {
  return code?.startsWith('SYNOD_') === true;
}
