import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeTally } from '../../../actors/core/inspection/tally.ts';
import type { CoordinatorKind } from '../../cluster/transactions/transaction-cluster.ts';
import { rejectOnAbort } from '../scenario/run-script.ts';
import { ClosedLoop, type Measurement } from './closed-loop.ts';
import { mediansOf, rounded } from './figures.ts';
import type { Interfaces, MeasuredSystem } from './measured-system.ts';
import type { OpenLoad } from './operations/load.ts';
import type { RatedOperation } from './operations/operations.ts';
import { type Ratios, ratiosOf } from './ratios.ts';
import { measureInTurns, type ReportPart, type TurnOptions, WARM_UP_IN_FLIGHT_MIN, wait } from './turns.ts';

/**
 * The maximum warm-up time. Each thread JIT-compiles its code separately, which uses a fifth of the CPU for
 * about this long. Short rounds get a shorter warm-up.
 */
const WARM_UP_MS_MAX = 15_000;
const WARM_UP_ROUNDS = 4;
/** The ramp-up time that is excluded from the start of each round. */
const START_MS = 300;

/** Identifies a measured system in the results. */
export interface SystemName {
  readonly protocol: string;
  /** Set only if the options specify a coordinator. */
  readonly coordinator?: CoordinatorKind;
}

/** One of the systems that are measured in alternating rounds. */
export interface Contestant {
  readonly name: SystemName;
  readonly system: Interfaces &
    Pick<MeasuredSystem, 'settled' | 'memoryBytes'> &
    Partial<Pick<MeasuredSystem, 'tally'>>;
}

/** One operation with one value size on one system. */
export interface Trial extends Contestant {
  readonly operation: RatedOperation;
  /** Undefined for a lock, and for the samples of a user's application. */
  readonly valueBytes: number | undefined;
  /** The trial has no row for a higher number of operations in flight. */
  readonly inFlightMax: number;
  readonly open: OpenLoad;
}

/** The median results over all rounds, at a fixed number of operations in flight. */
export interface RateRow extends SystemName, Measurement, Ratios {
  readonly operation: RatedOperation;
  readonly valueBytes?: number;
  readonly inFlight: number;
  /**
   * Messages between nodes and journal flushes per operation, summed over all nodes. Not available for peer
   * systems.
   */
  readonly messages?: number;
  readonly flushes?: number;
  /**
   * The highest memory use of the process at the end of a round. Set only if all nodes and the client share
   * one process.
   */
  readonly memoryMb?: number;
}

interface RatePlan extends TurnOptions {
  readonly inFlight: number;
}

/** The result of one trial in one round. */
interface Round {
  readonly measurement: Measurement;
  readonly operations: number;
  readonly messages: number;
  readonly flushes: number;
  readonly memoryBytes: number;
}

/** Returns the warm-up time for rounds of the given length. */
export function warmUpMs(seconds: number): number {
  return Math.min(WARM_UP_MS_MAX, WARM_UP_ROUNDS * seconds * 1000);
}

/** Runs each trial until its performance is steady. */
export async function warmUp(trials: readonly Trial[], plan: RatePlan): Promise<void> {
  const { inFlight, seconds, signal, progress } = plan;
  const compiled = new Set<string>();
  for (const trial of trials) {
    const code = `${trial.name.protocol} ${trial.operation}`;
    // A further value size runs the same code, and needs only one round.
    const ms = warmUpMs(compiled.has(code) ? seconds / WARM_UP_ROUNDS : seconds);
    compiled.add(code);
    const level = Math.min(Math.max(inFlight, WARM_UP_IN_FLIGHT_MIN), trial.inFlightMax);
    await underLoad(trial, level, signal, (loop) =>
      loop.measure(() => wait(ms, signal, () => progress(`${labelOf(trial)}: warming up`, 0))),
    );
  }
}

