import { fileURLToPath } from 'node:url';
import { getEnvironmentData } from 'node:worker_threads';
import { ROOT } from '../../files.ts';

/** The arguments of `node` for a process in which {@link stepWallClock} works. */
export const WALL_CLOCK_ARGUMENTS = [
  '--require',
  fileURLToPath(new URL('test/src/actor-system/wall-clock.cjs', ROOT)),
];

/** Moves `Date.now()` of all threads of this process. */
export function stepWallClock(hours: number): void {
  Atomics.add(getEnvironmentData('synod.test.wallClockHours') as Int32Array, 0, hours);
}
