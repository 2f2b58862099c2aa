import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeTally } from '../../../actors/core/inspection/tally.ts';
import { seededRandom } from '../../../actors/core/world.ts';
import type { CoordinatorKind } from '../../cluster/transactions/transaction-cluster.ts';
import { ClosedLoop, type Measurement, type StartOperation } from './closed-loop.ts';
import { mediansOf, rounded } from './figures.ts';
import type { MeasuredSystem } from './measured-system.ts';
import { measureInTurns, type ReportPart, type TurnOptions, WARM_UP_IN_FLIGHT_MIN, wait } from './turns.ts';
import { uniform, type Workload, zipfian } from './workload.ts';

/**
 * The maximum warm-up time. Each thread JIT-compiles its code separately, which uses a fifth of the CPU for
 * about this long. Short rounds get a shorter warm-up.
 */
const WARM_UP_MS_MAX = 15_000;
const WARM_UP_ROUNDS = 4;
/** The ramp-up time that is excluded from the start of each round. */
const START_MS = 300;
const SEED = 1;

/**
 * Durable writes, linearizable reads, and workloads A and B of the Yahoo! Cloud Serving Benchmark (50% and 5%
 * writes, zipfian keys). `execute` and `query` call a user's application.
 */
export const STORE_OPERATIONS = ['write', 'read', 'ycsb-a', 'ycsb-b'] as const;
export const APPLICATION_OPERATIONS = ['execute', 'query'] as const;
export const RATED_OPERATIONS = [...STORE_OPERATIONS, ...APPLICATION_OPERATIONS] as const;
export type RatedOperation = (typeof RATED_OPERATIONS)[number];
const WRITE_FRACTIONS = { write: 1, read: 0, 'ycsb-a': 0.5, 'ycsb-b': 0.05 } as const;

/** Identifies a measured system in the results. */
export interface SystemName {
  readonly protocol: string;
  /** Set only if the options specify a coordinator. */
  readonly coordinator?: CoordinatorKind;
}

/** One of the systems that are measured in alternating rounds. */
export interface Contestant {
  readonly name: SystemName;
  readonly system: Pick<MeasuredSystem, 'store' | 'settled' | 'memoryBytes'> &
    Partial<Pick<MeasuredSystem, 'tally' | 'calls'>>;
}

/** The median results over all rounds, at a fixed number of operations in flight. */
export interface RateRow extends SystemName, Measurement {
  readonly operation: RatedOperation;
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
  readonly operation: RatedOperation;
  readonly inFlight: number;
  readonly workload: Workload;
}

/** The result of one contestant in one round. */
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

/** Runs a system under load until its performance is steady. */
export async function warmUp({ name, system }: Contestant, plan: RatePlan): Promise<void> {
  const { operation, inFlight, workload, seconds, signal, progress } = plan;
  const loop = new ClosedLoop(starterOf(operation, system, workload));
  const ms = warmUpMs(seconds);
  loop.start(Math.max(inFlight, WARM_UP_IN_FLIGHT_MIN));
  try {
    await loop.measure(() =>
      wait(ms, signal, () => progress(`${name.protocol}, ${operation}: warming up`, 0)),
    );
  } finally {
    if (!signal.aborted) await loop.stop();
  }
  await system.settled();
}

/** Measures the contestants in turns. */
export async function measureRates(contestants: readonly Contestant[], plan: RatePlan): Promise<RateRow[]> {
  const subjects = contestants.map(({ name, system }) => ({
    label: `${name.protocol}, ${plan.operation}, ${plan.inFlight} in flight`,
    async measure(report: ReportPart) {
      const round = await measureRound(system, plan, report);
      await system.settled();
      return round;
    },
  }));
  const measured = await measureInTurns(subjects, plan);
  return contestants.map(({ name }, index) => rowOf(name, plan, measured[index]!));
}

async function measureRound(
  system: Contestant['system'],
  { operation, inFlight, workload, seconds, signal }: RatePlan,
  report: ReportPart,
): Promise<Round> {
  const loop = new ClosedLoop(starterOf(operation, system, workload));
  loop.start(inFlight);
  try {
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
  } finally {
    if (!signal.aborted) await loop.stop();
  }
}

function starterOf(
  operation: RatedOperation,
  { store, calls }: Contestant['system'],
  { keyCount, key, value }: Workload,
): StartOperation {
  const random = seededRandom(SEED);
  if (operation === 'execute' || operation === 'query') return () => calls!.start(operation, random);
  const choice = operation.startsWith('ycsb') ? zipfian(keyCount, random) : uniform(keyCount);
  const part = WRITE_FRACTIONS[operation];
  const write: StartOperation = (number) => store.put(key(choice(number)), value(number));
  const read: StartOperation = (number) => store.get(key(choice(number)));
  if (part === 1) return write;
  if (part === 0) return read;
  return (number) => (random.next() < part ? write(number) : read(number));
}

function rowOf(name: SystemName, { operation, inFlight }: RatePlan, rounds: readonly Round[]): RateRow {
  const totalOf = (what: 'operations' | 'messages' | 'flushes') =>
    rounds.reduce((sum, round) => sum + round[what], 0);
  const [operations, messages, flushes] = [totalOf('operations'), totalOf('messages'), totalOf('flushes')];
  const memoryBytes = Math.max(...rounds.map((round) => round.memoryBytes));
  return {
    ...name,
    operation,
    inFlight,
    ...mediansOf(rounds.map(({ measurement }) => measurement)),
    ...(flushes > 0 || messages > 0
      ? { messages: rounded(messages / operations), flushes: rounded(flushes / operations) }
      : {}),
    ...(memoryBytes > 0 ? { memoryMb: Math.round(memoryBytes / 2 ** 20) } : {}),
  };
}
