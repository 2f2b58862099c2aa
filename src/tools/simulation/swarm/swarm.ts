import { threadFile } from '../../../../actors/platform/worker-threads.ts';
import {
  abortSignal,
  callback,
  checkOptions,
  countMax,
  milliseconds,
  optionsOf,
  required,
  text,
  whole,
} from '../../../../actors/support/options.ts';
import { DRAWN_RULES } from '../experiment.ts';
import type { Strengths } from '../faults/index.ts';
import { throwMistake, type Verdict } from './examine.ts';
import { endingSignal, simulationThreads } from './simulation-threads.ts';

/** The options shared by all experiments of a swarm. */
export interface SwarmSettings {
  /** The name of a protocol, or the URL of a module that exports it as `protocol`. */
  readonly protocol: string;
  /**
   * Overrides the seeds for these faults: each is enabled up to the given strength, or disabled if the
   * strength is 0.
   */
  readonly faults?: Strengths;
  /** The number of nodes. Drawn from each seed by default. */
  readonly nodes?: number;
  /** Protocol settings to use instead of randomly drawn values. They must be plain data. */
  readonly settings?: Readonly<Record<string, unknown>>;
}

/** A task for a worker thread, consisting of one seed. */
export interface SeedTask extends SwarmSettings {
  readonly seed: number;
}

/** Options for {@link swarm}. */
export interface SwarmOptions extends SwarmSettings {
  /** The first seed. */
  readonly from: number;
  /** The number of seeds. Unlimited by default. */
  readonly count?: number;
  /** No new seed starts after this many ms of real time, and 15 s later the running ones are interrupted. Unlimited by default. */
  readonly untilMs?: number;
  /** Aborts all running experiments. */
  readonly signal: AbortSignal;
  /** Called with the result of each seed. Results may arrive in any order. */
  readonly onVerdict: (verdict: Verdict) => void;
  /** Called for each seed that has no result, because the time limit or the signal has interrupted it. */
  readonly onInterrupted?: (seed: number) => void;
}

const SWARM_OPTIONS = required(
  optionsOf<SwarmOptions>({
    ...DRAWN_RULES,
    protocol: required(text),
    from: required(whole(Number.MIN_SAFE_INTEGER)),
    count: countMax(0),
    untilMs: milliseconds(0),
    signal: required(abortSignal),
    onVerdict: required(callback),
    onInterrupted: callback,
  }),
);

/** A thread costs more to start than a few seeds do. */
const SEEDS_PER_THREAD_MIN = 4;

/**
 * Runs one experiment per seed in parallel, with one thread per processor. Resolves when all experiments have
 * finished or were aborted.
 *
 * @throws BadProtocolError if an invariant or an address of a user's protocol has a mistake.
 * @example
 * ```ts
 * await swarm({
 *   protocol: 'raft',
 *   from: 1,
 *   count: 100,
 *   signal: AbortSignal.timeout(60_000),
 *   onVerdict: ({ seed, failure }) => {
 *     if (failure !== undefined) console.error(`seed ${seed}: ${failure.message}`);
 *   },
 * });
 * ```
 */
export async function swarm(options: SwarmOptions): Promise<void> {
  checkOptions(SWARM_OPTIONS, options);
  const {
    from,
    count = Number.POSITIVE_INFINITY,
    untilMs,
    signal: given,
    onVerdict,
    onInterrupted,
    ...settings
  } = options;
  const signal = endingSignal(given, untilMs);
  const deadlineMs = performance.now() + (untilMs ?? Number.POSITIVE_INFINITY);
  const pool = simulationThreads(
    threadFile('swarm-thread', import.meta.url),
    Math.ceil(count / SEEDS_PER_THREAD_MIN),
  );
  let next = from;
  const work = async () => {
    while (next < from + count && performance.now() < deadlineMs && !signal.aborted) {
      const task: SeedTask = { ...settings, seed: next++ };
      let verdict: Verdict;
      try {
        verdict = await pool.run(task, { signal });
      } catch (error) {
        if (!signal.aborted) throw error;
        onInterrupted?.(task.seed);
        return;
      }
      throwMistake(verdict.failure);
      onVerdict(verdict);
    }
  };
  try {
    await Promise.all(Array.from({ length: pool.options.maxThreads }, work));
  } finally {
    await pool.destroy();
  }
}
