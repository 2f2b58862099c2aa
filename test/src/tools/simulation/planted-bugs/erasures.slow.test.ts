import { expect } from 'chai';
import type { Notices } from '../../../../../src/durable/shard/responses/notices.ts';
import { protocol as actors } from '../../../../../src/protocols/durable/definition.ts';
import { experiment } from '../../../../../src/tools/simulation/experiment.ts';
import { seeds } from '../../../../seeds.ts';
import { patch } from '../support/actor-bugs.ts';
import { prototypeOf } from '../support/growth-bugs.ts';
import { firstViolation } from '../support/seek-seeds.ts';

const SYSTEMS = [{ mode: 'durable' }, { mode: 'raft' }, { mode: 'postgres' }];

const run = (seed: number) =>
  experiment({
    protocol: actors,
    seed,
    settings: { erasures: true, ...SYSTEMS[(seed - 1) % SYSTEMS.length] },
  });

describe('the simulation of erasures', () => {
  for (const seed of seeds(SYSTEMS.length, 300))
    it(`violates no invariant with seed ${seed}`, async () => {
      expect((await run(seed)).counts.erasures).to.be.above(0);
    });

  it('finds the planted bug: an erasure leaves the dead letters', async () => {
    const plant = async () =>
      patch(await prototypeOf<Notices>('shard/responses/notices', 'Notices'), { erase() {} });
    await firstViolation(
      { suite: 'erasures', what: 'kept dead letters', invariant: 'Erased actors leave nothing', plant },
      run,
    );
  });
});
