import { expect } from 'chai';
import { seededRandom } from '../../../../actors/core/world.ts';
import {
  defaultKeyCount,
  KEY_COUNT,
  makeWorkload,
  uniform,
  zipfian,
} from '../../../../src/tools/bench/workload.ts';

const OPERATIONS = 500_000;

describe('benchmark workload', () => {
  it('spreads uniform requests evenly, and concentrates zipfian requests on a few keys', () => {
    const mostOften = [uniform(KEY_COUNT), zipfian(KEY_COUNT, seededRandom(1))].map((choice) => {
      const times = new Uint32Array(KEY_COUNT);
      for (let operation = 0; operation < OPERATIONS; operation++) times[choice(operation)]! += 1;
      return (
        times
          .sort()
          .subarray(-100)
          .reduce((sum, count) => sum + count) / OPERATIONS
      );
    });
    expect(mostOften[0]).to.equal(100 / KEY_COUNT);
    // The sum of 1/n^0.99 for n up to 100, divided by the same sum up to 100,000.
    expect(mostOften[1]).to.be.closeTo(0.414, 0.01);
  });

  it('has fewer keys by default if their values would exceed 100 MB', () => {
    expect([1, 100, 10_000].map(defaultKeyCount)).to.deep.equal([KEY_COUNT, KEY_COUNT, 10_000]);
  });

  it('generates distinct 16-byte keys, all of which the uniform distribution visits', () => {
    for (const count of [10, 7919, 123_457]) {
      const { keyCount, key } = makeWorkload(count);
      const choice = uniform(keyCount);
      const keys = new Set(Array.from({ length: count }, (_, operation) => key(choice(operation))));
      expect(keys.size).to.equal(count);
      expect([...keys].every((text) => /^key-[0-9]{12}$/.test(text))).to.equal(true);
    }
  });
});
