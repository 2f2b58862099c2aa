import type { Random } from '../../../../actors/core/world.ts';
import type { RecordedInjection } from '../../../traces/experiment-record.ts';
import { faultPhaseMsWith } from '../draw.ts';
import type { RecordedExperiment } from '../experiment.ts';
import type { FaultName, Strengths } from '../faults/index.ts';
import { pick } from '../pick.ts';
import type { WholeSchedule } from './schedule.ts';

/** An upper bound on the number of fault injections that a seed draws. */
const INJECTIONS_MAX = 80;
const CHANGES_MAX = 8;
const SEED_MAX = 2 ** 31 - 1;
/** The faults that last for the whole experiment and have no individual injections. */
const LASTING: readonly FaultName[] = ['half-flush', 'drift', 'volatile', 'echo'];

type Injections = RecordedInjection[];
/** Mutates fault injections in place. `others` are the injections of another schedule. */
type Change = (injections: Injections, others: readonly RecordedInjection[], random: Random) => void;

const CHANGES: readonly Change[] = [
  /** Moves an injection and all following injections to an earlier or later time. */
  (injections, _others, random) =>
    replace(injections, random, (injection) => ({
      ...injection,
      waitMs: injection.waitMs * 2 * random.next(),
    })),
  (injections, _others, random) =>
    replace(injections, random, (injection) => ({ ...injection, steps: random.integer(0, 12) })),
  /** Removes an injection. The following injections keep their times. */
  (injections, _others, random) => {
    const at = randomIndex(injections, random);
    const [removed] = injections.splice(at, 1);
    const next = injections[at];
    if (removed !== undefined && next !== undefined)
      injections[at] = { ...next, waitMs: next.waitMs + removed.waitMs };
  },
  /** Duplicates an injection at another time. */
  (injections, _others, random) => {
    const injection = injections[randomIndex(injections, random)];
    if (injection !== undefined) injections.splice(randomIndex(injections, random), 0, injection);
  },
  /**
   * Changes one of an injection's random numbers, so that it affects another node or has another strength.
   */
  (injections, _others, random) =>
    replace(injections, random, (injection) => {
      const index = random.integer(0, Math.max(0, injection.draws.length - 1));
      const draws = injection.draws.map((draw, at) => {
        if (at !== index) return draw;
        return Number.isInteger(draw) ? random.integer(0, 7) : random.next();
      });
      return { ...injection, draws };
    }),
  /** Inserts an injection from the other schedule. */
  (injections, others, random) => {
    const injection = others[randomIndex(others, random)];
    if (injection !== undefined) injections.splice(randomIndex(injections, random), 0, injection);
  },
  /** Replaces all injections after a random point with injections from the other schedule. */
  (injections, others, random) => {
    injections.splice(
      randomIndex(injections, random),
      injections.length,
      ...others.slice(randomIndex(others, random)),
    );
  },
];

/**
 * Returns a copy of `parent` with a few random mutations, some of which use fault injections from `other`.
 * All injections occur within `faultPhaseMs`.
 */
export function mutate(
  parent: WholeSchedule,
  other: WholeSchedule,
  random: Random,
  faultPhaseMs: number,
): WholeSchedule {
  const { storm } = parent.recorded;
  const injections = [...storm.strikes];
  for (let remaining = random.integer(1, CHANGES_MAX); remaining > 0; remaining--) {
    const change = pick(random, CHANGES);
    change(injections, other.recorded.storm.strikes, random);
  }
  const kept = within(injections, faultPhaseMsWith(faultPhaseMs, parent.recorded.faults));
  const { worldSeed } = parent.recorded;
  const drawn = random.next() < 0.3 ? random.integer(1, SEED_MAX) : worldSeed;
  const recorded: RecordedExperiment = {
    faults: faultsOf(kept, parent.recorded.faults, other.recorded.faults),
    storm: {
      strikes: kept,
      calm: storm.calm ?? { event: 'calm', powerFails: random.next() < 0.3 },
      afterwards: storm.afterwards,
    },
    ...(drawn === undefined ? {} : { worldSeed: drawn }),
  };
  // The seed also determines the client calls and the settings, so the same faults may have new effects with
  // another seed.
  const seed = random.next() < 0.4 ? random.integer(1, SEED_MAX) : parent.seed;
  return { seed, nodes: parent.nodes, recorded };
}

/** Returns the parent's faults, plus the faults of the other schedule whose injections were inserted. */
function faultsOf(injections: readonly RecordedInjection[], own: Strengths, others: Strengths): Strengths {
  const faults: Partial<Record<FaultName, number>> = { ...own };
  for (const { fault } of injections) {
    const name = fault as FaultName;
    if (faults[name] === undefined && others[name] !== undefined && !LASTING.includes(name))
      faults[name] = others[name];
  }
  return faults;
}

/** Returns the injections that occur within `faultPhaseMs`. */
function within(injections: readonly RecordedInjection[], faultPhaseMs: number): RecordedInjection[] {
  let leftMs = faultPhaseMs;
  return injections.slice(0, INJECTIONS_MAX).filter(({ waitMs }) => {
    leftMs -= waitMs;
    return leftMs > 0;
  });
}

function replace(
  injections: Injections,
  random: Random,
  change: (injection: RecordedInjection) => RecordedInjection,
): void {
  const at = randomIndex(injections, random);
  const injection = injections[at];
  if (injection !== undefined) injections[at] = change(injection);
}

function randomIndex(injections: readonly RecordedInjection[], random: Random): number {
  return random.integer(0, Math.max(0, injections.length - 1));
}
