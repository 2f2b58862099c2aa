import { createHash } from 'node:crypto';
import { expect } from 'chai';
import { commonRuns } from '../../../../../src/durable/data/patches/common-runs.ts';

const SIZE = 65_536;
const LENGTHS = [256, 24];

const noise = (seed: string): Uint8Array =>
  createHash('shake128', { outputLength: SIZE }).update(seed).digest();

describe('commonRuns', () => {
  for (const [title, previous, next] of [
    ['random bytes', noise('previous'), noise('next')],
    ['two symbols', noise('previous').map((byte) => byte & 1), noise('next').map((byte) => byte & 1)],
    ['one repeated byte', new Uint8Array(SIZE), new Uint8Array(SIZE).fill(1)],
  ] as const)
    it(`reads each item less than twice if a list of ${title} has changed entirely`, () => {
      let reads = 0;
      const counted = new Proxy(previous, {
        get(target, key) {
          reads += 1;
          return Reflect.get(target, key);
        },
      });
      commonRuns(counted, next, LENGTHS);
      expect(reads / SIZE).to.be.below(2);
    });

  it('finds the rest of a list that has lost a third at its front and gained as much at its end', () => {
    const [previous, next] = [noise('previous'), noise('next')];
    next.set(previous.subarray(20_000));
    const runs = commonRuns(previous, next, LENGTHS);
    expect(runs.reduce((sum, { length }) => sum + length, 0)).to.equal(SIZE - 20_000);
  });

  for (const distance of [40, 200, 5000])
    it(`finds all unchanged parts between edits that are ${distance} items apart`, () => {
      const previous = noise('previous');
      const next = previous.map((byte, index) => (index % distance === 0 ? ~byte : byte));
      const found = commonRuns(previous, next, LENGTHS).reduce((sum, { length }) => sum + length, 0);
      expect(SIZE - found).to.be.below(SIZE / distance + LENGTHS[1]!);
    });
});
