import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { ensureSupportedRuntime } from '../../platform/runtime.ts';
import { isError } from '../../support/realms.ts';

/*
 * Kernel file locks, which Node.js does not provide. A lock excludes all processes on the machine, including
 * those in containers, and other descriptors in the same process. The kernel releases it when the process
 * exits for any reason.
 */

const PACKAGE = 'fs-native-extensions';

/**
 * Windows blocks reads of a locked range, so lock one byte far past the end of the file. macOS can only lock
 * whole files.
 */
const [OFFSET, LENGTH] = process.platform === 'win32' ? [2 ** 40, 1] : [0, 0];

/** Error codes that mean the lock is already held. */
const TAKEN = ['EAGAIN', 'EACCES', 'EBUSY'];

/** Returns false, or throws an error in {@link TAKEN}, if the lock is already held. */
type TryLock = (file: number, offset: number, length: number) => boolean;

let tryLock: TryLock | undefined;

/**
 * Locks an open file until it is closed.
 * @returns false if the file is already locked, or undefined if the platform or file system does not support
 * locks.
 */
export function lockFile(file: number): boolean | undefined {
  // Deno would exit inside the native call.
  ensureSupportedRuntime();
  try {
    tryLock ??= loadPackage() ?? loadBinary();
    return tryLock(file, OFFSET, LENGTH);
  } catch (error) {
    return isError(error) && 'code' in error && TAKEN.includes(String(error.code)) ? false : undefined;
  }
}

function loadPackage(): TryLock | undefined {
  try {
    const { tryLock } = createRequire(import.meta.url)(PACKAGE) as { readonly tryLock: TryLock };
    return tryLock;
  } catch {
    return undefined;
  }
}

/**
 * Loads the package's native binary directly. On Alpine Linux the package looks for a musl build that it does
 * not ship, so this tries its regular Linux build.
 * @throws if the binary is missing or cannot be loaded.
 */
export function loadBinary(): TryLock {
  const require = createRequire(import.meta.url);
  const folder = join(dirname(require.resolve(PACKAGE)), 'prebuilds', `${process.platform}-${process.arch}`);
  const { tryLock } = require(join(folder, `${PACKAGE}.node`)) as {
    readonly tryLock: (file: number, offset: number, length: number, isExclusive: boolean) => void;
  };
  return (file, offset, length) => {
    tryLock(file, offset, length, true);
    return true;
  };
}
