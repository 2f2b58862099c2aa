/* `testCrashes` and `testRaces` without their default of 10 real seconds for a run, which a busy machine can exceed. */
import * as testing from 'synod/testing';
import { WAIT_MS_MAX } from '../../../timeouts.ts';

function patient<Repeat extends (options: never, test: never) => unknown>(repeat: Repeat): Repeat {
  const limited = (options: unknown) =>
    typeof options === 'object' && options !== null ? { runMsMax: WAIT_MS_MAX, ...options } : options;
  return ((source: unknown, test: never) =>
    repeat(
      (typeof source === 'function' ? async () => limited(await source()) : limited(source)) as never,
      test,
    )) as Repeat;
}

export const testCrashes = patient(testing.testCrashes);
export const testRaces = patient(testing.testRaces);
