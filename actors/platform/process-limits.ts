import { closeSync, openSync, readFileSync } from 'node:fs';
import { devNull } from 'node:os';
import { ProcessLimitError } from './thread-errors.ts';

const MIB = 1024 ** 2;

/** The address space that Node.js reserves per thread, plus room for the heap to grow. */
const THREAD_ADDRESS_BYTES = 768 * MIB;

/**
 * File descriptors needed while threads load their modules: a base number for all threads that start
 * together, plus a number per thread.
 */
const LOADING_FILES = 40;
const THREAD_FILES = 20;
const OUT_OF_FILES: readonly unknown[] = ['EMFILE', 'ENFILE'];

/** The address space limit (`ulimit -v`) at startup, or undefined if there is none. */
const LIMIT_BYTES = numberIn('/proc/self/limits', /^Max address space +(\d+)/m);

/**
 * Checks that the process limits allow `count` more threads. Without enough resources, a new thread would
 * abort the process or never start.
 * @throws ProcessLimitError if address space or file descriptors are insufficient.
 */
export function ensureRoomForThreads(count: number): void {
  const what = `starting ${count === 1 ? 'a thread' : `${count} threads`}`;
  ensureAddressSpace(what, count * THREAD_ADDRESS_BYTES);
  const files: number[] = [];
  try {
    while (files.length < LOADING_FILES + count * THREAD_FILES) files.push(openSync(devNull, 'r'));
  } catch (cause) {
    // Any other error, such as a denial by the permission model, says nothing about the limits.
    if (OUT_OF_FILES.includes((cause as NodeJS.ErrnoException).code))
      throw new ProcessLimitError(what, cause);
  } finally {
    for (const file of files) closeSync(file);
  }
}

/**
 * Checks that the process can map `bytes` more bytes.
 * @throws ProcessLimitError if it cannot.
 */
export function ensureAddressSpace(what: string, bytes: number): void {
  if (freeAddressBytes() < bytes)
    throw new ProcessLimitError(what, `${Math.ceil(bytes / MIB)} MiB of address space`);
}

/**
 * Returns the remaining address space in bytes, or `Infinity` if there is no limit or the system does not
 * report it.
 */
export function freeAddressBytes(): number {
  if (LIMIT_BYTES === undefined) return Number.POSITIVE_INFINITY;
  return LIMIT_BYTES - 1024 * (numberIn('/proc/self/status', /^VmSize:\s+(\d+) kB/m) ?? 0);
}

/**
 * Returns whether address space is known to be plentiful, so that a large mapping of a small file is
 * harmless.
 */
export function hasAmpleAddresses(): boolean {
  return process.platform === 'linux' && process.arch.endsWith('64') && LIMIT_BYTES === undefined;
}

function numberIn(file: string, pattern: RegExp): number | undefined {
  try {
    const found = pattern.exec(readFileSync(file, 'latin1'));
    return found === null ? undefined : Number(found[1]);
  } catch {
    return undefined;
  }
}
