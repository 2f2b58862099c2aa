import { derivedRandom } from '../../../../../actors/hosts/simulated/seed.ts';
import type { SimulatedProtocolName } from '../../../../../src/tools/built-in-protocols.ts';
import { readKeptRuns } from '../../../../../src/tools/simulation/search/kept-runs.ts';
import {
  type Common,
  examineSchedule,
  type Schedule,
} from '../../../../../src/tools/simulation/search/schedule.ts';
import { runSearch, Search } from '../../../../../src/tools/simulation/search/search.ts';
import type { Failing } from '../../../../../src/tools/simulation/search/shrink.ts';
import { FIXED_BUGS, tuned } from './fixed-bugs/index.ts';
import { keptRunsOf } from './kept-runs-of.ts';
import { PLANTED_BUGS, type PlantedBug, RARE_BUGS } from './planted-bugs.ts';

/** Duration of the fault phase in a search for a planted bug. */
export const FAULT_PHASE_MS = 1500;
const SEED_MAX = 2 ** 31 - 1;

/** Describes one search for a planted bug. It is plain data, so that it can be sent to a worker thread. */
export interface BugSearch {
  readonly protocol: SimulatedProtocolName;
  readonly what: string;
  /** With `random`, every run uses a fresh seed. */
  readonly way: 'random' | 'guided';
  readonly seed: number;
  /** The seeds of the first runs of a guided search. */
  readonly firstSeeds?: readonly number[] | undefined;
  /** The run that a guided search executes before all others. */
  readonly pin?: PinnedRun | undefined;
  readonly runsMax: number;
}

/** A run of a guided search: a seed, the index of a kept run, or any other schedule. */
export type PinnedRun = number | { readonly keptRun: number } | Schedule;

/** The failing run and the number of runs needed to find it, or undefined if the bug was not found. */
export type Found = (Failing & { readonly runs: number; readonly pin: PinnedRun }) | undefined;

/** Searches for a planted bug. A guided search starts from the kept runs of the unmodified protocol. */
export default async function searchForBug(search: BugSearch): Promise<Found> {
  const { protocol, what, way, seed, runsMax } = search;
  const bug = [...soughtBugsOf(protocol), ...RARE_BUGS[protocol]].find((known) => known.what === what);
  if (bug === undefined) throw new TypeError(`unknown planted bug "${what}" for ${protocol}`);
  const common: Common = { faultPhaseMs: FAULT_PHASE_MS, ...bug.experiment };
  using _patch = bug.patch?.();
  return await (way === 'random' ? searchRandomly(common, seed, runsMax) : searchGuided(common, search));
}

/** Returns the bugs that every run of the test suite must find. */
export function soughtBugsOf(protocol: SimulatedProtocolName): PlantedBug[] {
  return [...PLANTED_BUGS[protocol], ...FIXED_BUGS.filter((bug) => bug.protocol === protocol).map(tuned)];
}

async function searchRandomly(common: Common, seed: number, runsMax: number): Promise<Found> {
  const random = derivedRandom(seed, 'seeds');
  for (let runs = 1; runs <= runsMax; runs++) {
    const { schedule, failure } = await examineSchedule(common, { seed: random.integer(1, SEED_MAX) });
    if (failure !== undefined) return { runs, schedule, failure, pin: schedule.seed };
  }
  return undefined;
}

async function searchGuided(
  common: Common,
  { protocol, seed, firstSeeds = [], pin, runsMax }: BugSearch,
): Promise<Found> {
  const { faultPhaseMs = FAULT_PHASE_MS, nodes, faults = {} } = common;
  // Kept runs bring their own faults, so they are of no use for a bug that needs specific faults.
  const allowsAnyFaults = Object.keys(faults).length === 0;
  const known = allowsAnyFaults ? readKeptRuns(keptRunsOf(protocol), protocol) : [];
  const kept = known.filter((run) => nodes === undefined || run.nodes === nodes);
  const pinned = pin === undefined ? undefined : scheduleOf(pin, kept);
  const search = new Search({
    seed,
    faultPhaseMs,
    hasShortRuns: common.protocol.hasShortRuns,
    kept: [...(pinned ? [pinned] : []), ...firstSeeds.map((first) => ({ seed: first })), ...kept],
  });
  let runs = 0;
  let found: Found;
  let latest: Schedule;
  await runSearch({
    search,
    examine(schedule) {
      latest = schedule;
      return examineSchedule(common, schedule);
    },
    runsMax,
    onExamined: ({ schedule, failure }) => {
      runs += 1;
      if (failure !== undefined) found = { runs, schedule, failure, pin: pinOf(latest, kept) };
      return failure === undefined;
    },
  });
  return found;
}

function pinOf(schedule: Schedule, kept: readonly Schedule[]): PinnedRun {
  if (schedule.recorded === undefined && schedule.rounds === undefined) return schedule.seed;
  return kept.includes(schedule) ? { keptRun: kept.indexOf(schedule) } : schedule;
}

function scheduleOf(pin: PinnedRun, kept: readonly Schedule[]): Schedule | undefined {
  if (typeof pin === 'number') return { seed: pin };
  return 'keptRun' in pin ? kept[pin.keptRun] : pin;
}
