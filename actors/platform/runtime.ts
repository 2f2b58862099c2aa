import { UnsupportedRuntimeError } from './thread-errors.ts';

/**
 * Rejects a runtime that would otherwise crash later. Call it before starting a thread or locking a folder.
 * @throws UnsupportedRuntimeError
 */
export function ensureSupportedRuntime(): void {
  const { deno } = process.versions;
  if (deno === undefined) return;
  throw new UnsupportedRuntimeError(
    `Deno ${deno}`,
    'it lacks a libuv function that file locks need, and its receiveMessageOnPort fails when threads stop',
  );
}