/** Measures the trials in alternating rounds, and compares their rates. */
export async function measureRates(all: readonly Trial[], plan: RatePlan): Promise<RateRow[]> {
  const trials = all.filter(({ inFlightMax }) => plan.inFlight <= inFlightMax);
  const subjects = trials.map((trial) => ({
    label: `${labelOf(trial)}, ${plan.inFlight} in flight`,
    measure: (report: ReportPart) => measureRound(trial, plan, report),
  }));
  const measured = await measureInTurns(subjects, plan);
  const series = trials.map(({ name, operation, valueBytes }, index) => ({
    protocol: name.protocol,
    operation,
    valueBytes,
    rates: measured[index]!.map(({ measurement }) => measurement.perSecond),
  }));
  return trials.map((trial, index) => ({
    ...rowOf(trial, plan, measured[index]!),
    ...ratiosOf(series[index]!, series),
  }));
}

function labelOf({ name, operation, valueBytes }: Trial): string {
  return `${name.protocol}, ${operation}${valueBytes === undefined ? '' : `, ${valueBytes} bytes`}`;
}

/** Runs the load of a trial while `observe` is pending, and then waits until the system is idle. */
async function underLoad<Result>(
  { open, system }: Trial,
  inFlight: number,
  signal: AbortSignal,
  observe: (loop: ClosedLoop) => Promise<Result>,
): Promise<Result> {
  signal.throwIfAborted();
  // A wait for a lock or a change has no timeout. After an error or an interruption, closing the system ends it.
  using aborted = rejectOnAbort(signal);
  const load = await Promise.race([open(inFlight), aborted.promise]);
  const loop = new ClosedLoop(load.start);
  loop.start(load.inFlight);
  const result = await observe(loop).catch((error: unknown) => {
    void loop.stop();
    throw error;
  });
  const finish = async (): Promise<void> => {
    // Measuring the stop reports an operation that fails after the round, and so leaves its key in an unknown state.
    await loop.measure(() => loop.stop());
    await load.close?.();
    await system.settled();
  };
  await Promise.race([finish(), aborted.promise]);
  return result;
}

function measureRound(
  trial: Trial,
  { inFlight, seconds, signal }: RatePlan,
  report: ReportPart,
): Promise<Round> {
  const { system } = trial;
  return underLoad(trial, inFlight, signal, async (loop) => {
    await loop.measure(() => sleep(START_MS, undefined, { signal }));
    const before = { ...(await system.tally?.()), completed: loop.completed };
    const measurement = await loop.measure(() => wait(seconds * 1000, signal, report));
    const after = { ...(await system.tally?.()), completed: loop.completed };
    const spentOn = (what: keyof NodeTally) => (after[what] ?? 0) - (before[what] ?? 0);
    return {
      measurement,
      operations: after.completed - before.completed,
      messages: spentOn('messages'),
      flushes: spentOn('flushes'),
      memoryBytes: system.memoryBytes?.() ?? 0,
    };
  });
}

function rowOf(
  { name, operation, valueBytes }: Trial,
  { inFlight }: RatePlan,
  rounds: readonly Round[],
): RateRow {
  const totalOf = (what: 'operations' | 'messages' | 'flushes') =>
    rounds.reduce((sum, round) => sum + round[what], 0);
  const [operations, messages, flushes] = [totalOf('operations'), totalOf('messages'), totalOf('flushes')];
  const memoryBytes = Math.max(...rounds.map((round) => round.memoryBytes));
  return {
    ...name,
    operation,
    ...(valueBytes !== undefined && { valueBytes }),
    inFlight,
    ...mediansOf(rounds.map(({ measurement }) => measurement)),
    ...(flushes > 0 || messages > 0
      ? { messages: rounded(messages / operations), flushes: rounded(flushes / operations) }
      : {}),
    ...(memoryBytes > 0 ? { memoryMb: Math.round(memoryBytes / 2 ** 20) } : {}),
  };
}
