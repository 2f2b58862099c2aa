import { expect } from 'chai';
import { MemoryJournal } from '../../../../../actors/storage/memory-journal.ts';
import { Reads } from '../../../../../src/durable/shard/storage/reads.ts';

describe('the check of reads', () => {
  async function checkedReads(): Promise<Reads> {
    const journal = new MemoryJournal();
    const writes = [1, 2].map((number) => ({ key: ['a', number], value: Uint8Array.of(number) }));
    await new Promise<void>((resolve) => journal.commit(writes, resolve));
    return new Reads(journal, () => {}, true);
  }

  it('is on in the tests', () => {
    expect(process.env.SYNOD_CHECK_READS).to.equal('1');
  });

  it('allows a record only in the turn of its probe, although the journal has them all', async () => {
    const reads = await checkedReads();
    const read = (number: number) => () => reads.journal.get(['a', number]);
    expect(reads.isReady(read(1))).to.equal(true);
    expect(read(1)).to.not.throw();
    for (const number of [2, 3]) expect(read(number)).to.throw('without a probe');
    reads.endTurn();
    expect(read(1)).to.throw('without a probe');
  });

  it('allows only the part of a range that a probe has read', async () => {
    const reads = await checkedReads();
    const first = () => reads.journal.range(['a']).next();
    const all = () => [...reads.journal.range(['a'])];
    expect(first).to.throw('without a probe');
    reads.isReady(first);
    expect(first).to.not.throw();
    expect(all).to.throw('without a probe');
    reads.isReady(all);
    expect([all().length, reads.journal.get(['a', 3])]).to.deep.equal([2, undefined]);
  });
});
