import { expect } from 'chai';
import { seeds } from '../seeds.ts';
import { firstViolation } from '../src/tools/simulation/support/seek-seeds.ts';
import { FIXED_BUGS } from './support/operator/fixed-bugs.ts';
import { simulateOutages } from './support/operator/outage-operator.ts';

describe('an operator whose hosts keep going down', () => {
  for (const protocol of ['raft', 'paxos'] as const) {
    it(`is served by ${protocol} whenever a majority of intact voters is running`, async () => {
      for (const seed of seeds(3, 500)) await simulateOutages(protocol, seed);
    });
  }

  it('produces the same simulated run for the same seed', async () => {
    expect(await simulateOutages('raft', 1)).to.deep.equal(await simulateOutages('raft', 1));
  });

  for (const bug of FIXED_BUGS) {
    it(`exposes the planted bug: ${bug.what}`, async () => {
      await firstViolation({ suite: 'outages', ...bug }, (seed) => simulateOutages('raft', seed));
    });
  }
});
