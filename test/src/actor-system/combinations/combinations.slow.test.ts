import { expect } from 'chai';
import fc from '../../../fast-check.ts';
import { seeds } from '../../../seeds.ts';
import { deaf, filler, forwarding, job, sink } from './machines.ts';
import { violationsOf } from './operator.ts';
import { scenarios } from './scenarios.ts';
import { useMachines } from './worlds.ts';

describe('trees of functions under random failures, retries, pauses, cancellations, deploys and restores', () => {
  useMachines({ filler, job, forwarding, deaf, sink });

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
