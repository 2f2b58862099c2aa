import {
  existsSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import type { Cancel } from '../../core/world.ts';
import { startTimer, wallClockMs } from '../../platform/real-timers.ts';
import { isError } from '../../support/realms.ts';

/*
 * Record files in a data folder, each naming a process that has the folder open. They are the fallback for
 * systems without kernel file locks, and for Synod releases that do not use those locks. A process writes its
 * record and then checks for others, so two concurrent processes may both be rejected but are never both
 * admitted. The record of an exited process is ignored and removed. The start time distinguishes a process
 * from a later one with the same pid.
 *
 * A pid says nothing about a process in another container or on another host. So a process without the kernel lock
 * writes its location into its record, and keeps renewing the record's modification time.
 */

const PREFIX = 'in-use-by-';
const NAME = /^in-use-by-(\d+)-([\w-]+)$/;

const UNKNOWN = 'unknown';
const PID_NAMESPACE = '/proc/self/ns/pid';

/**
 * The content of a record whose process also holds the kernel lock. Acquiring that lock proves that the
 * process has exited.
 */
const LOCKED = 'locked';

/**
 * The records that this thread holds. Without a known start time, an existing record may belong to an earlier
 * process with the same pid.
 */
const OURS = new Map<string, Cancel | undefined>();

const RENEWAL_MS = 2000;
/** A record from another container or host counts for this long after its last renewal. */
export const RECORD_LEASE_MS = 15_000;

/** The process that has a folder open. */
export interface Owner {
  readonly owner: string;
  /** Set if that process may have exited, which the expiry of its record will show. */
  readonly mayExpire?: true;
}

/** Writes the record of this process. @returns its path, or a description of the folder's current owner. */
export function leaveRecord(folder: string, isLocked: boolean): { readonly record: string } | Owner {
  const identity = identityOf(process.pid) ?? UNKNOWN;
  const record = join(folder, `${PREFIX}${process.pid}-${identity}`);
  if (!isLocked && (OURS.has(record) || (identity !== UNKNOWN && existsSync(record))))
    return { owner: 'another host in this process' };
  writeFileSync(record, isLocked ? LOCKED : location());
  const owner = ownerBeside(folder, record, isLocked);
  if (owner !== undefined) {
    removeRecord(record);
    return owner;
  }
  OURS.set(record, isLocked ? undefined : renewLater(record));
  return { record };
}

function renewLater(record: string): Cancel {
  const renew = (): void => {
    OURS.set(record, renewLater(record));
    const seconds = wallClockMs() / 1000;
    try {
      utimesSync(record, seconds, seconds);
    } catch {
      // The nodes report a failed disk.
    }
  };
  return startTimer(RENEWAL_MS, renew, false);
}

export function removeRecord(record: string): void {
  OURS.get(record)?.();
  rmSync(record, { force: true });
  OURS.delete(record);
}

/**
 * Describes a live process that has a record in the folder, without changing anything.
 * @param isUnlocked whether it is known that no process holds the kernel's lock.
 */
export function recordedOwner(folder: string, isUnlocked: boolean): string | undefined {
  return recordsIn(folder)
    .map((record) => ownerOf(record, isUnlocked))
    .find((owner) => owner !== undefined)?.owner;
}

interface ProcessRecord {
  readonly path: string;
  readonly pid: number;
  readonly identity: string;
}

function ownerBeside(folder: string, ours: string, isLocked: boolean): Owner | undefined {
  for (const record of recordsIn(folder)) {
    if (record.path === ours) continue;
    const owner = ownerOf(record, isLocked);
    if (owner !== undefined) return owner;
    // A process with the lock renews nothing, so only the lock shows whether it still runs in another container.
    if (!isLocked && contentOf(record.path) === LOCKED)
      return { owner: `process ${record.pid} ${remedyFor(record.path)}` };
    rmSync(record.path, { force: true });
  }
  return undefined;
}

function recordsIn(folder: string): ProcessRecord[] {
  return readdirSync(folder).flatMap((name) => {
    const [, pid, identity] = NAME.exec(name) ?? [];
    return identity === undefined ? [] : [{ path: join(folder, name), pid: Number(pid), identity }];
  });
}

/**
 * Describes the process of a record, or returns undefined if it has exited.
 * @param hasNoLock whether that process is known not to hold the kernel lock.
 */
function ownerOf({ path, pid, identity }: ProcessRecord, hasNoLock: boolean): Owner | undefined {
  const content = contentOf(path);
  if (content === undefined || (content === LOCKED && hasNoLock)) return undefined;
  // A record is empty while it is being written, and if it predates format 17.
  if ([LOCKED, '', location()].includes(content))
    return isAlive(pid, identity) ? { owner: `process ${pid} ${remedyFor(path)}` } : undefined;
  const renewedMs = statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;
  if (wallClockMs() - renewedMs > RECORD_LEASE_MS) return undefined;
  return { owner: `process ${pid} on ${content} ${remedyFor(path)}`, mayExpire: true };
}

/** Returns undefined if the record has just been removed. */
function contentOf(record: string): string | undefined {
  try {
    return readFileSync(record, 'utf8');
  } catch (error) {
    if (isError(error) && 'code' in error && error.code === 'ENOENT') return undefined;
    throw error;
  }
}

function remedyFor(record: string): string {
  return `(if that is incorrect, remove ${record})`;
}

/** Names the host and, on Linux, the namespace in which this process can see the pids of others. */
function location(): string {
  return existsSync(PID_NAMESPACE) ? `${hostname()}, ${readlinkSync(PID_NAMESPACE)}` : hostname();
}

function isAlive(pid: number, identity: string): boolean {
  const current = identityOf(pid);
  if (current !== undefined) return current === identity;
  if (identity !== UNKNOWN) return false;
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return isError(error) && 'code' in error && error.code === 'EPERM';
  }
}

/**
 * Returns a string that distinguishes a process from others with the same pid, or undefined if it has exited
 * or /proc is unavailable.
 */
function identityOf(pid: number): string | undefined {
  try {
    const boot = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
    const status = readFileSync(`/proc/${pid}/stat`, 'utf8');
    // The program name, in parentheses, may contain any character. The start time follows the state and 18
    // other fields.
    const fields = status.slice(status.lastIndexOf(')') + 2).split(' ');
    const [state] = fields;
    return state === 'Z' || state === 'X' ? undefined : `${fields[19]}-${boot}`;
  } catch {
    return undefined;
  }
}
