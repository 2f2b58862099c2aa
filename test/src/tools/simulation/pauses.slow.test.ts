import type { Activation } from '../../../../src/durable/executor/activation/activation.ts';
import type { Family } from '../../../../src/durable/executor/instance/family.ts';
import type { Activations } from '../../../../src/durable/shard/activations/activations.ts';
import { protocol as actors } from '../../../../src/protocols/durable/definition.ts';
import { experiment } from '../../../../src/tools/simulation/experiment.ts';
import { seeds } from '../../../seeds.ts';
import { patch } from './support/actor-bugs.ts';
import { prototypeOf } from './support/growth-bugs.ts';
import { firstViolation, reachSituations } from './support/seek-seeds.ts';

const SYSTEMS = [
  { mode: 'durable' },
  { mode: 'raft', partitioned: false },
  { mode: 'paxos', partitioned: false },
  { partitioned: true },
  { mode: 'postgres' },
];
const SITUATIONS = [
  'heldEvents',
  'heldDelays',
  'heldResults',
  'heldAttempts',
  'heldFailures',
  'pausedReads',
  'pausedDeletions',
  'bulkPauses',
  'earlyResumptions',
  'crashes',
  'failovers',
  'executorCrashes',
];
const suite = 'pauses';

const run = (seed: number) =>
  experiment({ protocol: actors, seed, settings: { pauses: true, ...SYSTEMS[(seed - 1) % SYSTEMS.length] } });

describe('the simulation of pauses', () => {
  for (const seed of seeds(SYSTEMS.length, 300))
    it(`violates no invariant with seed ${seed}`, () => run(seed));

  it('reaches every situation', () =>
    reachSituations(
      { suite, seedsMin: 1, situations: SITUATIONS },
      async (seed) => (await run(seed)).counts,
    ));

  it('finds the planted bug: a promise runs again although its result is stored', async () => {
    const family = await prototypeOf<Family>('executor/instance/family', 'Family');
    const { complete } = family;
    const plant = () =>
      patch(family, {
        complete(this: Family, saved) {
          return complete.call(this, saved);
        },
      });
    await firstViolation(
      { suite, what: 'a repeated promise', invariant: 'A pause repeats no promise', plant },
      run,
    );
  });

  it('finds the planted bug: the executor of a paused actor receives its events', async () => {
    const activations = await prototypeOf<Activations>('shard/activations/activations', 'Activations');
    const { dispatch } = activations;
    const plant = () =>
      patch(activations, {
        dispatch(this: Activations, actor) {
          const { record, isPaused } = actor;
          if (isPaused) record!.isPaused = false;
          dispatch.call(this, actor);
          if (isPaused) record!.isPaused = true;
        },
      });
    await firstViolation(
      { suite, what: 'a dispatched event', invariant: 'A paused actor runs nothing', plant },
      run,
    );
  });

  it('finds the planted bug: an event overtakes an overdue delay', async () => {
    const activation = await prototypeOf<Activation>('executor/activation/activation', 'Activation');
    const plant = () => patch(activation, { timersDueBefore: () => [] });
    const invariant = 'Held inputs are processed once and in order';
    await firstViolation({ suite, what: 'an overtaken delay', invariant, plant }, run);
  });
});
