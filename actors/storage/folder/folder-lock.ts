import { closeSync, fstatSync, openSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { lockFile } from './kernel-lock.ts';
import { leaveRecord, type Owner, recordedOwner, removeRecord } from './process-records.ts';

/**
 * Names the process that has the folder open. The file counts only while it is locked, so it is ignored after
 * kill -9 or in a copy.
 */
const FILE = 'in-use.lock';

/** Exclusive access to a folder. */
export interface FolderClaim {
  release(): void;
}

/**
 * Locks an existing folder. @returns the claim, or a description of the current owner. @throws file system
 * errors.
 */
export function claimFolder(folder: string): FolderClaim | Owner {
  const path = join(folder, FILE);
  const lock = openLocked(path);
  if (lock === false) return { owner: ownerIn(path) };
  const unlock = () => {
    if (lock === undefined) return;
    // Remove the file while it is still locked, before another process can lock it.
    rmSync(path, { force: true });
    closeSync(lock);
  };
  try {
    const left = leaveRecord(folder, lock !== undefined);
    if ('owner' in left) {
      unlock();
      return left;
    }
    if (lock !== undefined) writeFileSync(path, nameOfThisProcess());
    return {
      release: () => {
        removeRecord(left.record);
        unlock();
      },
    };
  } catch (error) {
    unlock();
    throw error;
  }
}

/**
 * Describes the process that has a folder open, if any, without changing the folder. @throws file system
 * errors.
 */
export function folderOwner(folder: string): string | undefined {
  const path = join(folder, FILE);
  let file: number;
  try {
    file = openSync(path, 'r+');
  } catch {
    // The file is missing, or the folder is read-only and cannot be locked.
    return recordedOwner(folder, false);
  }
  try {
    const isLocked = lockFile(file);
    return isLocked === false ? ownerIn(path) : recordedOwner(folder, isLocked === true);
  } finally {
    closeSync(file);
  }
}

export function nameOfThisProcess(): string {
  return `process ${process.pid} on ${hostname()}`;
}

function ownerIn(path: string): string {
  try {
    return readFileSync(path, 'utf8') || 'another process';
  } catch {
    // The owner has just released the folder, or the system does not allow reading a locked file.
    return 'another process';
  }
}

/**
 * Opens and locks a file. @returns the descriptor, false if the file is already locked, or undefined if locks are not
 * supported.
 */
function openLocked(path: string): number | false | undefined {
  for (;;) {
    const file = openSync(path, 'a+');
    const isLocked = lockFile(file);
    if (isLocked === true && isAt(path, file)) return file;
    closeSync(file);
    if (isLocked !== true) return isLocked;
  }
}

/**
 * Returns whether `path` still refers to the open file. The previous owner removes the file before it
 * releases the lock.
 */
function isAt(path: string, file: number): boolean {
  return (
    statSync(path, { bigint: true, throwIfNoEntry: false })?.ino === fstatSync(file, { bigint: true }).ino
  );
}
