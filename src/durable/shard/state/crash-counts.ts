import type { WorkerEnd } from '../../../../actors/core/worker.ts';
import type { ManagedActor } from './managed-actor.ts';

/**
 * Code that crashes its thread this many times is not run again. For hangs the limit is one, because each
 * hang delays the other actors.
 */
const CRASHES_MAX = 3;
/**
 * Crashes in asynchronous code are not tied to a mailbox entry that could complete, so their count expires
 * after this long instead.
 */
const CRASHES_EXPIRE_MS = 600_000;

/** Counts a crash in the asynchronous code of an actor, here or on a borrower. Returns whether the code must not run again. */
export function countCrash(actor: ManagedActor, reason: WorkerEnd['reason'], nowMs: number): boolean {
  const { count = 0, lastMs = nowMs } = actor.crashes ?? {};
  actor.crashes = { count: nowMs - lastMs > CRASHES_EXPIRE_MS ? 1 : count + 1, lastMs: nowMs };
  return actor.crashes.count >= crashesMaxOf(reason);
}

export function crashesMaxOf(reason: WorkerEnd['reason']): number {
  return reason === 'hung' ? 1 : CRASHES_MAX;
}
