import { expect } from 'chai';
import { seededRandom } from '../../../../actors/core/world.ts';
import { Span } from '../../../../actors/encoding/span.ts';
import { type KeyRange, RangeIndex } from '../../../../machines/replication/watches/range-index.ts';
import { seeds } from '../../../seeds.ts';

describe('an index of key ranges', () => {
  it('finds exactly the ranges that contain a key, while ranges come and go', () => {
    for (const seed of seeds(3, 100)) {
      const random = seededRandom(seed);
      const newKey = (): string =>
        Array.from({ length: random.integer(0, 3) }, () => 'ab\0'[random.integer(0, 2)]).join('');
      const index = new RangeIndex<KeyRange>();
      const ranges: KeyRange[] = [];
      for (let step = 0; step < 3000; step++) {
        ranges.push({ key: newKey(), isPrefix: random.next() < 0.5 });
        index.add(ranges.at(-1)!);
        if (ranges.length > 5) index.delete(ranges.splice(random.integer(0, ranges.length - 1), 1)[0]!);
        const key = newKey();
        const expected = ranges.filter((range) =>
          range.isPrefix ? key.startsWith(range.key) : key === range.key,
        );
        expect(index.matching(key)).to.have.members(expected);
        if (expected.length > 0) expect(index.mayMatch(new Span(Buffer.from(key)))).to.equal(true);
      }
    }
  });
});
