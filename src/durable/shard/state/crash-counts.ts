import type { WorkerEnd } from '../../../../actors/core/worker.ts';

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

/** The recent thread crashes that the asynchronous code of one actor has caused. */
export interface Crashes {
  readonly count: number;
  readonly lastMs: number;
}

export function withCrash(earlier: Crashes | undefined, nowMs: number): Crashes {
  const { count = 0, lastMs = nowMs } = earlier ?? {};
  return { count: nowMs - lastMs > CRASHES_EXPIRE_MS ? 1 : count + 1, lastMs: nowMs };
}

export function crashesMaxOf(reason: WorkerEnd['reason']): number {
  return reason === 'hung' ? 1 : CRASHES_MAX;
}
