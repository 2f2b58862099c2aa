import { expect } from 'chai';
import { pack } from '../../../actors/encoding/codec.ts';
import type { JournalWrite } from '../../../actors/storage/journal.ts';
import { MemoryJournal } from '../../../actors/storage/memory-journal.ts';
import { initialConfiguration } from '../../../machines/raft/configuration.ts';
import {
  append,
  commitTo,
  compact,
  configurationAt,
  type Entry,
  lastIndex,
  logAfter,
  truncate,
} from '../../../machines/raft/log.ts';
import {
  anchorAfter,
  baseRecords,
  entryRecord,
  LOG_ENTRIES_MAX,
  loadServerRecords,
  resetRecords,
  toAnchor,
  truncationRecords,
  voteRecord,
} from '../../../machines/raft/records.ts';
import { thrownBy } from '../../errors.ts';
import fc from '../../fast-check.ts';
import { at, changeTo, configuration, entry } from './values.ts';

const INITIAL_VOTERS = ['0', '1', '2'];
const NOTHING_APPLIED = { applied: 0, anchor: null };

function journalWith(...writes: JournalWrite[]): MemoryJournal {
  const journal = new MemoryJournal();
  journal.commit(writes, () => {});
  return journal;
}

function load(journal: MemoryJournal, state: Parameters<typeof loadServerRecords>[1] = NOTHING_APPLIED) {
  return loadServerRecords(journal, state, INITIAL_VOTERS);
}

/** Converts the batches to plain arrays, so that entries can be compared with those read from disk. */
function plain(entries: readonly Entry[]) {
  return entries.map(({ batch, ...rest }) => ({ ...rest, batch: batch.map((chunk) => [...chunk]) }));
}

const entries = fc.oneof(
  { weight: 4, arbitrary: fc.record({ term: fc.nat(9), batch: fc.array(fc.uint8Array({ maxLength: 5 })) }) },
  fc
    .record({
      term: fc.nat(9),
      voters: fc.subarray(INITIAL_VOTERS, { minLength: 1 }),
      next: fc.subarray(['3', '4']),
    })
    .map(({ term, voters, next }) => changeTo(term, voters, { next })),
);

