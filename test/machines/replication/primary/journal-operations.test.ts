import { expect } from 'chai';
import { encodeKey } from '../../../../actors/encoding/key-bytes.ts';
import { compareKeys } from '../../../../actors/storage/cache/key-order.ts';
import type { JournalKey, JournalWrite } from '../../../../actors/storage/journal.ts';
import { MemoryJournal } from '../../../../actors/storage/memory-journal.ts';
import { ApplicationStore } from '../../../../machines/replication/application/application-store.ts';
import {
  applyToJournal,
  type JournalOperation,
  operationsOf,
  ReplicatedRecords,
} from '../../../../machines/replication/primary/journal-operations.ts';
import { journalKeyOf, recordKeyOf } from '../../../../machines/replication/primary/record-keys.ts';
import fc from '../../../fast-check.ts';

function openJournal() {
  const store = new ApplicationStore(new MemoryJournal(), 0, 'journal');
  const apply = (operation: JournalOperation) =>
    store.operations.run({ apply: applyToJournal as never }, operation);
  const records = new ReplicatedRecords(() => store.reader);
  const all = () => Array.from(records.range([]), ([key, value]) => [key, Buffer.from(value).toString()]);
  return { apply, records, all };
}

const put = (key: JournalKey, value: string): JournalWrite => ({ key, value: Buffer.from(value) });

describe('a journal stored as application state', () => {
  it('applies each transaction and returns the records in key order', () => {
    const { apply, records, all } = openJournal();
    expect(apply(['begin'])).to.equal(1);
    const writes = [put(['b', 10], 'ten'), put(['b', 9], 'nine'), put(['a'], 'a'), put(['c', 'x'], 'gone')];
    for (const operation of operationsOf(1, writes)) expect(apply(operation)).to.equal(true);
    for (const operation of operationsOf(1, [{ clear: ['c'] }, { key: ['a'], value: undefined }]))
      apply(operation);
    expect(all()).to.deep.equal([
      [['b', 9], 'nine'],
      [['b', 10], 'ten'],
    ]);
    expect(Array.from(records.range(['b'], ['b', 10]), ([key]) => key)).to.deep.equal([['b', 10]]);
    expect(records.get(['a'])).to.equal(undefined);
  });

  it('rejects writes from a previous run', () => {
    const { apply, all } = openJournal();
    apply(['begin']);
    const [late] = operationsOf(1, [put(['a'], 'late')]);
    expect(apply(['begin'])).to.equal(2);
    expect(apply(late!)).to.equal(false);
    expect(all()).to.deep.equal([]);
  });

  it('applies a large transaction atomically although it arrives in parts', () => {
    const { apply, all } = openJournal();
    const large = Array.from({ length: 3 }, (_, number) => put(['large', number], 'x'.repeat(3 * 1024 ** 2)));
    apply(['begin']);
    const parts = operationsOf(1, large);
    expect(parts).to.have.length(3);
    for (const part of parts.slice(0, 2)) apply(part);
    expect(all()).to.have.length(0);
    // The next leader never receives the remaining part.
    apply(['begin']);
    for (const part of operationsOf(2, large)) apply(part);
    expect(all()).to.have.length(3);
  });

  it('encodes keys reversibly and preserves their order', async () => {
    const part = fc.oneof(
      fc.string({ unit: 'grapheme', maxLength: 4 }),
      fc.constantFrom('\x00', '\x01', '\x01\x02', '\x00\x01', ''),
      fc.nat(),
      fc.constant(Number.MAX_SAFE_INTEGER),
    );
    const key = fc.array(part, { maxLength: 3 });
    await fc.assert(
      fc.property(key, key, (one, other) => {
        expect(journalKeyOf(recordKeyOf(one))).to.deep.equal(one);
        const [a, b] = [encodeKey(one), encodeKey(other)];
        const order = a < b ? -1 : Number(a > b);
        expect(Math.sign(compareKeys(recordKeyOf(one), recordKeyOf(other)))).to.equal(order);
      }),
    );
  });
});
