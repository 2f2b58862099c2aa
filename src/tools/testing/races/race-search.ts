import { createHash } from 'node:crypto';
import { derivedRandom } from '../../../../actors/hosts/simulated/seed.ts';
import { realClock } from '../../../../actors/platform/real-time.ts';
import { RaceFoundError, UnrepeatableTestError } from '../errors.ts';
import { type AnyTest, RESET } from '../repeated-test.ts';
import { Coverage } from './coverage.ts';
import { type Decision, decisionsOf, formatDecisions, parseDecisions, ReplayStrategy } from './decisions.ts';
import { timelineOf } from './race-account.ts';
import { type AnyRaceOptions, type RaceRecord, RaceRun } from './race-run.ts';
import { saveTrace } from './race-trace.ts';
import type { Strategy } from './scheduler.ts';
import { type Replayed, shrink } from './shrink.ts';
import { receiverOf, searchStrategy } from './strategies.ts';
import type { RaceTestResult } from './types.ts';

const RUNS = 200;
/** If the plain order fails, this many other runs look for an order that passes. */
const CONTRAST_RUNS_MAX = 50;
const CONTRAST_MS_MAX = 5000;
/** Progress is shown in whole lines, because the test runner shares the terminal. */
const PROGRESS_MS = 5000;

/** Runs a test in many orders, and explains the first failure. */
export class RaceSearch {
  readonly #optionsOfRun: () => Promise<AnyRaceOptions>;
  readonly #test: AnyTest;
  readonly #strategyOf: typeof searchStrategy;
  readonly #coverage = new Coverage();
  readonly #orders = new Set<string>();
  #options: AnyRaceOptions | undefined;
  #shownMs = realClock.now();
  /** The length of the last run. */
  #steps = 1;

  constructor(optionsOfRun: () => Promise<AnyRaceOptions>, test: AnyTest, strategyOf = searchStrategy) {
    this.#optionsOfRun = optionsOfRun;
    this.#test = test;
    this.#strategyOf = strategyOf;
  }

  async search(): Promise<RaceTestResult> {
    const first = await this.#run(({ replay }) => new ReplayStrategy(replay ? parseDecisions(replay) : []));
    const { replay, runs: runsMax = RUNS } = this.#options!;
    const runs = replay === undefined ? runsMax : 1;
    if (first.failure !== undefined) {
      if (replay === undefined) throw await this.#explainPlain(first, runs);
      throw this.#errorOf('in the replayed run', { decisions: parseDecisions(replay), record: first });
    }
    if (replay !== undefined)
      process.stderr.write('testRaces: the replayed run passes. Remove `replay` to search again\n');
    for (let run = 2; run <= runs; run++) {
      const record = await this.#sample(run);
      if (record.failure !== undefined) throw await this.#explain(record, run);
      this.#show(`${run} of ${runs} runs, distinct orders: ${this.#orders.size}`);
    }
    return { runs, orders: this.#orders.size, uncovered: this.#coverage.uncovered };
  }

  async #run(strategyOf: (options: AnyRaceOptions) => Strategy): Promise<RaceRecord> {
    this.#options = await this.#optionsOfRun();
    const record = await new RaceRun(this.#options, strategyOf(this.#options), this.#coverage).run(
      this.#test,
    );
    this.#orders.add(orderOf(record));
    this.#steps = Math.max(1, record.steps.length);
    return record;
  }

  #sample(run: number): Promise<RaceRecord> {
    return this.#run(({ seed = 1, crashesMax = 0 }) =>
      this.#strategyOf(run, { random: derivedRandom(seed, 'race', run), crashesMax, steps: this.#steps }),
    );
  }

  readonly #replay = (decisions: readonly Decision[]): Promise<RaceRecord> => {
    this.#show(`shrinking a run with ${decisions.length} decisions`);
    return this.#run(() => new ReplayStrategy(decisions));
  };

  async #explain(record: RaceRecord, run: number): Promise<Error> {
    const { failure } = await this.#replay([]);
    if (failure !== undefined)
      return new UnrepeatableTestError(
        `the test passed once, but when it runs again in the same order, ${failure.problem.trimEnd()}. ${RESET}`,
        failure.cause,
      );
    const decisions = decisionsOf(record);
    const isRepeatable = (await this.#replay(decisions)).failure?.kind === record.failure!.kind;
    if (!isRepeatable) {
      const verdict = `The same order did not fail again, so the run was not shrunk. ${RESET}`;
      return this.#errorOf(`in run ${run}`, { decisions, record }, verdict);
    }
    const shrunk = await shrink({ decisions, record }, this.#replay);
    return this.#errorOf(
      `in run ${run}`,
      shrunk,
      'The test passes without the late inputs or crashes marked with >',
    );
  }

  /** The plain order has no decisions, so its report marks those of a run that passes. */
  async #explainPlain(record: RaceRecord, runs: number): Promise<Error> {
    const plain = { decisions: [], record };
    const deadlineMs = realClock.now() + CONTRAST_MS_MAX;
    for (let run = 2; run <= Math.min(runs, CONTRAST_RUNS_MAX) && realClock.now() < deadlineMs; run++) {
      const other = await this.#sample(run);
      if (other.failure !== undefined) continue;
      const { decisions } = await shrink({ decisions: decisionsOf(other), record: other }, this.#replay);
      const verdict =
        decisions.length > 0
          ? 'The test passes if the lines marked with > come later'
          : `The same order did not fail again. ${RESET}`;
      return this.#errorOf('in run 1', plain, verdict, decisions);
    }
    return this.#errorOf('in run 1', plain, 'The test fails in every order that was tried');
  }

  #errorOf(where: string, run: Replayed, verdict?: string, marked = run.decisions): Error {
    const { seed, delayMsMax } = this.#options!;
    const { problem, cause } = run.record.failure!;
    const replay = formatDecisions(run.decisions);
    const file = saveTrace({ ...run, decisions: marked }, this.#coverage.charts);
    const settings = Object.entries({ seed, delayMsMax, replay: `'${replay}'` }).flatMap(([name, value]) =>
      value === undefined ? [] : `${name}: ${value}`,
    );
    const account = [
      `${where}, ${problem.trimEnd()}`,
      '',
      ...timelineOf(run.record, marked),
      '',
      ...(verdict === undefined ? [] : [verdict]),
      ...(file === undefined ? [] : [`To see this run in the inspector: npx synod replay ${file} --inspect`]),
      `To replay this run alone, add { ${settings.join(', ')} } to the options of testRaces`,
    ];
    return new RaceFoundError(account.join('\n'), replay, file, cause);
  }

  #show(progress: string): void {
    if (realClock.now() < this.#shownMs + PROGRESS_MS) return;
    this.#shownMs = realClock.now();
    process.stderr.write(`testRaces: ${progress}\n`);
  }
}

/** Returns a hash that is equal for runs that differ only in the order of unrelated inputs. */
function orderOf({ steps }: RaceRecord): string {
  const byReceiver = new Map<string, string>();
  for (const [index, { input }] of steps.entries()) {
    const key = input.kind === 'crash' ? `${input.label} ${steps[index - 1]?.input.key}` : input.key;
    if (input.kind !== 'return')
      byReceiver.set(receiverOf(input), `${byReceiver.get(receiverOf(input)) ?? ''}${key}`);
  }
  return createHash('sha1')
    .update([...byReceiver.values()].sort().join())
    .digest('base64');
}
