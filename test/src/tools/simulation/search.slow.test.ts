import type { Lists } from '../../../../src/durable/shard/queries/lists.ts';
import type { ActorIndex } from '../../../../src/durable/shard/state/actor-index.ts';
import { protocol as actors } from '../../../../src/protocols/durable/definition.ts';
import { experiment } from '../../../../src/tools/simulation/experiment.ts';
import { seeds } from '../../../seeds.ts';
import { patch } from './support/actor-bugs.ts';
import { prototypeOf } from './support/growth-bugs.ts';
import { firstViolation, type SeedSearch } from './support/seek-seeds.ts';

const SYSTEMS = [{ mode: 'durable' }, { mode: 'postgres' }, { mode: 'raft', partitioned: true }];

const run = (seed: number) =>
  experiment({ protocol: actors, seed, settings: { search: true, ...SYSTEMS[(seed - 1) % SYSTEMS.length] } });
const seek = (what: string, invariant: string, plant: SeedSearch['plant']) =>
  firstViolation({ suite: 'search', what, invariant, plant }, run);

describe('the simulation of searches by attribute', () => {
  for (const seed of seeds(2, 300)) it(`violates no invariant with seed ${seed}`, () => run(seed));

  it('finds the planted bug: a page of a search omits finished actors', async () => {
    const lists = await prototypeOf<Lists>('shard/queries/lists', 'Lists');
    const { page } = lists;
    const plant = () =>
      patch(lists, {
        page(this: Lists, filter, from, countMax) {
          return page.call(this, filter.terms ? { ...filter, status: 'active' } : filter, from, countMax);
        },
      });
    await seek('omitted actors', 'A search is complete', plant);
  });

  it('finds the planted bug: a transition that changes only attributes does not store them', async () => {
    const index = await prototypeOf<ActorIndex>('shard/state/actor-index', 'ActorIndex');
    const plant = () => patch(index, { replaceTerms() {} });
    await seek('attributes that are not stored', 'The attributes match the actors', plant);
  });
});
