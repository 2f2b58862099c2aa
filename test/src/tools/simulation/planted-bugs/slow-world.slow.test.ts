import { expect } from 'chai';
import { SIMULATED_PROTOCOLS } from '../../../../../src/protocols/index.ts';
import { examine } from '../../../../../src/tools/simulation/swarm/examine.ts';
import { Pins, pinnedFirst } from '../../../../pinned-seeds.ts';
import { type FixedBug, only } from '../support/fixed-bugs/fixed-bug.ts';
import { PROGRESS_BUGS } from '../support/progress-bugs.ts';

const SEEDS_MAX = 60;

/** Returns the message of the violation that a seed finds, if any. */
async function failureOf({ protocol, tuning, patch, instrument }: FixedBug, seed: number) {
  using _ = patch?.();
  const { failure } = await examine({
    protocol: SIMULATED_PROTOCOLS[protocol],
    seed,
    nodes: 3,
    faults: only({ 'slow-world': 1000, ...tuning?.faults }),
    instruments: instrument === undefined ? [] : [instrument],
  });
  return failure?.message;
}

describe('seeded runs in a slow world find the planted bug:', () => {
  const pins = new Pins<number>('slow-world');
  const controls = new Map<string, Promise<string | undefined>>();
  for (const bug of PROGRESS_BUGS) {
    it(bug.what, async () => {
      const pin = pins.get(bug.what);
      for (const seed of pinnedFirst(pin === undefined ? [] : [pin], SEEDS_MAX)) {
        const failure = await failureOf(bug, seed);
        if (failure === undefined) continue;
        expect(failure).to.match(/^liveness|^data is sent once|not transferred|lost/);
        const { patch: _, instrument: __, ...withoutBug } = bug;
        const key = JSON.stringify([bug.protocol, bug.tuning, seed]);
        const control = controls.getOrInsertComputed(key, () => failureOf(withoutBug, seed));
        expect(await control, 'without the bug').to.equal(undefined);
        pins.update(bug.what, seed);
        return;
      }
      expect.fail(`${SEEDS_MAX} seeds have not found it`);
    });
  }
});
