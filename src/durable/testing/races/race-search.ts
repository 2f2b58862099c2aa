import { createHash } from 'node:crypto';
import { derivedRandom } from '../../../../actors/hosts/simulated/seed.ts';
import { realClock } from '../../../../actors/platform/real-time.ts';
import { RaceFoundError, UnrepeatableTestError } from '../errors.ts';
import { type AnyTest, RESET } from '../repeated-test.ts';
import { Coverage } from './coverage.ts';
import {
  type Decision,
  decisionsOf,
  formatDecisions,
  hasFollowed,
  IMMEDIATE,
  parseDecisions,
  ReplayStrategy,
} from './decisions.ts';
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

const ONE_ORDER =
  'the search found only one order, so it says nothing about races. Make concurrent calls from several system.client(), and use interleave() in fakes';
const OUTDATED_REPLAY =
  '`replay` no longer fits the code, because its inputs do not occur in that order. Searching all orders instead. Remove `replay`';
const NO_STEPS =
  'This run held nothing back, as createTestSystem does, so it has no list of steps. Add `await interleave()` wherever a fake waits, so that the search can find and show the order';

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
  #mayBeStuck = false;

  constructor(optionsOfRun: () => Promise<AnyRaceOptions>, test: AnyTest, strategyOf = searchStrategy) {
    this.#optionsOfRun = optionsOfRun;
    this.#test = test;
    this.#strategyOf = strategyOf;
  }

  async search(): Promise<RaceTestResult> {
    let first = await this.#run(
      ({ replay = '' }) => new ReplayStrategy(replay ? parseDecisions(replay) : [], replay === IMMEDIATE),
    );
    const { replay, runs = RUNS } = this.#options!;
    if (replay !== undefined) {
      if (this.#checkReplayed(first, replay)) return this.#resultOf(1);
      first = await this.#replay([]);
    }
    if (first.failure !== undefined) throw await this.#explainPlain(first, runs);
    for (let run = 2; run <= runs; run++) {
      // The search holds promises back, and so may never try the overlaps that a plain test has.
      const isImmediate = run === runs;
      const record = await (isImmediate ? this.#run(() => new ReplayStrategy([], true)) : this.#sample(run));
      if (record.failure !== undefined) throw await this.#explain(record, run, isImmediate);
      this.#show(`${run} of ${runs} runs, distinct orders: ${this.#orders.size}`);
    }
    if (this.#orders.size === 1) say(ONE_ORDER);
    return this.#resultOf(runs);
  }

  /**
   * Returns whether a run has had the order of `replay`.
   * @throws RaceFoundError if it has failed.
   */
  #checkReplayed(record: RaceRecord, replay: string): boolean {
    const decisions = parseDecisions(replay);
    if (record.failure !== undefined)
      throw replay === IMMEDIATE
        ? this.#errorOfImmediate('in the replayed run', record)
        : this.#errorOf('in the replayed run', { decisions, record });
    const fits = decisions.every((decision) => hasFollowed(record, decision));
    say(fits ? 'the replayed run passes. Remove `replay` to search again' : OUTDATED_REPLAY);
    return fits;
  }

  #resultOf(runs: number): RaceTestResult {
    return { runs, orders: Math.max(1, this.#orders.size), uncovered: this.#coverage.uncovered };
  }

  async #run(strategyOf: (options: AnyRaceOptions) => Strategy): Promise<RaceRecord> {
    this.#options = await this.#optionsOfRun();
    const strategy = strategyOf(this.#options);
    const record = await new RaceRun(this.#options, strategy, this.#coverage).run(
      this.#test,
      this.#mayBeStuck,
    );
    if (!strategy.isImmediate) this.#orders.add(orderOf(record));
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

  async #explain(record: RaceRecord, run: number, isImmediate: boolean): Promise<Error> {
    const { failure } = await this.#replay([]);
    if (failure !== undefined)
      return new UnrepeatableTestError(
        `the test passed once, but when it runs again in the same order, ${failure.problem.trimEnd()}. ${RESET}`,
        failure.cause,
      );
    if (isImmediate) return this.#errorOfImmediate(`in run ${run}`, record);
    this.#mayBeStuck = record.failure!.kind === 'stuck';
    const decisions = decisionsOf(record);
    const isRepeatable = (await this.#replay(decisions)).failure?.kind === record.failure!.kind;
    if (!isRepeatable) {
      const verdict = `The same order did not fail again, so the run was not shrunk. ${RESET}`;
      return this.#errorOf(`in run ${run}`, { decisions, record }, verdict);
    }
    const shrunk = await shrink({ decisions, record }, this.#replay);
    const others = shrunk.decisions.some(({ isJoined }) => isJoined) ? 'overlaps' : 'crashes';
    return this.#errorOf(
      `in run ${run}`,
      shrunk,
      `The test passes without the late inputs or ${others} marked with >`,
    );
  }

  /** The plain order has no decisions, so its report marks those of a run that passes. */
  async #explainPlain(record: RaceRecord, runs: number): Promise<Error> {
    const plain = { decisions: [], record };
    this.#mayBeStuck = record.failure!.kind === 'stuck';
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
    const { problem, cause } = run.record.failure!;
    const replay = formatDecisions(run.decisions);
    const file = saveTrace({ ...run, decisions: marked }, this.#coverage.charts);
    const account = [
      `${where}, ${problem.trimEnd()}`,
      '',
      ...timelineOf(run.record, marked),
      '',
      ...(verdict === undefined ? [] : [verdict]),
      ...(file === undefined ? [] : [`To see this run in the inspector: npx synod replay ${file} --inspect`]),
      this.#howToReplay(replay),
    ];
    return new RaceFoundError(account.join('\n'), replay, file, cause);
  }

  #errorOfImmediate(where: string, { failure }: RaceRecord): Error {
    const account = [`${where}, ${failure!.problem.trimEnd()}`, '', NO_STEPS, this.#howToReplay(IMMEDIATE)];
    return new RaceFoundError(account.join('\n'), IMMEDIATE, undefined, failure!.cause);
  }

  #howToReplay(replay: string): string {
    const { seed, delayMsMax } = this.#options!;
    const settings = Object.entries({ seed, delayMsMax, replay: `'${replay}'` }).flatMap(([name, value]) =>
      value === undefined ? [] : `${name}: ${value}`,
    );
    return `To replay this run alone, add { ${settings.join(', ')} } to the options of testRaces`;
  }

  #show(progress: string): void {
    if (realClock.now() < this.#shownMs + PROGRESS_MS) return;
    this.#shownMs = realClock.now();
    say(progress);
  }
}

function say(line: string): void {
  process.stderr.write(`testRaces: ${line}\n`);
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
