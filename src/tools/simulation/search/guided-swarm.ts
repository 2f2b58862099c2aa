import { threadFile } from '../../../../actors/platform/worker-threads.ts';
import { FAULT_PHASE_MS } from '../experiment.ts';
import type { FaultName } from '../faults/index.ts';
import { loadProtocol } from '../load-protocol.ts';
import { throwMistake } from '../swarm/examine.ts';
import { endingSignal, simulationThreads } from '../swarm/simulation-threads.ts';
import type { SwarmSettings } from '../swarm/swarm.ts';
import type { Corpus } from './corpus.ts';
import type { Examined, WholeSchedule } from './schedule.ts';
import { type RunSearchOptions, runSearch, Search } from './search.ts';
import type { ScheduleTask } from './search-thread.ts';

export interface GuidedSwarmOptions
  extends SwarmSettings,
    Pick<RunSearchOptions, 'runsMax' | 'untilMs' | 'onExamined'> {
  /** Determines which seeds are tried and how schedules are mutated. */
  readonly seed: number;
  /** Runs saved by an earlier search, which are executed first. */
  readonly kept?: readonly WholeSchedule[];
  /** Aborts all running experiments. */
  readonly signal: AbortSignal;
  /** Called if the time limit has interrupted a run that was taking long. */
  readonly onInterrupted?: () => void;
  /** Until this promise settles, the search leaves one processor to other work, unless it has only one. */
  readonly reservation?: Promise<unknown> | undefined;
}

/** The number of concurrent runs. It is large enough to keep all threads busy while one run is slow. */
const WINDOW = 48;

/** Returns whether a saved run has the requested number of nodes and uses only faults that are still allowed. */
function fits(
  { nodes, recorded }: WholeSchedule,
  requested: Pick<SwarmSettings, 'nodes' | 'faults'>,
  possible: readonly FaultName[],
): boolean {
  const { faults = {} } = requested;
  const hasForbidden = (Object.keys(recorded.faults) as FaultName[]).some(
    (name) => faults[name] === 0 || !possible.includes(name),
  );
  return nodes === (requested.nodes ?? nodes) && !hasForbidden;
}

/** Limits the number of concurrent runs. */
class Permits {
  readonly #waiting: (() => void)[] = [];
  #free: number;

  constructor(count: number) {
    this.#free = count;
  }

  async acquire(): Promise<void> {
    if (this.#free > 0) this.#free -= 1;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
  }

  release(): void {
    const next = this.#waiting.shift();
    if (next === undefined) this.#free += 1;
    else next();
  }
}

export interface GuidedSwarmResult {
  readonly corpus: Corpus;
  /** The saved runs that the corpus has not received, and that a later search may still need. */
  readonly untried: readonly WholeSchedule[];
}

/** Runs a guided search with one thread per processor. */
export async function guidedSwarm(options: GuidedSwarmOptions): Promise<GuidedSwarmResult> {
  const {
    seed,
    kept = [],
    signal: given,
    runsMax,
    untilMs,
    onExamined,
    onInterrupted,
    reservation,
    ...settings
  } = options;
  const { hasShortRuns, faults: possible } = await loadProtocol(settings.protocol);
  const signal = endingSignal(given, untilMs);
  const faultPhaseMs = FAULT_PHASE_MS;
  const fitting = kept.filter((run) => fits(run, settings, possible));
  const search = new Search({ seed, faultPhaseMs, hasShortRuns, kept: fitting });
  let passed = 0;
  let hasEnded = false;
  const pool = simulationThreads(threadFile('search-thread', import.meta.url));
  const permits = new Permits(reservation === undefined ? pool.maxThreads : Math.max(1, pool.maxThreads - 1));
  void Promise.allSettled([reservation]).then(() => permits.release());
  try {
    await runSearch({
      search,
      window: WINDOW,
      examine: async (schedule) => {
        const task: ScheduleTask = { ...settings, faultPhaseMs, schedule };
        await permits.acquire();
        // A destroyed pool would start a new thread.
        if (hasEnded) throw new Error('the search has ended');
        const examined: Examined = await pool.run(task, { signal }).finally(() => permits.release());
        throwMistake(examined.failure);
        return examined;
      },
      ...(runsMax === undefined ? {} : { runsMax }),
      ...(untilMs === undefined ? {} : { untilMs }),
      signal,
      onExamined(examined, corpus) {
        if (examined.failure === undefined) passed += 1;
        return onExamined(examined, corpus);
      },
    });
  } catch (error) {
    if (!signal.aborted) throw error;
    if (!given.aborted) onInterrupted?.();
  } finally {
    hasEnded = true;
    await pool.destroy();
  }
  return {
    corpus: search.corpus,
    untried: [...fitting.slice(passed), ...kept.filter((run) => !fitting.includes(run))],
  };
}
