import { protocol as actors } from '../../../../src/protocols/durable/definition.ts';
import { experiment } from '../../../../src/tools/simulation/experiment.ts';
import { loadingOnDemand } from '../../../on-demand-journal.ts';
import { seeds } from '../../../seeds.ts';

const NONE = {
  addressing: false,
  retries: false,
  deploys: false,
  operator: false,
  chains: false,
  restores: false,
};
const WORKLOADS = ['addressing', 'retries', 'deploys', 'operator', 'retention', 'chains', 'restores'];

describe('simulated actor systems whose journals load records on demand', () => {
  for (const [index, workload] of WORKLOADS.entries())
    it(`violate no invariant under the ${workload} workload`, async () => {
      // Actors are evicted immediately, so that most operations have to wait for records.
      const settings = { ...NONE, [workload]: true, mode: 'durable', idleMs: 1, inMemoryMax: 1 };
      for (const round of seeds(1, 50)) {
        const seed = round + index;
        const instruments = [loadingOnDemand(seed, { delayMsMax: 5 })];
        await experiment({ protocol: actors, seed, settings, instruments });
      }
    });
});
