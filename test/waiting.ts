/* Helpers that wait in real or in virtual time. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { SimulatedHost } from '../actors/hosts/simulated/index.ts';
import { WAIT_MS_MAX } from './timeouts.ts';

/** Polls in real time until the condition holds. */
export async function until(condition: () => unknown, intervalMs = 5): Promise<void> {
  const deadlineMs = performance.now() + WAIT_MS_MAX;
  while (!(await condition())) {
    if (performance.now() > deadlineMs) throw new Error(`timed out waiting for ${condition}`);
    await sleep(intervalMs);
  }
}

/** Runs a simulated host until a promise settles, and rejects if that takes more virtual time than `limitMs`. */
export type Drive = <Value>(work: Promise<Value>, limitMs?: number) => Promise<Value>;

export function driverOf(host: SimulatedHost, defaultLimitMs = 60_000): Drive {
  return (work, limitMs = defaultLimitMs) => host.runWhile(work, limitMs);
}
