import { expect } from 'chai';
import { type ClusterState, defineProtocol, exploreSmallWorld } from 'synod/simulation';
import { derivedRandom } from '../../../../../actors/hosts/simulated/seed.ts';
import { seeds } from '../../../../seeds.ts';
import {
  CAUSES,
  FEATURES,
  type Profile,
  type SimulatedRun,
  simulateGenerated,
  viewsOf,
} from './generated-protocols.ts';

const STATES_MAX = 15_000;

/** Each profile stresses one thing that the runtime can do. Without `bound`, the exploration must miss states. */
const PROFILES: Record<string, Profile & { bound?: keyof SimulatedRun['bounds'] }> = {
  'shared turns': { causes: ['local', 'local', 'timer'], features: ['slowTurns'], bound: 'batches' },
  'messages during a flush': {
    causes: ['behind', 'early'],
    features: ['persists', 'slowDisks'],
    bound: 'overlaps',
  },
  'lost responses': { causes: ['send'], features: ['clientLoss'], bound: 'retries' },
  'overtaking requests': { causes: ['local'], features: ['reordering'], bound: 'reorders' },
  'crashes within turns': {
    causes: ['early', 'early', 'send', 'timer'],
    features: ['persists', 'slowDisks', 'crash'],
    bound: 'crashes',
  },
  draws: { causes: ['send', 'start'], features: ['draws'] },
  'concurrent timers': { causes: ['timer', 'timer', 'send'], features: [] },
};

/** Returns the states of a run that no exploration in any order reaches, or undefined if that is too large. */
async function missedIn({ protocol, bounds, states }: SimulatedRun): Promise<string[] | undefined> {
  const missing = new Set(states);
  function collect(state: ClusterState): void {
    const [first, second] = viewsOf(state);
    for (const views of [`${first}|${second}`, `${first}|`, `|${second}`]) missing.delete(views);
  }
  const { isWhole, found } = await exploreSmallWorld({
    ...bounds,
    protocol: defineProtocol({ ...protocol.definition, invariants: { collect } }),
    statesMax: STATES_MAX,
    // The rest of the exploration could only add states.
    isOver: () => missing.size === 0,
  });
  expect(found).to.equal(undefined);
  return isWhole || missing.size === 0 ? [...missing] : undefined;
}

async function expectCovered(
  count: number,
  simulate: (seed: number) => Promise<SimulatedRun>,
): Promise<void> {
  let [runs, discarded] = [0, 0];
  for (const seed of seeds(count, 20 * count)) {
    const run = await simulate(seed);
    const missed = await missedIn(run);
    runs += 1;
    if (missed === undefined) discarded += 1;
    expect(missed ?? [], JSON.stringify([run.bounds, run.reactions, [...run.states]])).to.deep.equal([]);
  }
  expect(discarded).to.be.at.most(Math.ceil(runs / 2));
}

describe('the model checker reaches every state of a simulated run', () => {
  for (const [name, { bound, ...profile }] of Object.entries(PROFILES)) {
    const simulate = (seed: number) => simulateGenerated(derivedRandom(seed, name), profile);
    it(`with ${name}`, () => expectCovered(20, simulate));

    if (bound !== undefined)
      it(`with ${name}, but not if ${bound} is 0`, async () => {
        for (let seed = 1; seed <= 50; seed++) {
          const run = await simulate(seed);
          if (
            run.bounds[bound] > 0 &&
            (await missedIn({ ...run, bounds: { ...run.bounds, [bound]: 0 } }))?.length
          )
            return;
        }
        expect.fail('no run needs that bound');
      });
  }

  it('with any combination of features and faults', () =>
    expectCovered(30, (seed) => {
      const random = derivedRandom(seed, 'combination');
      return simulateGenerated(random, {
        causes: CAUSES,
        features: FEATURES.filter(() => random.next() < 0.4),
      });
    }));
});
