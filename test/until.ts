import { setTimeout as sleep } from 'node:timers/promises';
import { WAIT_MS_MAX } from './timeouts.ts';

const PAUSE_MS_MIN = 5;
const PAUSE_MS_MAX = 50;

/**
 * Polls in real time until the condition holds. The pauses grow with the wait, because a condition that queries a
 * database or a cluster would otherwise keep a core busy.
 * @param options.isPrompt Keeps the pauses short, for a caller that must act before a brief state has passed.
 */
export async function until(condition: () => unknown, { isPrompt = false } = {}): Promise<void> {
  const startMs = performance.now();
  while (!(await condition())) {
    const waitedMs = performance.now() - startMs;
    if (waitedMs > WAIT_MS_MAX) throw new Error(`timed out waiting for ${condition}`);
    await sleep(isPrompt ? PAUSE_MS_MIN : Math.min(PAUSE_MS_MIN + waitedMs / 10, PAUSE_MS_MAX));
  }
}
