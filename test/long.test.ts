import { expect } from 'chai';
import fc from './fast-check.ts';
import { isLong, matrix } from './long.ts';

describe('a matrix of real tests', () => {
  it('has each value of each dimension, and in a long run each combination', async () => {
    const dimension = fc.uniqueArray(fc.nat(), { minLength: 1, maxLength: 4 });
    await fc.assert(
      fc.property(dimension, dimension, (first, second) => {
        const rows = matrix(first, second);
        expect(new Set(rows.map(([value]) => value))).to.deep.equal(new Set(first));
        expect(new Set(rows.map(([, value]) => value))).to.deep.equal(new Set(second));
        expect(new Set(rows.map(String)).size).to.equal(
          isLong ? first.length * second.length : Math.max(first.length, second.length),
        );
      }),
    );
  });
});
