import { setTimeout as sleep } from 'node:timers/promises';
import { WAIT_MS_MAX } from './timeouts.ts';

/** Polls in real time until the condition holds. */
export async function until(condition: () => unknown): Promise<void> {
  const deadlineMs = performance.now() + WAIT_MS_MAX;
  while (!(await condition())) {
    if (performance.now() > deadlineMs) throw new Error(`timed out waiting for ${condition}`);
    await sleep(5);
  }
}
