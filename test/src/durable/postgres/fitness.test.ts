import { expect } from 'chai';
import type { Clock } from '../../../../actors/core/world.ts';
import { SynodError } from '../../../../actors/support/errors.ts';
import { Fitness } from '../../../../src/durable/backends/fleet/leases/fitness.ts';

describe('the fitness of a member with a short lease', () => {
  it('outlasts the error that a requester still shows while it pauses after an outage', () => {
    let nowMs = 0;
    const fitness = new Fitness(300, { now: () => nowMs } as Clock);
    const results = [0, 500, 1000].map((ms) => {
      nowMs = ms;
      fitness.update(new SynodError('SYNOD_POSTGRES_UNAVAILABLE', 'down'), true, false);
      return fitness.isFit;
    });
    expect(results).to.deep.equal([true, true, false]);
  });
});
