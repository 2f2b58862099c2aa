/*
 * Needed by the data of format 8 and earlier, whose waiters and rate windows can have only the name of their semaphore.
 */
import type { JobLabel } from '../queues.ts';

/** Returns the limit and the key of a semaphore, and the semaphore that determines its coordinator. Undefined for a hash. */
export function parseSemaphore(
  semaphore: string,
): { readonly name: string; readonly key: string | undefined; readonly root: string } | undefined {
  if (!semaphore.startsWith('[')) return undefined;
  const [limit, ...rest] = JSON.parse(semaphore) as [string, ...(string | null)[]];
  const hasTotal = rest.length === 2;
  return {
    name: limit.replace(/^#/, ''),
    key: rest.at(-1) ?? undefined,
    root: hasTotal ? JSON.stringify([limit]) : semaphore,
  };
}

/** The step stays unknown until the actor has been loaded. */
export function labelOfSemaphore(semaphore: string): JobLabel {
  const { name = semaphore, key } = parseSemaphore(semaphore) ?? {};
  return { name, step: '', key };
}
