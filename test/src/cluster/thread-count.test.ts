import { expect } from 'chai';
import { defaultThreadCount } from '../../../src/cluster/start-on-threads.ts';

const MIB = 2 ** 20;

describe('the default number of threads', () => {
  it('leaves one processor to the callers, up to a maximum', () => {
    expect([1, 2, 4, 9, 96].map((processors) => defaultThreadCount(processors, 2 ** 40))).to.deep.equal([
      1, 1, 3, 8, 8,
    ]);
  });

  it("fits into a container's memory on a large host", () => {
    expect([128, 512, 1000, 2048].map((limit) => defaultThreadCount(64, limit * MIB))).to.deep.equal([
      1, 2, 3, 8,
    ]);
  });

  it('reads the limit of the container', () => {
    const { constrainedMemory } = process;
    try {
      process.constrainedMemory = () => 512 * MIB;
      expect(defaultThreadCount(64)).to.equal(2);
    } finally {
      process.constrainedMemory = constrainedMemory;
    }
  });
});
