import { BadOptionError } from '../../../../actors/support/errors.ts';
import {
  callback,
  checkOption,
  countMax,
  milliseconds,
  optionsOf,
  required,
  whole,
} from '../../../../actors/support/options.ts';
import { describeThrown } from '../../logic/thrown.ts';
import { CrashTestFailedError, CrashTestIncompleteError } from '../errors.ts';
import { TEST_RULES } from '../options.ts';
import { type AnyTest, optionsOfRuns, type PerRun, RESET, RUN_MS_MAX } from '../repeated-test.ts';
import type {
  AnyTestOptions,
  ReplicatedTestSystem,
  ReplicatedTestSystemOptions,
  TestSystem,
  TestSystemOptions,
} from '../types.ts';
import { accountOfCrash, accountWithoutCrash } from './crash-account.ts';
import { damageOf } from './crash-damage.ts';
import { CrashRun, type RunRecord } from './crash-run.ts';

/** The options that `testCrashes` accepts in addition to those of `createTestSystem`. */
export interface CrashOptions {
  /** Tries only this crash point, after one run without a crash. The message of a failure gives the number. */
  readonly crashPoint?: number;
  /** Rejects, before the first crash, a test that needs more runs than this. Defaults to 1,000. */
  readonly runsMax?: number;
  /**
   * Fails a run that takes longer than this in real time. Defaults to 10,000 ms, and may be `Infinity`.
   *
   * Such a run may be waiting for an emitted event that the crash has lost.
   */
  readonly runMsMax?: number;
}

interface CrashTestOptions<Module> extends TestSystemOptions<Module>, CrashOptions {
  /** Keeps TypeScript from typing the test of a replicated system by the other overload. */
  readonly replicate?: never;
}

interface ReplicatedCrashTestOptions<Module> extends ReplicatedTestSystemOptions<Module>, CrashOptions {}

/** The result of `testCrashes`. */
export interface CrashTestResult {
  /** How many times the test ran, with or without a crash. */
  readonly runs: number;
  /** How many of the runs had a crash. */
  readonly crashes: number;
}

const RUNS_MAX = 1000;
/** The second run without a crash shows whether the test can be repeated. */
const RUNS_WITHOUT_CRASH = 2;

const OPTIONS = required(
  optionsOf<AnyTestOptions & CrashOptions>({
    ...TEST_RULES,
    crashPoint: whole(1),
    runsMax: countMax(1),
    runMsMax: milliseconds(1, Number.POSITIVE_INFINITY),
  }),
);

/**
 * Runs a test without a crash, and then once for each of its crash points. Every run gets a new system, which
 * recovers from its crash automatically. With `replicate`, that system has several simulated nodes.
 *
 * @param options The options of `createTestSystem`, or a function that returns them for each run.
 * @param test Must reset the state of its fakes, unless `options` creates them for each run.
 * @throws CrashTestFailedError at the first run that fails. The message describes the crash and how to replay it.
 * @throws CrashTestIncompleteError if the test needs more than `runsMax` runs, or is not deterministic.
 *
 * @example
 * await testCrashes({ machines, replicate: { protocol: 'raft', nodes: 3 } }, async (system) => {
 *   const order = await system.start('order', { id: 'o-17', input: { item: 'book' } });
 *   await order.send({ type: 'pay', card: '4242' });
 *   await order.waitFor((snapshot) => snapshot.matches('paid'));
 * });
 */
