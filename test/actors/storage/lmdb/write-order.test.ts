import { expect } from 'chai';
import type { JournalWrite } from '../../../../actors/storage/journal.ts';
import { packRun } from '../../../../actors/storage/lmdb/packed-transaction.ts';
import { writeOrderOf } from '../../../../actors/storage/lmdb/write-order.ts';
import fc from '../../../fast-check.ts';

function ordered<Write extends JournalWrite>(writes: readonly Write[]): Write[] {
  const starts = [...writeOrderOf(packRun(writes))];
  const given = starts.toSorted((a, b) => a - b);
  return starts.map((start) => writes[given.indexOf(start)]!);
}

describe('writeOrderOf', () => {
  const scattered = Array.from({ length: 1000 }, (_, index) => ({
    key: ['data', index % 3, `key ${1000 + ((index * 7919) % 1000)}`],
    value: undefined,
  }));

  it('sorts writes by key', () => {
    const keys = ordered(scattered).map(({ key }) => key.join());
    expect(keys).to.deep.equal(keys.toSorted());
  });

  it('keeps every write, and preserves the order of writes to the same key', async () => {
    const key = fc.array(fc.constantFrom('', 'a', 'aaaaaaa', 'ÿ', 0, 1), { minLength: 1, maxLength: 3 });
    await fc.assert(
      fc.property(fc.array(key, { maxLength: 400, size: 'max' }), (keys) => {
        const writes = keys.map((key, index) => ({
          key,
          index,
          value: index % 3 ? Buffer.of(1) : undefined,
        }));
        const byKey = (all: typeof writes) =>
          all
            .toSorted((a, b) => JSON.stringify(a.key).localeCompare(JSON.stringify(b.key)))
            .map(({ index }) => index);
        expect(byKey(ordered(writes))).to.deep.equal(byKey(writes));
      }),
    );
  });

  it('keeps the original order of a run that clears a prefix', () => {
    const writes = [...scattered, { clear: ['data'] }, ...scattered];
    expect(ordered(writes)).to.deep.equal(writes);
  });
});
