/* The parts that `testCrashes` and `testRaces` share. */

import { realClock } from '../../../actors/platform/real-time.ts';
import { emitWarning } from '../../../actors/support/inert.ts';
import { checkOptions, type Rule } from '../../../actors/support/options.ts';
import { TimeoutError } from '../../errors.ts';
import { ExpiredWaits } from './expired-waits.ts';
import type { AnyTestOptions } from './types.ts';

export type AnyTest = (system: never) => unknown;

/** Options, or a function that returns new options for each run. */
export type PerRun<Options> = Options | (() => Options | Promise<Options>);

export const RUN_MS_MAX = 10_000;
export const RESET: string =
  'Reset the state of your fakes at the start of the test, or pass the options as a function that creates them, ' +
  'and do not let the test depend on random values or the real time';

const UNITS = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
  ['s', 1000],
] as const;

/**
 * Returns a function that resolves with the checked options of the next run. All runs share their expired waits, and
 * print each warning only once.
 */
export function optionsOfRuns<Options extends AnyTestOptions>(
  source: object,
  rule: Rule,
): () => Promise<Options> {
  const expiredWaits = new ExpiredWaits();
  const printed = new Set<string>();
  const printOnce = (warning: Error): void => {
    if (!printed.has(warning.message)) emitWarning(warning);
    printed.add(warning.message);
  };
  return async () => {
    const options: Options = typeof source === 'function' ? await source() : source;
    checkOptions(rule, options);
    return { ...options, onWarning: options.onWarning ?? printOnce, expiredWaits };
  };
}

/**
 * Limits the real duration of a run, because the test may wait for something that never happens.
 * @param why Completes the sentence "the test may be waiting for an emitted event or a snapshot that".
 */
export async function within(runMsMax: number, why: string, run: () => Promise<void>): Promise<void> {
  if (runMsMax === Number.POSITIVE_INFINITY) return run();
  const advice = `the test may be waiting for an emitted event or a snapshot that ${why}. If the test is just slow, increase runMsMax`;
  let cancel = (): void => {};
  const timeout = new Promise<never>((_, reject) => {
    cancel = realClock.after(runMsMax, () => reject(new TimeoutError('the run', runMsMax, advice)));
  });
  await Promise.race([run(), timeout]).finally(cancel);
}

export function describeMs(durationMs: number): string {
  const [unit, unitMs] = UNITS.find(([, ms]) => durationMs >= ms) ?? ['ms', 1];
  return `${Number((durationMs / unitMs).toFixed(2))} ${unit}`;
}
