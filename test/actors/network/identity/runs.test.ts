import { expect } from 'chai';
import { pack } from '../../../../actors/encoding/codec.ts';
import { VirtualClock } from '../../../../actors/hosts/simulated/virtual-clock.ts';
import { MARKS, MarkedJournal } from '../../../../actors/network/identity/marked-journal.ts';
import {
  type History,
  lossOf,
  markOf,
  nextIncarnationId,
  reaches,
  withNextRun,
} from '../../../../actors/network/identity/runs.ts';
import { MemoryDisk, MemoryJournal } from '../../../../actors/storage/memory-journal.ts';

describe("detecting an older copy from a node's runs", () => {
  const next = ({ runs }: History, id: number, writes: number): History => ({
    runs: withNextRun(runs, id, writes),
  });
  const rejoined = (life: number): History => ({ life, runs: withNextRun([], life, 0) });
  const first = next({ runs: [] }, 11, 0);
  const second = next(first, 22, 100);

  it("accepts marks from the node's own history", () => {
    expect(reaches(second, 150, markOf(first, 100))).to.equal(true);
    expect(reaches(second, 150, markOf(second, 150))).to.equal(true);
  });

  it('detects a copy that lacks a later run, however often the copy is restarted', () => {
    let copy = first;
    for (let id = 1; id < 10; id++) copy = next(copy, id, 100 * id);
    expect(reaches(copy, 5000, markOf(second, 100))).to.equal(false);
  });

  it('detects a copy that lacks later writes of the same run, however much the copy writes', () => {
    expect(reaches(next(second, 33, 120), 5000, markOf(second, 121))).to.equal(false);
    expect(reaches(second, 120, markOf(second, 121))).to.equal(false);
  });

  it('ignores marks from other incarnations after the node rejoins without its journal, whatever their run numbers', () => {
    for (const earlier of [first, second, rejoined(55)])
      expect(reaches(rejoined(44), 0, markOf(earlier, 150))).to.equal(true);
    expect(reaches(rejoined(44), 0, markOf(rejoined(44), 150))).to.equal(false);
  });

  it('detects a copy from before a repair', () => {
    const evidence = { id: 'id', mark: markOf(rejoined(55), 1), endedLives: [44] };
    expect(lossOf('id', second, 5000, evidence)).to.contain('its run 1');
    expect(lossOf('id', rejoined(44), 5000, evidence)).to.equal('a later start with another journal');
    expect(lossOf('id', rejoined(55), 1, evidence)).to.equal(undefined);
  });

  it('gives a new incarnation a higher id than the earlier ones, unless that is no safe integer', () => {
    expect(nextIncarnationId([55, 44], 7)).to.equal(62);
    expect(nextIncarnationId([Number.MAX_SAFE_INTEGER], 7)).to.equal(7);
  });

  it('detects a first start of a node that has had another id, until the node has rejoined', () => {
    const evidence = { id: 'earlier', mark: undefined, endedLives: undefined };
    expect(lossOf('id', first, 0, evidence)).to.contain('another data folder');
    expect(lossOf('id', rejoined(44), 0, evidence)).to.equal(undefined);
  });

  it('accepts the earlier marks of a node that rejoined under 0.5.0, which continued its run numbers', () => {
    const stored = { runs: [{ number: 3, id: 44, writesBefore: 0 }] };
    expect(reaches(stored, 0, { run: 2, id: 22, writes: 150 })).to.equal(true);
    expect(reaches(stored, 0, { run: 3, id: 44, writes: 150 })).to.equal(false);
  });
});

describe('MarkedJournal', () => {
  const mark = { life: 2 ** 52 + 1, run: 2, id: 22, writes: 7 };
  const open = (disk: MemoryDisk, hasRecords: boolean) => {
    const clock = new VirtualClock();
    const journal = new MarkedJournal(
      new MemoryJournal({ disk, flush: (run) => clock.soon(run) }),
      clock,
      hasRecords,
    );
    const settle = (): void => {
      while (clock.step());
    };
    return { journal, settle };
  };

  it('counts a transaction once it is on disk, and stores the marks with it', () => {
    const disk = new MemoryDisk();
    const { journal, settle } = open(disk, false);
    journal.noteMark('1', mark);
    journal.commit([{ key: ['vote'], value: Uint8Array.of(1) }], () => {});
    expect(journal.writes).to.equal(0);
    settle();
    const reopened = open(disk, true).journal;
    expect([journal.writes, reopened.writes, reopened.markOf('1')]).to.deep.equal([1, 1, mark]);
  });

  it('reads the marks that 0.5.0 stored, and drops the mark of a removed node', () => {
    const disk = new MemoryDisk();
    new MemoryJournal({ disk, flush: (run) => run() }).commit(
      [{ key: MARKS, value: pack([5, [['1', 2, 22, 7]]]) }],
      () => {},
    );
    const { journal, settle } = open(disk, true);
    expect([journal.writes, journal.markOf('1')]).to.deep.equal([5, { run: 2, id: 22, writes: 7 }]);
    journal.forget('1');
    journal.commit([], () => {});
    settle();
    expect(open(disk, true).journal.markOf('1')).to.equal(undefined);
  });

  it('stores a mark in a separate, uncounted transaction unless the journal is empty', () => {
    for (const hasRecords of [true, false]) {
      const disk = new MemoryDisk();
      const { journal, settle } = open(disk, hasRecords);
      journal.noteMark('1', mark);
      settle();
      expect([disk.size, open(disk, hasRecords).journal.writes]).to.deep.equal([hasRecords ? 1 : 0, 0]);
    }
  });
});