describe("a server's records (thesis, figure 3.1: persistent state)", () => {
  it('load as the state of a new server if the journal is empty', () => {
    expect(load(new MemoryJournal())).to.deep.equal({
      member: undefined,
      hasLostJournal: false,
      term: 0,
      votedFor: undefined,
      log: logAfter(at(0, 0), initialConfiguration(INITIAL_VOTERS)),
      repairs: [],
    });
  });

  it('round-trip the term, the vote, the log and its configurations', () => {
    const change = changeTo(3, ['0', '1'], { next: ['0', '3'], learners: ['4'] });
    const journal = journalWith(
      voteRecord(4, '1'),
      ...baseRecords(at(7, 2), configuration(['0', '1'])),
      entryRecord(8, { term: 2, batch: [new Uint8Array([1]), new Uint8Array([2, 3])] }),
      entryRecord(9, change),
      entryRecord(10, { term: 4, batch: [] }),
    );
    const { term, votedFor, log, repairs } = load(journal);
    expect([term, votedFor, repairs]).to.deep.equal([4, '1', []]);
    expect(log.base).to.deep.equal(at(7, 2));
    expect(plain(log.entries)).to.deep.equal([
      { term: 2, batch: [[1], [2, 3]] },
      { term: 3, configuration: change.configuration, batch: [] },
      { term: 4, batch: [] },
    ]);
    expect(log.configurations).to.deep.equal([
      { index: 7, configuration: configuration(['0', '1']) },
      { index: 9, configuration: change.configuration },
    ]);
  });

  it('store a term without a vote', () => {
    expect(load(journalWith(voteRecord(4, '1'), voteRecord(5, undefined)))).to.include({
      term: 5,
      votedFor: undefined,
    });
  });

  it('reproduce the log after any sequence of appends, truncations, compactions and resets', async () => {
    const step = fc.oneof(
      { weight: 3, arbitrary: fc.record({ do: fc.constant('append' as const), entry: entries }) },
      fc.record({
        do: fc.constantFrom('truncate' as const, 'compact' as const),
        part: fc.double({ min: 0, max: 1, noNaN: true }),
      }),
      fc.record({ do: fc.constant('reset' as const), ahead: fc.integer({ min: 1, max: 5 }) }),
    );
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 25 }), (given) => {
        const journal = new MemoryJournal();
        let log = logAfter(at(0, 0), initialConfiguration(INITIAL_VOTERS));
        for (const one of given) {
          const writes: JournalWrite[] = [];
          if (one.do === 'append') writes.push(entryRecord(append(log, one.entry), one.entry));
          else if (one.do === 'reset') {
            const base = at(lastIndex(log) + one.ahead, 9);
            log = logAfter(base, configuration(['4']));
            writes.push(...resetRecords(base, configuration(['4'])));
          } else {
            const index = log.base.index + Math.round(one.part * log.entries.length);
            if (one.do === 'truncate') {
              writes.push(...truncationRecords(index + 1, lastIndex(log)));
              truncate(log, index + 1);
            } else {
              commitTo(log, index);
              const dropped = compact(log, index);
              writes.push(...baseRecords(log.base, configurationAt(log, index), dropped));
            }
          }
          journal.commit(writes, () => {});
          const read = load(journal).log;
          expect(read.base).to.deep.equal(log.base);
          expect(plain(read.entries)).to.deep.equal(plain(log.entries));
          expect(read.configurations).to.deep.equal(log.configurations);
          expect(read.bytes).to.equal(log.bytes);
        }
      }),
      { numRuns: 60 },
    );
  });

  it('form a ring in which an entry overwrites the entry `LOG_ENTRIES_MAX` before it', () => {
    const journal = journalWith(
      entryRecord(1, entry(1, 1)),
      entryRecord(2, entry(1, 2)),
      ...baseRecords(at(LOG_ENTRIES_MAX, 1), initialConfiguration(INITIAL_VOTERS)),
    );
    const size = journal.disk.size;
    journal.commit([entryRecord(LOG_ENTRIES_MAX + 1, entry(1, 3))], () => {});
    expect(journal.disk.size).to.equal(size);
    expect(plain(load(journal).log.entries)).to.deep.equal([{ term: 1, batch: [[3]] }]);
  });

  it('are deleted on compaction if they are large, and left to be overwritten if they are small', () => {
    const large: Entry = { term: 1, batch: [new Uint8Array(32 * 1024)] };
    const writes = baseRecords(at(9, 1), initialConfiguration(INITIAL_VOTERS), [entry(1, 1), large]);
    const deleted = writes.flatMap((write) =>
      'key' in write && write.value === undefined ? [write.key] : [],
    );
    expect(deleted).to.deep.equal([['entry', 9]]);
  });

  it('contain no entries after the log is reset', () => {
    const journal = journalWith(entryRecord(1, entry(1, 1)), entryRecord(2, entry(1, 2)));
    journal.commit(resetRecords(at(9, 3), configuration(['0'])), () => {});
    expect(journal.disk.size, 'only the base record remains').to.equal(1);
    expect(load(journal).log).to.deep.equal(logAfter(at(9, 3), configuration(['0'])));
  });

  describe('reconciled with the replicated state (thesis, chapter 5)', () => {
    const anchor = { term: 2, configuration: configuration(['0', '1']) };
    const journal = () =>
      journalWith(...[1, 2, 2].map((term, offset) => entryRecord(offset + 1, entry(term, offset))));

    it('stay unchanged if the log reaches the applied index', () => {
      for (const applied of [2, 3]) {
        const { log, repairs } = load(journal(), { applied, anchor });
        expect([log.base.index, log.entries.length, repairs]).to.deep.equal([0, 3, []]);
      }
    });

    it('are reset to an empty log if the state is ahead of the log', () => {
      const disk = journal();
      const { log, repairs } = load(disk, { applied: 9, anchor });
      expect(log).to.deep.equal(logAfter(at(9, 2), anchor.configuration));
      disk.commit(repairs, () => {});
      expect(load(disk, { applied: 9, anchor })).to.deep.include({ log, repairs: [] });
    });

    it("are reset to an empty log if the state's last entry conflicts with the log", () => {
      const { log } = load(journal(), { applied: 2, anchor: { ...anchor, term: 5 } });
      expect(log.base).to.deep.equal(at(2, 5));
      expect(log.entries).to.deep.equal([]);
    });

    it('adopt the newer term of the snapshot, without a vote', () => {
      const disk = journal();
      disk.commit([voteRecord(1, '2')], () => {});
      const records = load(disk, { applied: 9, anchor });
      expect(records).to.include({ term: 2, votedFor: undefined });
      disk.commit(records.repairs, () => {});
      expect(load(disk)).to.deep.include({ term: 2, votedFor: undefined, repairs: [] });
    });

    it('stay unchanged if the state was lost', () => {
      const disk = journalWith(...baseRecords(at(7, 2), configuration(['0'])), entryRecord(8, entry(2, 1)));
      expect(load(disk).log.base).to.deep.equal(at(7, 2));
    });
  });

  it('are rejected with `SYNOD_CORRUPT_RECORD` if they are malformed', () => {
    const vote = (value: unknown): JournalWrite => ({ key: ['raft', 'vote'], value: pack(value) });
    const base = (value: unknown): JournalWrite => ({ key: ['raft', 'base'], value: pack(value) });
    const ring = (value: unknown): JournalWrite => ({ key: ['entry', 1], value: pack(value) });
    const { voters, nextVoters, learners } = configuration(['0']);
    const broken: readonly (readonly JournalWrite[])[] = [
      [vote('term')],
      [vote([-1, null])],
      [vote([1.5, null])],
      [vote([1, 7])],
      [base('low')],
      [base([1, 'x', configuration(['0'])])],
      [base([1, 1, null])],
      [base([1, 1, { voters: 'all', nextVoters, learners }])],
      [base([1, 1, { voters, nextVoters: [3], learners }])],
      [base([1, 1, { voters, nextVoters }])],
      [ring({ index: 1 })],
      [ring([1, 1, null, 'text'])],
      [ring([1, -1, null])],
      [ring(['one', 1, null])],
      [ring([1, 1, 'configuration'])],
      [entryRecord(2, entry(1, 1))], // after a gap
      [entryRecord(1, entry(1, 1)), entryRecord(3, entry(1, 1))],
      [{ key: ['raft', 'member'], value: pack(7) }],
    ];
    for (const [offset, writes] of broken.entries()) {
      expect(thrownBy(() => load(journalWith(...writes))).code, `case ${offset}`).to.equal(
        'SYNOD_CORRUPT_RECORD',
      );
    }
  });

  it('track removed nodes in the anchor until they are added again', () => {
    const before = { term: 1, configuration: configuration(['0', '1', '2#1']) };
    const without = anchorAfter(before, 2, configuration(['0', '1']));
    expect(without).to.deep.equal({ term: 2, configuration: configuration(['0', '1']), removed: ['2'] });
    expect(toAnchor(anchorAfter(without, 3)).removed).to.deep.equal(['2']);
    expect(anchorAfter(without, 3, configuration(['0', '1', '2']))).not.to.have.property('removed');
  });

  it('are rejected with `SYNOD_CORRUPT_RECORD` if the state has an invalid anchor', () => {
    for (const anchor of [null, 'none', {}, { term: 1 }, { term: -1, configuration: configuration(['0']) }]) {
      expect(thrownBy(() => toAnchor(anchor)).code).to.equal('SYNOD_CORRUPT_RECORD');
      expect(thrownBy(() => load(new MemoryJournal(), { applied: 1, anchor })).code).to.equal(
        'SYNOD_CORRUPT_RECORD',
      );
    }
  });
});
