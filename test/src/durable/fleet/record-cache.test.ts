import { expect } from 'chai';
import { encodeKey } from '../../../../actors/encoding/key-bytes.ts';
import type { JournalKey, JournalRequest } from '../../../../actors/storage/journal.ts';
import { MemoryJournal } from '../../../../actors/storage/memory-journal.ts';
import { RecordCache, rangesOf } from '../../../../src/durable/backends/fleet/journal/record-cache.ts';
import fc from '../../../fast-check.ts';

const parts = fc.constantFrom<string | number>(0, 1, 256, '', 'a', 'a\0', 'ab', 'é');
const below = (prefix: JournalKey, minLength: number): fc.Arbitrary<JournalKey> =>
  fc.array(parts, { minLength, maxLength: 2 }).map((rest) => [...prefix, ...rest]);
const keys = fc.constantFrom('t', 'tt').chain((table) => below([table], 0));
const writes = fc.array(
  fc.tuple(keys, fc.option(fc.uint8Array({ minLength: 1, maxLength: 1 }), { nil: undefined })),
  {
    maxLength: 40,
    size: 'max',
  },
);
const ranges = keys
  .map((key) => key.slice(0, 2))
  .chain((prefix) =>
    fc.record({
      prefix: fc.constant(prefix),
      from: fc.option(below(prefix, 1), { nil: undefined }),
      countMax: fc.constantFrom(1, 3, Number.POSITIVE_INFINITY),
    }),
  );
const requests: fc.Arbitrary<JournalRequest[]> = fc.array(fc.oneof(fc.record({ key: keys }), ranges));

function first<Item>(items: Iterable<Item>, count: number): Item[] {
  const taken: Item[] = [];
  for (const item of count === 0 ? [] : items) if (taken.push(item) === count) break;
  return taken;
}

describe('the record cache of a shard on PostgreSQL', () => {
  it('has all that was requested, and agrees with a complete journal on whatever it has after a commit', async () => {
    const property = fc.property(writes, requests, writes, requests, (stored, loaded, committed, others) => {
      const journal = new MemoryJournal();
      for (const [key, value] of stored) journal.disk.write({ key, value });
      const wanted = rangesOf(loaded);
      const cache = new RecordCache(
        wanted,
        wanted.map(({ start, end, countMax }) =>
          first(journal.disk.records.from(start), countMax)
            .filter(({ encoded }) => encoded < end)
            .map(({ encoded, value }) => ({ key: encoded, value })),
        ),
      );
      for (const request of loaded)
        if ('key' in request) expect(cache.has(request.key)).to.equal(true);
        else expect(cache.countPresent(request.prefix, request.from)).to.be.at.least(request.countMax);

      for (const [key, value] of committed) journal.disk.write({ key, value });
      cache.apply(new Map(committed.map(([key, value]) => [encodeKey(key), value])));
      for (const request of [...loaded, ...others]) {
        if ('key' in request) {
          if (cache.has(request.key)) expect(cache.get(request.key)).to.deep.equal(journal.get(request.key));
          else expect(() => cache.get(request.key)).to.throw('was read but not loaded');
          continue;
        }
        const { prefix, from } = request;
        const count = cache.countPresent(prefix, from);
        expect(first(cache.range(prefix, from), count)).to.deep.equal(
          first(journal.range(prefix, from), count),
        );
      }
    });
    await fc.assert(property, { numRuns: 200 });
  });
});
