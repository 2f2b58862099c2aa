import { COMMON_FAULTS, FILE_LOSSES } from '../../tools/simulation/experiment-defaults.ts';
import type { SimulatedProtocol } from '../../tools/simulation/system.ts';
import { ActorExperiment } from './actor-experiment.ts';
import { ACTOR_EXPERIMENT_RULE, settingsOf } from './settings.ts';

/** The sizes of a partitioned system. Large ones have a low weight, because they take longer to simulate. */
const HOSTS: readonly number[] = [1, 10, 38, 6, 4, 1, 1, 1, 2].flatMap((weight, index) =>
  Array<number>(weight).fill(index + 1),
);

/** Simulates actor systems. The seed determines whether a system is durable or replicated. */
export const protocol: SimulatedProtocol = {
  name: 'actors',
  // A shard has the only copy of its actors.
  faults: COMMON_FAULTS.filter((name) => !FILE_LOSSES.includes(name)),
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
  // Longer than the troubles of a fleet last and the checks wait for lost reports, so that a failure names the
  // violated invariant instead of timing out.
  recoveryMsMax: 90_000,
  sizes: (_faults, run) => (run && settingsOf(run.seed, run.settings).partitioned ? HOSTS : [2, 3, 3, 3]),
  settings: ACTOR_EXPERIMENT_RULE,
  workloads: [
    'addressing',
    'retries',
    'deploys',
    'operator',
    'retention',
    'partitioned',
    'chains',
    'restores',
  ],
  create: (options) => new ActorExperiment(options),
};
