import { expect } from 'chai';
import type { Notices } from '../../../../../machines/actor-system/shard/responses/notices.ts';
import { experiment } from '../../../../../src/tools/simulation/experiment.ts';
import { actors } from '../../../../../src/tools/simulation/protocols/actors/actors.ts';
import { isLong } from '../../../../long.ts';
import { patch } from '../support/actor-bugs.ts';
import { prototypeOf } from '../support/growth-bugs.ts';
import { firstViolation } from '../support/seek-seeds.ts';

const SYSTEMS = [{ mode: 'durable' }, { mode: 'raft' }, { mode: 'postgres' }];
const SEEDS = isLong ? 300 : SYSTEMS.length;

const run = (seed: number) =>
  experiment({
    protocol: actors,
    seed,
    settings: { erasures: true, ...SYSTEMS[(seed - 1) % SYSTEMS.length] },
  });

describe('the simulation of erasures', () => {
  for (let seed = 1; seed <= SEEDS; seed++)
    it(`violates no invariant with seed ${seed}`, async () => {
      expect((await run(seed)).counts.erasures).to.be.above(0);
    });

  it('finds the planted bug: an erasure leaves the dead letters', async () => {
    using _planted = patch(await prototypeOf<Notices>('shard/responses/notices', 'Notices'), { erase() {} });
    await firstViolation(
      { suite: 'erasures', what: 'kept dead letters', invariant: 'Erased actors leave nothing' },
      run,
    );
  });
});
