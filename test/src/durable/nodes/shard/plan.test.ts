import { expect } from 'chai';
import { planMoves } from '../../../../../src/durable/shard/executors/partition-plan.ts';
import fc from '../../../../fast-check.ts';

const EXECUTORS = Array.from({ length: 10 }, (_, number) => ({ number }));
type Owner = (typeof EXECUTORS)[number] | 'free' | 'releasing';

describe('planMoves', () => {
  it('evens out any assignment, and moves only the partitions that must move', async () => {
    const owners = fc.array(fc.constantFrom<Owner>('free', 'releasing', ...EXECUTORS), {
      minLength: 1,
      size: 'medium',
    });
    const property = fc.property(
      owners,
      fc.shuffledSubarray(EXECUTORS, { minLength: 1 }),
      (start, executors) => {
        const current = [...start];
        const released: number[] = [];
        for (let round = 0; round < 3; round++) {
          const { assignments, releases } = planMoves(
            current,
            executors,
            (partition) => executors[partition % 3],
          );
          for (const [partition, owner] of current.entries())
            if (owner === 'releasing') current[partition] = 'free';
          for (const { partition, executor } of assignments) current[partition] = executor;
          for (const { partition } of releases) current[partition] = 'releasing';
          released.push(...releases.map(({ partition }) => partition));
        }
        const countsIn = (list: Owner[]) =>
          executors.map((executor) => list.filter((owner) => owner === executor).length);
        const counts = countsIn(current);
        expect(counts.reduce((sum, count) => sum + count)).to.equal(start.length);
        expect(Math.max(...counts) - Math.min(...counts)).to.be.at.most(1);
        const sorted = (list: number[]) => list.toSorted((a, b) => b - a);
        const keepable = sorted(countsIn(start)).map((count, rank) => Math.min(count, sorted(counts)[rank]!));
        const owned = start.filter((owner) => typeof owner === 'object').length;
        expect(released.length).to.equal(owned - keepable.reduce((sum, count) => sum + count));
      },
    );
    await fc.assert(property, { numRuns: 300 });
  });

  it('releases everything if no executor may run partitions', () => {
    const [executor] = EXECUTORS;
    expect(planMoves([executor!, 'free'], [], () => undefined)).to.deep.equal({
      assignments: [],
      releases: [{ partition: 0, executor }],
    });
  });
});
