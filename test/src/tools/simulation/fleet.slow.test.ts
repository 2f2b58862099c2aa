import { expect } from 'chai';
import { SharedTime } from '../../../../actors/hosts/hosted/shared-time.ts';
import { Probation } from '../../../../machines/actor-system/shard/probation/probation.ts';
import { Fitness } from '../../../../src/actor-system/backends/postgres/member/fitness.ts';
import { Newcomers } from '../../../../src/actor-system/backends/postgres/member/newcomers.ts';
import { experiment } from '../../../../src/tools/simulation/experiment.ts';
import { actors } from '../../../../src/tools/simulation/protocols/actors/actors.ts';
import { isLong } from '../../../long.ts';
import { patch } from './support/actor-bugs.ts';

const CLEAN_SEEDS = isLong ? 2000 : 16;
const SEEDS_MAX = 100;
const TROUBLES = ['oneCannotCommit', 'noneCanCommit', 'crashLoop', 'poison', 'wrongClock'];

const { update } = Fitness.prototype;
/** Each search starts at a seed that has revealed the bug. */
const BUGS = [
  {
    what: 'a shard that keeps dying runs its work as usual',
    invariant: 'Code that kills its process is set aside',
    firstSeed: 3,
    plant: () => patch(Probation.prototype, { admitLoad: (_actor, load) => load(), admits: () => true }),
  },
  {
    what: 'a process that cannot commit keeps its shards',
    invariant: 'Healthy actors answer while one process is healthy',
    firstSeed: 5,
    plant: () => patch(Fitness.prototype, { update() {} }),
  },
  {
    what: 'a process takes shards again as soon as it has given them up',
    invariant: 'Shards do not circulate',
    firstSeed: 7,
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
    firstSeed: 36,
    plant: () => patch(Newcomers.prototype, { note() {} }),
  },
  {
    what: 'each process follows its own clock',
    invariant: 'A wrong clock stays with its process',
    firstSeed: 14,
    plant: () => patch(SharedTime.prototype, { confine() {} }),
  },
];

const run = (seed: number) => experiment({ protocol: actors, seed, settings: { fleet: true } });

describe('the simulation of a fleet with a bad member', function () {
  this.timeout(3_600_000);

  for (const { what, invariant, firstSeed, plant } of BUGS)
    it(`finds the planted bug: ${what}`, async () => {
      using _planted = plant();
      for (let seed = firstSeed; seed < firstSeed + SEEDS_MAX; seed++) {
        const error = await run(seed).catch((thrown) => thrown);
        if (error.invariant !== invariant) continue;
        if (seed > firstSeed) console.log(`      the first seed is now ${seed}`);
        return;
      }
      expect.fail('no seed has found the bug');
    });

  it('violates no invariant, and reaches every kind of trouble', async () => {
    const missing = new Set(TROUBLES);
    for (let seed = 1; seed <= CLEAN_SEEDS || (missing.size > 0 && seed <= SEEDS_MAX); seed++) {
      const { counts } = await run(seed).catch((cause: unknown) => {
        throw new Error(`seed ${seed}: ${cause}`, { cause });
      });
      for (const name of Object.keys(counts)) missing.delete(name);
    }
    expect([...missing]).to.deep.equal([]);
  });
});
