import { expect } from 'chai';
import type { SimulatedProtocolName } from '../../../../../src/tools/built-in-protocols.ts';
import { completed } from '../../../../../src/tools/simulation/search/schedule.ts';
import { examine } from '../../../../../src/tools/simulation/swarm/examine.ts';
import { isLong } from '../../../../long.ts';
import { Pins } from '../../../../pinned-seeds.ts';
import type { PlantedBug } from './planted-bugs.ts';
import searchForBug, { FAULT_PHASE_MS, type PinnedRun, soughtBugsOf } from './runs-until-found.ts';

/** Number of runs after which a planted bug counts as not found. */
const RUNS_MAX = 1000;

/**
 * Defines a test for each planted bug. A guided search must find a failing run, and that run must pass
 * without the bug. The search starts with the pinned run, except in long runs, which test the search itself.
 */
export function seekPlantedBugs(protocol: SimulatedProtocolName): void {
  describe(`a guided search of ${protocol} finds the planted bug:`, () => {
    for (const bug of soughtBugsOf(protocol)) {
      it(bug.what, () => seek(protocol, bug));
    }
  });
}

async function seek(
  protocol: SimulatedProtocolName,
  { what, experiment, firstSeeds }: PlantedBug,
): Promise<void> {
  const pins = new Pins<PinnedRun>(protocol);
  const pin = isLong ? undefined : pins.get(what);
  const found = await searchForBug({
    protocol,
    what,
    way: 'guided',
    seed: 1,
    firstSeeds,
    pin,
    runsMax: RUNS_MAX,
  });
  expect(found, `in ${RUNS_MAX} runs`).to.not.equal(undefined);
  // A TypeError would mean that the code which plants the bug is itself broken.
  expect(found!.failure.stack).to.not.match(/^TypeError/);
  const withoutBug = { faultPhaseMs: FAULT_PHASE_MS, ...experiment, instruments: [] };
  const { failure } = await examine({ ...withoutBug, ...completed(found!.schedule) });
  expect(failure?.message, 'without the bug').to.equal(undefined);
  if (!isLong) pins.update(what, found!.pin);
}
