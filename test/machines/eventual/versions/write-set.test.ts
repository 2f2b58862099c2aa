import { expect } from 'chai';
import { digestOf, isRanges, WriteSet } from '../../../../machines/eventual/versions/write-set.ts';
import fc from '../../../fast-check.ts';
import { held } from '../values.ts';

/** Lists the individual writes of a set. */
function writesOf(set: WriteSet): string[] {
  return set.ranges
    .flatMap(([origin, ...bounds]) => {
      const writes: string[] = [];
      for (let at = 0; at < bounds.length; at += 2) {
        for (let counter = bounds[at]!; counter <= bounds[at + 1]!; counter++)
          writes.push(`${origin} ${counter}`);
      }
      return writes;
    })
    .sort();
}

type Range = readonly [origin: number, from: number, to: number];

const range: fc.Arbitrary<Range> = fc
  .tuple(fc.constantFrom(0, 3), fc.integer({ min: 1, max: 40 }), fc.nat(6))
  .map(([origin, from, more]) => [origin, from, from + more]);

function writesIn([origin, from, to]: Range): string[] {
  return Array.from({ length: to - from + 1 }, (_, at) => `${origin} ${from + at}`);
}

/** Returns the writes of the ranges as a WriteSet and as a plain Set. */
function bothOf(ranges: readonly Range[]): [WriteSet, Set<string>] {
  const set = new WriteSet();
  for (const one of ranges) set.add(...one);
  return [set, new Set(ranges.flatMap(writesIn))];
}

describe('WriteSet', () => {
  it('contains exactly the added writes, regardless of their order', async () => {
    const writes = fc.array(fc.tuple(fc.constantFrom(0, 3), fc.integer({ min: 1, max: 12 })));
    await fc.assert(
      fc.property(writes, (list) => {
        const set = new WriteSet();
        for (const [origin, counter] of list) set.add(origin, counter);
        const expected = new Set(list.map(([origin, counter]) => `${origin} ${counter}`));
        expect(writesOf(set)).to.deep.equal([...expected].sort());
        expect(set.size).to.equal(expected.size);
        expect(isRanges(set.ranges)).to.equal(true);
        for (let counter = 1; counter <= 13; counter++)
          expect(set.has(3, counter)).to.equal(expected.has(`3 ${counter}`));
        let upTo = 0;
        while (expected.has(`0 ${upTo + 1}`)) upTo += 1;
        expect(set.upTo(0)).to.equal(upTo);
      }),
    );
  });

  it('agrees with a plain Set after overlapping ranges are added in any order', async () => {
    await fc.assert(
      fc.property(fc.array(range), fc.array(range, { maxLength: 3 }), (ranges, others) => {
        const [set, plain] = bothOf(ranges);
        const [other, otherPlain] = bothOf(others);
        expect(writesOf(set)).to.deep.equal([...plain].sort());
        expect(isRanges(set.ranges)).to.equal(true);
        for (const one of [...ranges, ...others])
          expect(set.has(...one)).to.equal(writesIn(one).every((write) => plain.has(write)));
        expect(set.includesRanges(other.ranges)).to.equal([...otherPlain].every((write) => plain.has(write)));
        expect(writesOf(set.minus(other))).to.deep.equal(
          [...plain].filter((write) => !otherPlain.has(write)).sort(),
        );
      }),
      { numRuns: 300 },
    );
  });

  it('fills the first available gaps of each origin until few enough ranges remain', async () => {
    const ranges = fc.array(range, { maxLength: 20, size: 'max' });
    await fc.assert(
      fc.property(ranges, fc.array(range), fc.integer({ min: 1, max: 4 }), (added, lacking, rangesMax) => {
        const [set, plain] = bothOf(added);
        const [everything] = bothOf([
          [0, 1, 50],
          [3, 1, 50],
        ]);
        const [lost, lostPlain] = bothOf(lacking);
        for (const [origin, ...bounds] of set.ranges) {
          const gaps: string[][] = [];
          for (let at = 2; at < bounds.length; at += 2)
            gaps.push(writesIn([origin!, bounds[at - 1]! + 1, bounds[at]! - 1]));
          const fillable = gaps.filter((gap) => !gap.some((write) => lostPlain.has(write)));
          for (const write of fillable.slice(0, Math.max(0, gaps.length + 1 - rangesMax)).flat())
            plain.add(write);
        }
        set.fillGaps(rangesMax, everything.minus(lost));
        expect(writesOf(set)).to.deep.equal([...plain].sort());
        expect(isRanges(set.ranges)).to.equal(true);
      }),
      { numRuns: 300 },
    );
  });

  it('lists the first ranges of each origin', () => {
    const set = new WriteSet([
      [0, 1, 2, 4, 4, 6, 9],
      [3, 5, 5],
    ]);
    expect(set.firstRanges(2)).to.deep.equal([
      [0, 1, 2, 4, 4],
      [3, 5, 5],
    ]);
  });

  it('implements union, intersection, difference and inclusion', async () => {
    await fc.assert(
      fc.property(held, held, (a, b) => {
        const inA = writesOf(a);
        const inB = writesOf(b);
        expect(writesOf(a.minus(b))).to.deep.equal(inA.filter((write) => !inB.includes(write)));
        expect(writesOf(a.meet(b))).to.deep.equal(inA.filter((write) => inB.includes(write)));
        expect(a.includes(b)).to.equal(inB.every((write) => inA.includes(write)));
        const both = new WriteSet(a.ranges);
        both.addAll(b);
        expect(writesOf(both)).to.deep.equal([...new Set([...inA, ...inB])].sort());
        expect(both.ranges).to.deep.equal(new WriteSet(both.ranges).ranges);
      }),
    );
  });

  it('covers a clock only if it contains all writes of that clock without a gap', () => {
    const set = new WriteSet([[1, 1, 5, 7, 9]]);
    expect(set.clock).to.deep.equal([1, 5]);
    expect([[], [1, 5], [1, 6], [1, 9], [2, 1]].map((clock) => set.covers(clock))).to.deep.equal([
      true,
      true,
      false,
      false,
      false,
    ]);
    set.add(1, 6);
    expect(set.clock).to.deep.equal([1, 9]);
  });

  it('has the same digest as another set exactly if the sets are equal', async () => {
    await fc.assert(
      fc.property(held, held, (a, b) => {
        const areEqual = JSON.stringify(a.ranges) === JSON.stringify(b.ranges);
        expect(digestOf(a.ranges) === digestOf(b.ranges)).to.equal(areEqual);
        expect(Number.isSafeInteger(digestOf(a.ranges))).to.equal(true);
      }),
    );
  });

  it('has ranges that isRanges distinguishes from malformed values', () => {
    for (const value of [
      undefined,
      {},
      [1],
      [[]],
      [[0, 1]],
      [[0, 1, 2, 3]],
      [[0, 2, 1]],
      [[0, 0, 1]],
      [[0, 1, 2, 3, 4]],
      [
        [1, 1, 1],
        [0, 1, 1],
      ],
      [
        [0, 1, 1],
        [0, 3, 3],
      ],
      [[-1, 1, 1]],
    ]) {
      expect(isRanges(value), JSON.stringify(value)).to.equal(false);
    }
  });
});
