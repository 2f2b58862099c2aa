import { type Common, examineSchedule } from '../../../../../src/tools/simulation/search/schedule.ts';
import { runSearch, Search } from '../../../../../src/tools/simulation/search/search.ts';
import type { Failure } from '../../../../../src/tools/simulation/swarm/examine.ts';
import type { PlantedBug } from './planted-bugs.ts';
import { FAULT_PHASE_MS } from './runs-until-found.ts';

interface TimedSearch {
  /** The processor time until the first failure, or infinity if the search has found none. */
  readonly seconds: number;
  readonly failure?: Failure;
}

/** Searches for a planted bug, without kept runs, for up to `secondsMax` of processor time. */
export async function timeSearch(bug: PlantedBug, seed: number, secondsMax: number): Promise<TimedSearch> {
  using _patch = bug.patch?.();
  const common: Common = { faultPhaseMs: FAULT_PHASE_MS, ...bug.experiment };
  const startedAt = processorSeconds();
  let result: TimedSearch = { seconds: Number.POSITIVE_INFINITY };
  await runSearch({
    search: new Search({
      seed,
      faultPhaseMs: common.faultPhaseMs!,
      hasShortRuns: common.protocol.hasShortRuns,
    }),
    examine: (schedule) => examineSchedule(common, schedule),
    onExamined({ failure }) {
      const seconds = processorSeconds() - startedAt;
      if (failure !== undefined) result = { seconds, failure };
      return failure === undefined && seconds < secondsMax;
    },
  });
  return result;
}

export function processorSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}
