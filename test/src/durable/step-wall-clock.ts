import { fileURLToPath } from 'node:url';
import { getEnvironmentData } from 'node:worker_threads';
import { ROOT } from '../../files.ts';

/** The `node` arguments that enable {@link stepWallClock} in a child process. */
export const WALL_CLOCK_ARGUMENTS = [
  '--require',
  fileURLToPath(new URL('test/src/durable/wall-clock.cjs', ROOT)),
];

/** Shifts `Date.now()` in all threads of this process. */
export function stepWallClock(hours: number): void {
  Atomics.add(getEnvironmentData('synod.test.wallClockHours') as Int32Array, 0, hours);
}