export function testCrashes<Module extends object>(
  options: PerRun<ReplicatedCrashTestOptions<Module>>,
  test: (system: ReplicatedTestSystem<Module>) => unknown,
): Promise<CrashTestResult>;
/**
 * Runs a test without a crash, and then once for each of its crash points: before and after each flush to
 * disk, and between each side effect and the storing of its result. Every run gets a new system, which
 * recovers from its crash automatically, so the test needs no code for crashes.
 *
 * An action or a promise that runs again after the crash sees `Date` 1 ms ahead, which exposes idempotency keys that are
 * built from the time.
 *
 * @param options The options of `createTestSystem`, or a function that returns them for each run.
 * @param test Must reset the state of its fakes, unless `options` creates them for each run.
 * @throws CrashTestFailedError at the first run that fails. The message describes the crash and how to replay
 * it, and `cause` is the error of the test. A run also fails if only its crash makes an actor fail permanently,
 * or lose the rest of an async action, or if the path of a durable function depends on data from outside its steps.
 * @throws CrashTestIncompleteError if the test needs more than `runsMax` runs, or is not deterministic.
 *
 * @example
 * const keys = new Set<string>();
 * const charge = fromPromise<string>(async ({ self }) => {
 *   keys.add(idempotencyKey(self));
 *   return 'receipt';
 * });
 * await testCrashes({ machines, provide: { order: { actors: { charge } } } }, async (system) => {
 *   keys.clear();
 *   const order = await system.start('order', { id: 'o-17', input: { item: 'book' } });
 *   await order.send({ type: 'pay', card: '4242' });
 *   await order.waitFor((snapshot) => snapshot.matches('paid'));
 *   assert.equal(keys.size, 1);
 * });
 */
export function testCrashes<Module extends object>(
  options: PerRun<CrashTestOptions<Module>>,
  test: (system: TestSystem<Module>) => unknown,
): Promise<CrashTestResult>;
export async function testCrashes(source: object, test: AnyTest): Promise<CrashTestResult> {
  checkOption(required(callback), test, 'test');
  let options!: AnyTestOptions & CrashOptions;
  const optionsOfRun = optionsOfRuns<typeof options>(source, OPTIONS);
  let runs = 0;
  let crashes = 0;
  const runTest = async (crashPoint?: number): Promise<RunRecord> => {
    options = await optionsOfRun();
    const run = await new CrashRun(options, crashPoint).run(test, options.runMsMax ?? RUN_MS_MAX);
    runs += 1;
    if (run.hasCrashed) crashes += 1;
    return run;
  };

  const baseline = await runTest();
  if (baseline.failure !== undefined)
    throw new CrashTestFailedError(accountWithoutCrash(baseline), undefined, baseline.failure.error);
  const points = pointsToTry(baseline, options);
  if (options.crashPoint === undefined) checkRepeated(await runTest(), baseline);
  for (const point of points) {
    const run = await runTest(point);
    if (!run.hasCrashed) checkRepeated(run, baseline);
    const damage = run.hasCrashed ? damageOf(run, baseline) : undefined;
    if (damage === undefined) continue;
    throw new CrashTestFailedError(
      accountOfCrash(damage.problem, run, baseline, options.seed),
      point,
      damage.cause,
    );
  }
  return { runs, crashes };
}

function pointsToTry({ points }: RunRecord, { crashPoint, runsMax = RUNS_MAX }: CrashOptions): number[] {
  if (crashPoint !== undefined) {
    if (crashPoint <= points.length) return [crashPoint];
    throw new BadOptionError(
      'crashPoint',
      crashPoint,
      `one of the ${points.length} crash points of the test`,
    );
  }
  const runs = RUNS_WITHOUT_CRASH + points.length;
  if (runs <= runsMax) return points.map((_, index) => index + 1);
  throw new CrashTestIncompleteError(
    `the test has ${points.length} crash points and needs ${runs} runs, but runsMax is ${runsMax}. Shorten the test, or increase runsMax`,
  );
}

/** @throws CrashTestIncompleteError if a run without a crash differs from the first. */
function checkRepeated(run: RunRecord, baseline: RunRecord): void {
  if (run.failure !== undefined) {
    const { error } = run.failure;
    const problem = `the test passed once, but fails when it runs again without a crash: ${describeThrown(error)}`;
    throw new CrashTestIncompleteError(`${problem}. ${RESET}`, { cause: error });
  }
  // Real I/O completes in any order, which changes how writes are batched into flushes.
  if (run.points.length === baseline.points.length || run.hasRealWork || baseline.hasRealWork) return;
  throw new CrashTestIncompleteError(
    `the test is not deterministic: it had ${baseline.points.length} crash points in its first run, and ${run.points.length} in a later one. ${RESET}`,
  );
}
