import { jobsAndTicks } from '../../../actors/platform/real-time.ts';
import { labelOf } from '../logic/steps/definition.ts';
import { type Driver, driverOf } from '../logic/steps/driver.ts';
import type { Difference } from '../logic/steps/progress.ts';
import type { Deed } from './activity.ts';
import { runIn } from './machine-scope.ts';

/**
 * Runs the durable functions of a test again on their stored results.
 * @throws Error if a function takes another path.
 */
export async function replayFunctions(deeds: readonly Deed[], nowMs: number): Promise<void> {
  for (const { actor, name, subject } of deeds) {
    const driver = subject && driverOf(subject);
    if (driver === undefined) continue;
    const { missed = [], added = [] } = (await replay(driver, nowMs)) ?? {};
    if (missed.length + added.length === 0) continue;
    const changes = [
      ...missed.slice(0, 1).map((step) => `skips '${labelOf(step)}'`),
      ...added.slice(0, 1).map((step) => `runs '${labelOf(step)}'`),
    ];
    throw new Error(
      `the path of the function ${name === undefined ? '' : `${name} of `}${actor} depends on data or promises from outside its steps: when it runs again after a restart, it ${changes.join(' and ')}. Read such values inside a step, as in await step('flag', () => flags.get('new'))`,
    );
  }
}

function replay(driver: Driver, nowMs: number): Promise<Difference | undefined> {
  return runIn({ now: () => nowMs, noteResource() {}, interleave: (_, resume) => resume() }, async () => {
    const work = driver.replay();
    for (let next = work.next(); ; next = work.next()) {
      if (next.done) return next.value;
      await jobsAndTicks();
    }
  });
}
