import { SharedTime } from '../../../../actors/hosts/hosted/shared-time.ts';
import { Fitness } from '../../../../src/durable/backends/fleet/leases/fitness.ts';
import { Newcomers } from '../../../../src/durable/backends/fleet/leases/newcomers.ts';
import { Probation } from '../../../../src/durable/shard/probation/probation.ts';
import { protocol as actors } from '../../../../src/protocols/durable/definition.ts';
import { experiment } from '../../../../src/tools/simulation/experiment.ts';
import { isLong } from '../../../long.ts';
import { patch } from './support/actor-bugs.ts';
import { firstViolation, reachSituations } from './support/seek-seeds.ts';

const CLEAN_SEEDS_MIN = isLong ? 5000 : 8;
const TROUBLES = ['oneCannotCommit', 'noneCanCommit', 'stuckShard', 'crashLoop', 'poison', 'wrongClock'];

const { update } = Fitness.prototype;
const BUGS = [
  {
    what: 'a shard that keeps dying runs its work as usual',
    invariant: 'Code that kills its process is set aside',
    plant: () => patch(Probation.prototype, { admitLoad: (_actor, load) => load(), admits: () => true }),
  },
  {
    what: 'a process that cannot commit keeps its shards',
    invariant: 'Healthy actors answer while one process is healthy',
    plant: () => patch(Fitness.prototype, { update() {} }),
  },
  {
    what: 'a process takes shards again as soon as it has given them up',
    invariant: 'Shards do not circulate',
    plant: () =>
      patch(Fitness.prototype, {
        update(this: Fitness, error) {
          update.call(this, error, true, false);
        },
      }),
  },
  {
    what: 'every new process gets its share',
    invariant: 'A crash loop takes no shards from healthy processes',
    plant: () => patch(Newcomers.prototype, { note() {} }),
  },
  {
    what: 'each process follows its own clock',
    invariant: 'A wrong clock stays with its process',
    plant: () => patch(SharedTime.prototype, { confine() {} }),
  },
];

const run = (seed: number) => experiment({ protocol: actors, seed, settings: { fleet: true } });

describe('the simulation of a fleet with a bad member', () => {
  for (const bug of BUGS)
    it(`finds the planted bug: ${bug.what}`, async () => {
      await firstViolation({ suite: 'fleet', ...bug }, run);
    });

  it('violates no invariant, and reaches every kind of trouble', () =>
    reachSituations(
      { suite: 'fleet', seedsMin: CLEAN_SEEDS_MIN, situations: TROUBLES },
      async (seed) => (await run(seed)).counts,
    ));
});
