import { expect } from 'chai';
import { Span } from '../../../../actors/encoding/span.ts';
import { BLOCK_KEYS_MAX, SortedKeys } from '../../../../actors/storage/cache/sorted-keys.ts';
import { callsDuring } from '../../../calls-during.ts';

const keyOf = (number: number): string => String(number).padStart(6, '0');
const spanOf = (number: number): Span => new Span(Buffer.from(keyOf(number)));
const comparisonsOf = (work: () => void): number => callsDuring([[Span.prototype, 'compare']], work);

const ORDERS: Record<string, (index: number, count: number) => number> = {
  ascending: (index) => index,
  descending: (index, count) => count - 1 - index,
  scattered: (index, count) => (index * 7919) % count,
};

function filled(count: number, order = ORDERS.scattered!): SortedKeys {
  const keys = new SortedKeys();
  for (let index = 0; index < count; index++) keys.add(spanOf(order(index, count)));
  return keys;
}

describe('SortedKeys', () => {
  for (const [name, order] of Object.entries(ORDERS)) {
    it(`yields ${name} keys in order, from any start`, () => {
      const count = BLOCK_KEYS_MAX + 1000;
      const keys = filled(count, order);
      for (const start of [count, count - 700, 0]) {
        const expected = Array.from({ length: count - start }, (_, index) => keyOf(start + index));
        expect([...keys.from(spanOf(start))].join()).to.equal(expected.join());
      }
    });
  }

  it('yields every key once if other scans run between the steps of a scan', () => {
    const keys = filled(3000);
    const found: string[] = [];
    for (const key of keys.from(spanOf(1500))) {
      const other = (found.push(key) * 31) % 3000;
      expect(keys.from(spanOf(other)).next().value).to.equal(keyOf(other));
    }
    expect(found).to.deep.equal(Array.from({ length: 1500 }, (_, index) => keyOf(1500 + index)));
  });

  it('does not sort keys that no scan reads', () => {
    expect(comparisonsOf(() => filled(5000))).to.equal(0);
  });

  it('leaves a scan at most one block to split, however many keys were added', () => {
    const keys = filled(6 * BLOCK_KEYS_MAX);
    expect(comparisonsOf(() => keys.from(spanOf(0)).next())).to.be.below(3 * BLOCK_KEYS_MAX);
  });
});
