import { expect } from 'chai';
import type { MemberRow, View } from '../../../../src/durable/backends/fleet/database.ts';
import { planOf, receiversOf } from '../../../../src/durable/backends/fleet/leases/plan.ts';
import fc from '../../../fast-check.ts';

const member = (id: string, rank: number | null, isLeaving = false): MemberRow => ({
  id,
  release: rank === null ? null : `release ${rank}`,
  rank,
  isLeaving,
});

const viewOf = (members: readonly MemberRow[], owners: readonly (string | null | undefined)[]): View => ({
  members,
  shards: owners.map((owner) => ({ owner: owner ?? null, token: null, run: 0, sequence: 0 })),
});

/** Some owners are not among the members, because their leases have ended. */
const viewsWith = (ranks: fc.Arbitrary<number | null>): fc.Arbitrary<View> =>
  fc
    .tuple(
      fc.array(fc.tuple(ranks, fc.nat(5)), { maxLength: 6 }),
      fc.array(fc.option(fc.nat(7)), { minLength: 1, maxLength: 40, size: 'max' }),
    )
    .map(([members, owners]) =>
      viewOf(
        members.map(([rank, chance], index) => member(`m${index}`, rank, chance === 0)),
        owners.map((owner) => (owner === null ? null : `m${owner}`)),
      ),
    );
const anyViews = viewsWith(fc.option(fc.nat(2)));

const holds = (views: fc.Arbitrary<View>, check: (view: View) => void): Promise<void> =>
  fc.assert(fc.property(views, check), { numRuns: 300 });

describe('the plan for the shards on PostgreSQL', () => {
  it('assigns every shard, and moves shards only to the latest release that stays', async () => {
    await holds(anyViews, (view) => {
      const staying = view.members.filter(({ rank, isLeaving }) => rank !== null && !isLeaving);
      const latest = Math.max(...staying.map(({ rank }) => rank!));
      for (const [shard, id] of planOf(view).entries()) {
        const planned = staying.find((other) => other.id === id);
        expect(planned === undefined).to.equal(staying.length === 0);
        if (planned !== undefined && id !== view.shards[shard]!.owner) expect(planned.rank).to.equal(latest);
      }
    });
  });

  it('shares the shards evenly among the members of one release', async () => {
    await holds(viewsWith(fc.constant(1)), (view) => {
      const plan = planOf(view);
      const counts = receiversOf(view).map(({ id }) => plan.filter((other) => other === id).length);
      expect(Math.max(...counts) - Math.min(...counts)).to.be.at.most(1);
    });
  });

  it('moves nothing once it is carried out', async () => {
    await holds(anyViews, (view) => {
      const plan = planOf(view);
      expect(planOf(viewOf(view.members, plan))).to.deep.equal(plan);
    });
  });

  it('does not depend on the order of the members', async () => {
    await holds(anyViews, (view) => {
      expect(planOf({ ...view, members: view.members.toReversed() })).to.deep.equal(planOf(view));
    });
  });

  it('gives the first process of a deploy its even share, and leaves the rest where it is', () => {
    const view = viewOf([member('a', 1), member('b', 1), member('c', 2)], [...'aaabbb']);
    expect(planOf(view).join('')).to.equal('aacbbc');
  });
});
