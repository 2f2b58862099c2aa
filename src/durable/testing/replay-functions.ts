import { jobsAndTicks } from '../../../actors/platform/real-time.ts';
import { scope } from '../logic/scope.ts';
import { labelOf } from '../logic/steps/definition.ts';
import { type Driver, driverOf } from '../logic/steps/driver.ts';
import type { Difference } from '../logic/steps/progress.ts';
import type { Deed } from './activity.ts';
import { runIn } from './machine-scope.ts';

const HOUR_MS = 3_600_000;
/** Between them, these change every field of a date and its parity, and any comparison with a random number. */
const VARIANTS = [
  { laterMs: 13 * HOUR_MS + 61_001, random: 0 },
  { laterMs: 400 * 24 * HOUR_MS + 2, random: 1 - Number.EPSILON },
];
/** Later numbers are really random, so that a loop that waits for another number ends. */
const FIXED_RANDOMS_MAX = 1000;

/**
 * Runs the durable functions of a test again on their stored results, at other times and with other random numbers.
 * A crash alone would rarely show the difference, because the restart takes no virtual time.
 * @throws Error if a function takes another path.
 */
export async function replayFunctions(deeds: readonly Deed[], nowMs: number): Promise<void> {
  for (const { actor, name, subject } of deeds) {
    const driver = subject && driverOf(subject);
    if (driver === undefined) continue;
    for (const { laterMs, random } of VARIANTS) {
      const { missed = [], added = [] } = (await replay(driver, nowMs + laterMs, random)) ?? {};
      if (missed.length + added.length === 0) continue;
      const changes = [
        ...missed.slice(0, 1).map((step) => `skips '${labelOf(step)}'`),
        ...added.slice(0, 1).map((step) => `runs '${labelOf(step)}'`),
      ];
      throw new Error(
        `the path of the function ${name === undefined ? '' : `${name} of `}${actor} depends on the time, on chance or on other data or promises from outside its steps: when it runs again after a restart, it ${changes.join(' and ')}. Read such values inside a step, as in await step('now', () => Date.now())`,
      );
    }
  }
}

async function replay(driver: Driver, nowMs: number, number: number): Promise<Difference | undefined> {
  const { random } = Math;
  let left = FIXED_RANDOMS_MAX;
  Math.random = () => (scope.getStore()?.part === 'body' && left-- > 0 ? number : random());
  try {
    return await runIn(
      { now: () => nowMs, noteResource() {}, interleave: (_, resume) => resume() },
      async () => {
        const work = driver.replay();
        for (let next = work.next(); ; next = work.next()) {
          if (next.done) return next.value;
          await jobsAndTicks();
        }
      },
    );
  } finally {
    Math.random = random;
  }
}
