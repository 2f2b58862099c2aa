import { experiment } from '../../../../src/tools/simulation/experiment.ts';
import { actors } from '../../../../src/tools/simulation/protocols/actors/actors.ts';
import { isLong } from '../../../long.ts';
import { loadingOnDemand } from '../../../on-demand-journal.ts';

const NONE = {
  addressing: false,
  retries: false,
  deploys: false,
  operator: false,
  chains: false,
  restores: false,
};
const WORKLOADS = ['addressing', 'retries', 'deploys', 'operator', 'retention', 'chains', 'restores'];
const SEEDS = isLong ? 50 : 1;

describe('simulated actor systems whose journals load records on demand', () => {
  for (const [index, workload] of WORKLOADS.entries())
    it(`violate no invariant under the ${workload} workload`, async () => {
      // Actors are evicted immediately, so that most operations have to wait for records.
      const settings = { ...NONE, [workload]: true, mode: 'durable', idleMs: 1, inMemoryMax: 1 };
      for (let round = 0; round < SEEDS; round++) {
        const seed = 1 + index + round * WORKLOADS.length;
        const instruments = [loadingOnDemand(seed, { delayMsMax: 5 })];
        await experiment({ protocol: actors, seed, settings, instruments }).catch((cause: unknown) => {
          throw new Error(`seed ${seed}: ${cause}`, { cause });
        });
      }
    });
});
