import { expect } from 'chai';
import { protocol as actors } from '../../../../src/protocols/durable/definition.ts';
import { experiment } from '../../../../src/tools/simulation/experiment.ts';
import { isLong } from '../../../long.ts';
import { type Counts, reachSituations } from './support/seek-seeds.ts';

/** In this seed, a failure could be reported twice, and the second report reached an actor after its retry. */
const DELAYS_A_FAILURE = 88;
const SEEDS_MIN = isLong ? 500 : 12;

async function run(seed: number): Promise<Counts> {
  const { counts } = await experiment({ protocol: actors, seed, settings: { partitioned: false } });
  if (counts.listings === undefined && counts.restores === undefined)
    expect(counts.senders, 'senders').to.be.at.least(3);
  return counts;
}

describe('simulated actor systems', () => {
  it('violate no invariant, and reach every counted situation', async () => {
    await run(DELAYS_A_FAILURE);
    const situations = ['durable', 'raft', 'paxos'];
    await reachSituations(
      { suite: 'actor-situations', seedsMin: SEEDS_MIN, situations, requiresCounted: true },
      run,
    );
  });
});
