import { expect } from 'chai';
import { pack } from '../../../../actors/encoding/codec.ts';
import type { JournalWrite } from '../../../../actors/storage/journal.ts';
import { MemoryJournal } from '../../../../actors/storage/memory-journal.ts';
import {
  ACCEPTED_SLOTS_MAX,
  acceptedRecord,
  floorRecords,
  incarnationsRecord,
  loadAcceptorRecords,
  promiseRecord,
  REUSED_BYTES_MAX,
} from '../../../../machines/paxos/acceptor/acceptor-records.ts';
import { LOWEST_BALLOT, type Pvalue } from '../../../../machines/paxos/ballot.ts';
import { thrownBy } from '../../../errors.ts';
import { ballot, pvalue } from '../values.ts';

const BALLOT = ballot(2, 'a');

function journalWith(...writes: JournalWrite[]): MemoryJournal {
  const journal = new MemoryJournal();
  journal.commit(writes, () => {});
  return journal;
}

describe("the acceptor's records", () => {
  it('load as the state of a new acceptor if the journal is empty', () => {
    expect(loadAcceptorRecords(new MemoryJournal())).to.deep.equal({
      ballot: LOWEST_BALLOT,
      accepted: [],
      floor: 1,
      keptFrom: 1,
      idsBelow: undefined,
      incarnation: 0,
      incarnations: new Map(),
      hasLostJournal: false,
    });
  });

  it('round-trip the promise and the pvalues, sorted by slot', () => {
    const empty: Pvalue = { ballot: BALLOT, slot: 4, batch: [] };
    const many: Pvalue = {
      ballot: ballot(1, 'b'),
      slot: 2,
      batch: [new Uint8Array([1]), new Uint8Array([2, 3])],
    };
    const journal = journalWith(promiseRecord(BALLOT), acceptedRecord(empty), acceptedRecord(many));
    const { ballot: promised, accepted } = loadAcceptorRecords(journal);
    expect(promised).to.deep.equal(BALLOT);
    expect(
      accepted.map(({ batch, ...rest }) => ({ ...rest, batch: batch.map((chunk) => [...chunk]) })),
    ).to.deep.equal([
      { ballot: ballot(1, 'b'), slot: 2, batch: [[1], [2, 3]] },
      { ballot: BALLOT, slot: 4, batch: [] },
    ]);
  });

  it('form a ring in which a slot overwrites the slot `ACCEPTED_SLOTS_MAX` before it', () => {
    const journal = journalWith(
      promiseRecord(BALLOT),
      acceptedRecord(pvalue(BALLOT, 5, 1)),
      acceptedRecord(pvalue(BALLOT, 6, 2)),
      ...floorRecords(6, []),
      acceptedRecord(pvalue(BALLOT, 5 + ACCEPTED_SLOTS_MAX, 3)),
    );
    const { accepted } = loadAcceptorRecords(journal);
    expect(accepted.map(({ slot }) => slot)).to.deep.equal([6, 5 + ACCEPTED_SLOTS_MAX]);
    expect(journal.disk.size, 'the ballot, the floor and two ring records').to.equal(4);
  });

  it('omit the slots below the floor when loaded', () => {
    const journal = journalWith(
      promiseRecord(BALLOT),
      acceptedRecord(pvalue(BALLOT, 5, 1)),
      acceptedRecord(pvalue(BALLOT, 6, 2)),
      ...floorRecords(6, [pvalue(BALLOT, 5, 1)]),
    );
    const { accepted, floor } = loadAcceptorRecords(journal);
    expect(accepted.map(({ slot }) => slot)).to.deep.equal([6]);
    expect(floor).to.equal(6);
  });

  it('store `keptFrom`, which is valid only for the floor that it was written with', () => {
    const accepted = [4, 5, 6].map((slot) => acceptedRecord(pvalue(BALLOT, slot, slot)));
    const written = [promiseRecord(BALLOT), ...accepted, ...floorRecords(6, [pvalue(BALLOT, 4, 4)], 5)];
    const kept = loadAcceptorRecords(journalWith(...written));
    expect(kept).to.deep.include({ floor: 6, keptFrom: 5 });
    expect(kept.accepted.map(({ slot }) => slot)).to.deep.equal([5, 6]);
    // Raise the floor as an older version does, which retains nothing below the floor.
    const raised = loadAcceptorRecords(journalWith(...written, ...floorRecords(7, [])));
    expect(raised).to.deep.include({ floor: 7, keptFrom: 7, accepted: [] });
  });

  it('store the known incarnations, or the fact that the journal was lost', () => {
    const incarnations = new Map([['b', 2]]);
    const { hasLostJournal, ...alive } = loadAcceptorRecords(
      journalWith(incarnationsRecord(1, incarnations)),
    );
    expect(hasLostJournal).to.equal(false);
    expect(alive).to.deep.include({ incarnation: 1, incarnations });
    expect(loadAcceptorRecords(journalWith(incarnationsRecord(undefined, incarnations)))).to.deep.include({
      hasLostJournal: true,
      incarnation: 0,
      incarnations,
    });
  });

  it('are deleted below the floor if they are large, and left to be overwritten if they are small', () => {
    const large: Pvalue = { ballot: BALLOT, slot: 1, batch: [new Uint8Array(REUSED_BYTES_MAX)] };
    const small = pvalue(BALLOT, 2, 1);
    const deleted = floorRecords(3, [large, small]).filter(
      (write) => 'key' in write && write.value === undefined,
    );
    expect(deleted).to.have.length(1);
  });

  it('are rejected with `SYNOD_CORRUPT_RECORD` if they are malformed', () => {
    const broken: readonly JournalWrite[][] = [
      [acceptedRecord(pvalue(BALLOT, 1, 1))], // higher than the promised ballot
      [{ key: ['acceptor', 'ballot'], value: pack('round') }],
      [{ key: ['acceptor', 'ballot'], value: pack([-1, 'a']) }],
      [{ key: ['acceptor', 'floor'], value: pack('low') }],
      [{ key: ['acceptor', 'lives'], value: pack('many') }],
      [{ key: ['acceptor', 'lives'], value: pack(['many']) }],
      [{ key: ['acceptor', 'lives'], value: pack([1, 'a']) }],
      [{ key: ['acceptor', 'lives'], value: pack([1, ['a', -1]]) }],
      [promiseRecord(BALLOT), { key: ['accepted', 1], value: pack({ slot: 1 }) }],
      [promiseRecord(BALLOT), { key: ['accepted', 1], value: pack([1, 1, 'a', 'text']) }],
      [promiseRecord(BALLOT), { key: ['accepted', 1], value: pack([1.5, 1, 'a']) }],
    ];
    for (const writes of broken) {
      const journal = journalWith(...writes);
      expect(thrownBy(() => loadAcceptorRecords(journal)).code).to.equal('SYNOD_CORRUPT_RECORD');
    }
  });
});

describe('a stored ballot', () => {
  it('keeps the incarnation of its leader, in a promise and in a pvalue', () => {
    const journal = new MemoryJournal();
    const marked = { ...ballot(3, 'a'), incarnation: 2 };
    const accepted = [pvalue(ballot(3, 'a'), 1, 1), pvalue(marked, 2, 2)];
    journal.commit([promiseRecord(marked), ...accepted.map(acceptedRecord)], () => {});
    expect(loadAcceptorRecords(journal)).to.deep.include({ ballot: marked, accepted });
  });
});
