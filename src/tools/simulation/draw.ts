import { derivedRandom } from '../../../actors/hosts/simulated/seed.ts';
import type { Fault, WorldChanges } from './faults/fault.ts';
import { FAULT_NAMES, FAULTS, type FaultName, type Strengths } from './faults/index.ts';

/** Maps a fault to the other faults that it disables. */
const EXCLUDES: Readonly<Partial<Record<FaultName, readonly FaultName[]>>> = {
  volatile: [
    'amnesia',
    'repeated-amnesia',
    'torn',
    'rot',
    'half-flush',
    'slow-disk',
    'restore',
    'slow-world',
  ],
  members: ['restore', 'slow-world'],
};

/**
 * Draws a random subset of the `possible` faults for a seed, each with a strength (swarm testing: Groce et
 * al., ISSTA 2012). A fault in `requested` is always enabled, up to the given strength, or disabled if that
 * strength is 0. Each fault has its own random stream, so omitting a fault does not affect the others.
 * @param isShort Enables every fault that has moves, because the rounds of a short run draw their own mix of those.
 */
export function drawFaults(
  seed: number,
  possible: readonly FaultName[],
  requested: Strengths,
  isShort = false,
): Strengths {
  const strengths: Partial<Record<FaultName, number>> = {};
  for (const name of FAULT_NAMES) {
    const { probability, strengthMax, moves }: Fault = FAULTS[name];
    const random = derivedRandom(seed, 'fault', name);
    const isDrawn = random.next() < probability || (isShort && moves !== undefined);
    const share = 0.1 + 0.9 * random.next();
    const max = requested[name] ?? (isDrawn ? strengthMax : 0);
    if (max > 0 && possible.includes(name)) strengths[name] = share * max;
  }
  for (const [name, others] of Object.entries(EXCLUDES) as [FaultName, readonly FaultName[]][])
    if (strengths[name] !== undefined) for (const other of others) delete strengths[other];
  return strengths;
}

/** Returns the fault among `enabled` that disables the fault `name`, if there is one. */
export function faultThatExcludes(name: FaultName, enabled: readonly FaultName[]): FaultName | undefined {
  return enabled.find((other) => EXCLUDES[other]?.includes(name));
}

/** Returns how long faults are injected: for `faultPhaseMs`, plus the time that the slowest of these faults takes. */
export function faultPhaseMsWith(faultPhaseMs: number, strengths: Strengths): number {
  const slow = FAULT_NAMES.filter((name) => (FAULTS[name] as Fault).takesTime);
  return faultPhaseMs + Math.max(...slow.map((name) => strengths[name] ?? 0));
}

/** Returns the host options that these faults require. */
export function drawWorld(seed: number, strengths: Strengths): WorldChanges {
  let world: WorldChanges = {};
  for (const name of FAULT_NAMES) {
    const strength = strengths[name];
    const { world: make }: Fault = FAULTS[name];
    if (strength === undefined || make === undefined) continue;
    const changes = make(strength, derivedRandom(seed, 'world', name));
    world = {
      ...world,
      ...changes,
      network: { ...world.network, ...changes.network },
      disk: { ...world.disk, ...changes.disk },
    };
  }
  return world;
}
