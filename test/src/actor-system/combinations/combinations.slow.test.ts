import { expect } from 'chai';
import { CLIENT_CODE } from '../../../../src/tools/simulation/protocols/actors/worlds/actor-world.ts';
import fc from '../../../fast-check.ts';
import { seeds } from '../../../seeds.ts';
import { deaf, forwarding, job, sink } from './machines.ts';
import { violationsOf } from './operator.ts';
import { scenarios } from './scenarios.ts';

const MACHINES = { job, forwarding, deaf, sink };

describe('trees of functions under random failures, retries, pauses, cancellations, deploys and restores', () => {
  before(() => Object.assign(CLIENT_CODE.machines, MACHINES));
  after(() => {
    for (const name of Object.keys(MACHINES)) delete CLIENT_CODE.machines[name];
  });

  for (const [mode, storage, count] of [
    ['durable', 'a folder', 150],
    ['postgres', 'PostgreSQL', 40],
  ] as const)
    it(`keep the promises of the manual on ${storage}`, async () => {
      for (const seed of seeds(count, 10 * count)) {
        const property = fc.asyncProperty(scenarios, async (scenario) => {
          expect((await violationsOf(scenario, mode, seed)).join('\n')).to.equal('');
        });
        await fc.assert(property, { seed, numRuns: 1, unbiased: true });
      }
    });
});
