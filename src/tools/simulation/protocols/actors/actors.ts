import { FAULT_NAMES } from '../../faults/index.ts';
import type { SimulatedProtocol } from '../../system.ts';
import { FILE_LOSSES } from '../experiment-defaults.ts';
import { ActorExperiment } from './actor-experiment.ts';
import { ACTOR_EXPERIMENT_RULE } from './settings.ts';

/** Simulates actor systems. The seed determines whether a system is durable or replicated. */
export const actors: SimulatedProtocol = {
  name: 'actors',
  // A shard has the only copy of its actors, and the number of shards is fixed.
  faults: FAULT_NAMES.filter((name) => name !== 'members' && !FILE_LOSSES.includes(name)),
  steps: [
    'submitted',
    'replies',
    'updates',
    'forward',
    'fromProgram',
    'appendEntries',
    'appended',
    'p2a',
    'p2b',
  ],
  // Longer than the checks wait for lost reports, so that a failure names the violated invariant instead of
  // timing out.
  recoveryMsMax: 30_000,
  sizes: () => [2, 3, 3, 3],
  settings: ACTOR_EXPERIMENT_RULE,
  workloads: ['addressing', 'retries', 'deploys', 'operator', 'retention'],
  create: (options) => new ActorExperiment(options),
};
