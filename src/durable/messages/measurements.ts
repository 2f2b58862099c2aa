import { type Format, listOf, mapOf, PLAIN, tupleOf } from './format.ts';
import type { QueueReport } from './queues.ts';
import { GROUP_COUNT, type GroupCount } from './summary.ts';

const JOB_BOUNDS_MS = [
  10, 50, 250, 1000, 5000, 15_000, 60_000, 300_000, 900_000, 3_600_000, 21_600_000,
] as const;

/** The upper bounds of the buckets of each histogram, in milliseconds. Nodes and clients must agree on them. */
export const BOUNDS_MS = {
  processing: [0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 1000, 5000],
  lateness: [1, 5, 10, 25, 50, 100, 250, 500, 1000, 5000, 30_000, 300_000, 3_600_000],
  queueWait: JOB_BOUNDS_MS,
  queueRun: JOB_BOUNDS_MS,
} as const;

export type HistogramName = keyof typeof BOUNDS_MS;

/**
 * `operator` is a call of `retry`, `restart` a supervised restart, `attempt` a repetition after an error, and `interruption`
 * the repetition of a step's attempt that has had no result.
 */
export const RETRY_KINDS = ['operator', 'restart', 'attempt', 'interruption'] as const;

type RetryKind = (typeof RETRY_KINDS)[number];

export type TotalName = 'events' | 'failures' | 'deadLetters' | RetryKind | HistogramName;

/** Values that only grow. */
export interface Total {
  readonly name: TotalName;
  /** The name of a machine or a queue, or the reason for a dead letter. */
  readonly label: string;
  /** A counter has one value. A histogram has a count for each bound, an overflow count and the sum. */
  readonly values: readonly number[];
}

export const TOTALS: Format<readonly Total[]> = listOf(
  tupleOf<Total>({ name: PLAIN, label: PLAIN, values: PLAIN }),
);

/** The node of an executor, and the number of its partitions. */
interface PartitionCount {
  readonly node: number;
  readonly count: number;
}

/** The metrics of one shard. */
export interface Measurement {
  /** Changes when the shard restarts or moves to another node, which resets its totals. */
  readonly epoch: string;
  readonly atMs?: number;
  readonly totals: readonly Total[];
  /** Undefined while the index is being built. */
  readonly groups: readonly GroupCount[] | undefined;
  readonly inMemory: number;
  readonly mailboxDepth: number;
  readonly mailboxDepthMax: number;
  /** The number of attempts that are waiting for a permit. */
  readonly attemptsWaiting: number;
  /** Undefined until the shard has found its stored waiters. */
  readonly queues?: readonly QueueReport[] | undefined;
  readonly stranded?: readonly (readonly [machine: string, count: number])[];
  /** The schedules that are skipping their occurrences, if any. */
  readonly skips?: readonly (readonly [schedule: string, count: number])[];
  /** Set while the shard looks for code that kills its process. */
  readonly isOnProbation?: boolean | undefined;
  /** Set if the members share the actors. */
  readonly partitions?: readonly PartitionCount[] | undefined;
}

export const MEASUREMENT: Format<Measurement> = mapOf<Measurement>({
  totals: TOTALS,
  groups: listOf(GROUP_COUNT),
  partitions: listOf(tupleOf<PartitionCount>({ node: PLAIN, count: PLAIN })),
});

/** A set of counters and histograms. */
export class Totals {
  readonly #values = new Map<TotalName, Map<string, number[]>>();

  get all(): Total[] {
    const all: Total[] = [];
    for (const [name, byLabel] of this.#values)
      for (const [label, values] of byLabel) all.push({ name, label, values: values.slice() });
    return all;
  }

  /** Returns all totals, and starts again from 0. */
  take(): Total[] {
    const { all } = this;
    this.#values.clear();
    return all;
  }

  /** Returns the values of a total by label. */
  named(name: TotalName): ReadonlyMap<string, readonly number[]> {
    return this.#values.get(name) ?? new Map();
  }

  increment(name: Exclude<TotalName, HistogramName>, label: string): void {
    this.#valuesOf(name, label)[0]! += 1;
  }

  observe(name: HistogramName, label: string, ms: number): void {
    const bounds = BOUNDS_MS[name];
    const values = this.#valuesOf(name, label);
    let bucket = 0;
    while (bucket < bounds.length && ms > bounds[bucket]!) bucket += 1;
    values[bucket]! += 1;
    values[bounds.length + 1]! += ms;
  }

  /** Adds the growth of a total since it had the values `before`. */
  add({ name, label, values }: Total, before: readonly number[] = []): void {
    const own = this.#valuesOf(name, label);
    for (const index of own.keys()) own[index]! += Math.max(0, (values[index] ?? 0) - (before[index] ?? 0));
  }

  #valuesOf(name: TotalName, label: string): number[] {
    const known = this.#values.get(name)?.get(label);
    if (known !== undefined) return known;
    const values = new Array<number>(
      name in BOUNDS_MS ? BOUNDS_MS[name as HistogramName].length + 2 : 1,
    ).fill(0);
    this.#values.set(name, (this.#values.get(name) ?? new Map()).set(label, values));
    return values;
  }
}
