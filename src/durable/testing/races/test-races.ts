import {
  callback,
  checkOption,
  flag,
  milliseconds,
  optionsOf,
  required,
  whole,
} from '../../../../actors/support/options.ts';
import { TEST_RULES } from '../options.ts';
import { type AnyTest, optionsOfRuns, type PerRun } from '../repeated-test.ts';
import type { TestSystem } from '../types.ts';
import { REPLAY_RULE } from './decisions.ts';
import type { AnyRaceOptions } from './race-run.ts';
import { RaceSearch } from './race-search.ts';
import type { RaceOptions, RaceTestResult } from './types.ts';

const DAY_MS = 86_400_000;

const ANY_TOPOLOGY = {
  expected: 'no value, because testRaces already tries the orders of any number of threads and nodes',
  accepts: () => false,
};

const OPTIONS = required(
  optionsOf<AnyRaceOptions & { readonly threads?: never; readonly replicate?: never }>({
    ...TEST_RULES,
    threads: ANY_TOPOLOGY,
    replicate: ANY_TOPOLOGY,
    runs: whole(1),
    delayMsMax: whole(0, DAY_MS),
    crashesMax: whole(0),
    invariant: callback,
    ignoreAssertions: flag,
    replay: REPLAY_RULE,
    runMsMax: milliseconds(1, Number.POSITIVE_INFINITY),
  }),
);

/**
 * Runs a test many times, each time on a new system and in another order that production can produce. It varies the
 * order and the delays of calls from different callers, messages from different actors, promises and timers.
 *
 * A timer that is due at the same instant as another input can come before or after it. Delayed inputs still arrive after
 * the test has returned, and can fail the run then.
 *
 * Actors are not deadlocked while one of them has a pending message, promise, call or timer, or also waits for an actor
 * outside the cycle. A stuck run can take `runMsMax` to detect, unless the test awaits a call that has a timeout. Start the
 * real timers of your fakes within each run, because a run does not wait for earlier ones.
 *
 * A failed assertion that your code catches still fails the run if your code throws another error with the assertion as its
 * `cause`.
 *
 * @param options The options, or a function that returns them for each run.
 * @param test Must reset the state of its fakes, unless `options` creates them for each run.
 * @throws RaceFoundError at the first run in which the test, the invariant or an assertion in a fake fails, an actor fails
 * although there is no `onActorFailed`, or actors deadlock or are stuck. The message shows the shrunk run and how to replay it, and `cause` is the failure.
 * @throws UnrepeatableTestError if the same order first passes and then fails.
 *
 * @example
 * let charges = 0;
 * const charge = fromPromise(async () => `receipt ${++charges}`);
 * await testRaces({ machines, provide: { order: { actors: { charge } } } }, async (system) => {
 *   charges = 0;
 *   const order = await system.start('order', { id: 'o-17', input: { item: 'book' } });
 *   const other = system.client().get('order', 'o-17');
 *   await Promise.all([order.send({ type: 'pay', card: '4242' }), other.send({ type: 'cancel' })]);
 *   await system.advance(60_000);
 *   assert.equal(charges, (await order.getSnapshot()).matches('cancelled') ? 0 : 1);
 * });
 */
export function testRaces<Module extends object>(
  options: PerRun<RaceOptions<Module>>,
  test: (system: TestSystem<Module>) => unknown,
): Promise<RaceTestResult>;
export async function testRaces(source: object, test: AnyTest): Promise<RaceTestResult> {
  checkOption(required(callback), test, 'test');
  return new RaceSearch(optionsOfRuns<AnyRaceOptions>(source, OPTIONS), test).search();
}
