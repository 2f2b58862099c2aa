import { expect } from 'chai';
import type { Entry } from '../../../machines/raft/log.ts';
import { LOG_ENTRIES_MAX } from '../../../machines/raft/records.ts';
import { bytesOf, NO_OP } from '../../../machines/replication/sessions/batch.ts';
import fc from '../../fast-check.ts';
import { early, persisted, receivers, sent } from '../role-driver.ts';
import { entriesOf, logOf, logWith, ServerDriver } from './server-driver.ts';
import { at, entry } from './values.ts';

const ENTRY_BYTES = bytesOf(entry(1, 1).batch);

function appendedTo(match: number, term = 3) {
  return [['1/server', { type: 'appended', term, match }]];
}

describe('a Raft follower (thesis, section 3.5)', () => {
  describe('appending entries', () => {
    it('acknowledges new entries only after they are on disk (section 3.8)', () => {
      const driver = new ServerDriver({ term: 3, log: logOf([1, 3]) });
      const effects = driver.append(3, at(2, 3), [entry(3, 7), entry(3, 8)]);
      expect(sent(effects, 'appended')).to.deep.equal(appendedTo(4));
      expect(persisted(effects)).to.have.length(2);
      expect(early(effects)).to.deep.equal([]);
      expect(driver.termsOnDisk()).to.deep.equal([1, 3, 3, 3]);
    });

    it('acknowledges duplicate entries without writing them again', () => {
      const driver = new ServerDriver({ term: 3, log: logOf([1, 3]) });
      driver.append(3, at(2, 3), [entry(3, 7)]);
      const again = driver.append(3, at(2, 3), [entry(3, 7)]);
      expect(sent(again)).to.deep.equal(appendedTo(3));
      expect(persisted(again)).to.deep.equal([]);
    });

    it('writes only the entries that it does not have yet', () => {
      const driver = new ServerDriver({ term: 3, log: logOf([1, 3]) });
      const effects = driver.append(3, at(0, 0), entriesOf([1, 3, 3]));
      expect(persisted(effects)).to.have.length(1);
      expect(sent(effects, 'appended')).to.deep.equal(appendedTo(3));
    });

    it('accepts entries that start before the base of its log', () => {
      const driver = new ServerDriver({ term: 3, log: logOf([3], at(5, 2)), applied: 5 });
      expect(sent(driver.append(3, at(3, 1), entriesOf([2, 2, 3, 3])), 'appended')).to.deep.equal(
        appendedTo(7),
      );
      expect(driver.termsOnDisk()).to.deep.equal([3, 3]);
    });

    it('follows the sender of AppendEntries and reports the new leader to the replica', () => {
      const driver = new ServerDriver({ term: 3 });
      expect(sent(driver.append(3, at(0, 0), entriesOf([3])), 'leadership')).to.deep.equal([
        ['0/replica', { type: 'leadership', leader: '1' }],
      ]);
      expect(receivers(driver.append(3, at(1, 3), entriesOf([3])), 'leadership'), 'once').to.deep.equal([]);
      const next = driver.append(4, at(2, 3), entriesOf([4]));
      expect(
        receivers(next, 'leadership'),
        'reported again for a new term of the same leader',
      ).to.have.length(1);
    });
  });

  describe('consistency check', () => {
    it('rejects entries that follow a gap, and reports where its log ends', () => {
      const driver = new ServerDriver({ term: 3, log: logOf([1, 3]) });
      expect(sent(driver.append(3, at(5, 3), entriesOf([3])), 'mismatched')).to.deep.equal([
        ['1/server', { type: 'mismatched', term: 3, previous: 5, conflict: at(3, 0) }],
      ]);
      expect(driver.termsOnDisk()).to.deep.equal([1, 3]);
    });

    it('rejects entries on a term mismatch, reports the first index of that term, and keeps its log', () => {
      const driver = new ServerDriver({ term: 4, log: logOf([1, 2, 2, 2]) });
      expect(sent(driver.append(4, at(4, 3), entriesOf([4])), 'mismatched')).to.deep.equal([
        ['1/server', { type: 'mismatched', term: 4, previous: 4, conflict: at(2, 2) }],
      ]);
      expect(driver.termsOnDisk()).to.deep.equal([1, 2, 2, 2]);
    });

    it('rejects a probe that does not match its log and acknowledges one that does', () => {
      const driver = new ServerDriver({ term: 3, log: logOf([1, 3]) });
      expect(receivers(driver.probe(3, at(2, 1)), 'mismatched')).to.deep.equal(['1/server']);
      expect(sent(driver.probe(3, at(1, 1)), 'appended')).to.deep.equal(appendedTo(1));
    });
  });

  describe('conflict truncation', () => {
    it('deletes the first conflicting entry and all later entries, including on disk', () => {
      const driver = new ServerDriver({ term: 4, log: logOf([1, 2, 2, 2]) });
      const effects = driver.append(4, at(1, 1), entriesOf([2, 4]));
      expect(sent(effects, 'appended')).to.deep.equal(appendedTo(3, 4));
      expect(driver.termsOnDisk()).to.deep.equal([1, 2, 4]);
    });

    it('keeps later entries when a delayed, shorter AppendEntries arrives', () => {
      const driver = new ServerDriver({ term: 3 });
      driver.append(3, at(0, 0), entriesOf([3, 3, 3, 3]));
      const late = driver.append(3, at(0, 0), entriesOf([3, 3]));
      expect(sent(late)).to.deep.equal(appendedTo(2));
      expect(driver.termsOnDisk()).to.deep.equal([3, 3, 3, 3]);
    });

    it('never truncates its log in response to a probe', () => {
      const driver = new ServerDriver({ term: 4, log: logOf([1, 2, 2]) });
      driver.probe(4, at(1, 1));
      driver.probe(4, at(2, 4));
      expect(driver.termsOnDisk()).to.deep.equal([1, 2, 2]);
    });

    it('acknowledges the entries of a deposed leader only up to the first that contradicts a committed entry', () => {
      const driver = new ServerDriver({ term: 2, log: logOf([1, 1, 1]), applied: 3 });
      const effects = driver.append(2, at(1, 1), entriesOf([1, 2, 2]));
      expect(sent(effects, 'appended')).to.deep.equal([
        ['1/server', { type: 'appended', term: 2, match: 2 }],
      ]);
      expect(driver.termsOnDisk()).to.deep.equal([1, 1, 1]);
    });
  });

  describe('commit index', () => {
    const committed = (first: number, entries: readonly Entry[]) => [
      ['0/replica', { type: 'committed', first, entries }],
    ];

    it("commits up to the lower of the leader's commit index and its match index, and delivers each entry once", () => {
      const driver = new ServerDriver({ term: 3 });
      const entries = [entry(3, 1), entry(3, 2), entry(3, 3)];
      driver.append(3, at(0, 0), entries.slice(0, 2));
      expect(sent(driver.commit(3, 1, at(0, 0)), 'committed')).to.deep.equal(committed(1, [entries[0]!]));
      expect(sent(driver.commit(3, 3, at(0, 0)), 'committed')).to.deep.equal(committed(2, [entries[1]!]));
      expect(sent(driver.commit(3, 3, at(0, 0)), 'committed')).to.deep.equal([]);
      expect(sent(driver.append(3, at(2, 3), [entries[2]!]), 'committed')).to.deep.equal(
        committed(3, [entries[2]!]),
      );
    });

    it("does not commit a previous leader's entry that may differ from the current leader's log (figure 3.7)", () => {
      const driver = new ServerDriver({ term: 3, log: logOf([1, 2]) });
      driver.heartbeat(3);
      expect(sent(driver.commit(3, 2, at(0, 0)), 'committed')).to.deep.equal([]);
      expect(sent(driver.probe(3, at(1, 1)), 'committed')).to.deep.equal(committed(1, entriesOf([1])));
      expect(sent(driver.append(3, at(1, 1), entriesOf([3])), 'committed')).to.deep.equal(
        committed(2, entriesOf([3])),
      );
    });

    it('resets its match index when the leader changes', () => {
      const driver = new ServerDriver({ term: 3 });
      driver.append(3, at(0, 0), entriesOf([3, 3]));
      driver.heartbeat(4, 1, '2');
      expect(sent(driver.commit(4, 2, at(0, 0), '2'), 'committed')).to.deep.equal([]);
      expect(sent(driver.probe(4, at(2, 3), '2'), 'committed')).to.have.length(1);
    });

    it('recovers its match index from a `commit` message after a restart, if its log has that entry', () => {
      const before = new ServerDriver({ term: 3 });
      before.append(3, at(0, 0), entriesOf([3, 3]));
      const after = before.restart();
      after.heartbeat(3);
      expect(
        sent(after.commit(3, 2, at(2, 4)), 'committed'),
        'the match position has a different term',
      ).to.deep.equal([]);
      expect(sent(after.commit(3, 2, at(2, 3)), 'committed')).to.deep.equal(committed(1, entriesOf([3, 3])));
    });

    it('ignores a commit index from the leader of a different term', () => {
      const driver = new ServerDriver({ term: 3 });
      driver.append(3, at(0, 0), entriesOf([3]));
      expect(driver.commit(2, 1, at(1, 3))).to.deep.equal([]);
      expect(driver.commit(4, 1, at(1, 3)), 'a term that the follower has not adopted yet').to.deep.equal([]);
    });

    it('reports its commit index in heartbeat replies without waiting for the flush', () => {
      const driver = new ServerDriver({ term: 3 });
      driver.append(3, at(0, 0), entriesOf([3, 3]));
      driver.commit(3, 1, at(2, 3));
      const effects = driver.heartbeat(3, 9);
      expect(sent(effects)).to.deep.equal([
        ['1/server', { type: 'heartbeatReply', term: 3, round: 9, commit: 1, leaderCommit: 1, received: 2 }],
      ]);
      expect(early(effects)).to.deep.equal(['heartbeatReply']);
    });
  });

  describe('log limits', () => {
    it('accepts only the entries that fit in its ring until the log is compacted', () => {
      const base = LOG_ENTRIES_MAX - 2;
      const log = logOf(Array.from({ length: base }, () => 3));
      const driver = new ServerDriver({ term: 3, log, applied: base });
      expect(sent(driver.append(3, at(base, 3), entriesOf([3, 3])), 'appended')).to.deep.equal(
        appendedTo(base + 1),
      );
      expect(sent(driver.append(3, at(base + 1, 3), entriesOf([3])), 'appended')).to.deep.equal(
        appendedTo(base + 1),
      );
      driver.durable(base);
      expect(sent(driver.append(3, at(base + 1, 3), entriesOf([3])), 'appended')).to.deep.equal(
        appendedTo(base + 2),
      );
    });

    it('accepts no commands when its log is full, but still follows the leader and reports its match index', () => {
      const log = logWith([entry(3, 1), entry(3, 2)]);
      const driver = new ServerDriver({ term: 3, log, settings: { logBytesMax: ENTRY_BYTES * 2 } });
      const effects = driver.append(4, at(2, 3), [entry(4, 3)]);
      expect(sent(effects, 'appended')).to.deep.equal(appendedTo(2, 4));
      expect(driver.status().term).to.equal(4);
      expect(receivers(effects, 'leadership')).to.have.length(1);
      expect(sent(driver.probe(4, at(2, 3)), 'appended')).to.deep.equal(appendedTo(2, 4));
    });

    it('commits its existing entries after restarting with a full log', () => {
      const log = logWith([entry(3, 1), entry(3, 2)]);
      const driver = new ServerDriver({ term: 3, log, settings: { logBytesMax: ENTRY_BYTES * 2 } });
      driver.append(4, at(2, 3), [entry(4, 3)]);
      driver.commit(4, 2, at(2, 3));
      expect(driver.status().open).to.equal(0);
    });

    it('accepts a no-op even when its log is full, so that a new term can commit', () => {
      const log = logWith([entry(3, 1), entry(3, 2)]);
      const driver = new ServerDriver({ term: 3, log, settings: { logBytesMax: ENTRY_BYTES * 2 } });
      const effects = driver.append(4, at(2, 3), [{ term: 4, batch: NO_OP }, entry(4, 4)]);
      expect(sent(effects, 'appended')).to.deep.equal(appendedTo(3, 4));
    });

    it('accepts the entries of earlier terms into a full log, unless a compaction is due', () => {
      const log = logWith([entry(3, 1), entry(3, 2)]);
      const driver = new ServerDriver({ term: 3, log, settings: { logBytesMax: ENTRY_BYTES * 2 } });
      expect(sent(driver.append(4, at(2, 3), [entry(3, 3)]), 'appended')).to.deep.equal(appendedTo(3, 4));
      driver.commit(4, 1, at(3, 3));
      expect(sent(driver.append(4, at(3, 3), [entry(3, 4)]), 'appended')).to.deep.equal(appendedTo(3, 4));
      driver.durable(1);
      expect(sent(driver.append(4, at(3, 3), [entry(3, 4)]), 'appended')).to.deep.equal(appendedTo(4, 4));
    });

    it('reserves the end of its ring for the entries that let a new term commit', () => {
      const last = (LOG_ENTRIES_MAX * 3) / 4;
      const driver = new ServerDriver({ term: 3, log: logOf(Array.from({ length: last }, () => 3)) });
      expect(sent(driver.append(3, at(last, 3), [entry(3, 1)]), 'appended')).to.deep.equal(appendedTo(last));
      expect(sent(driver.append(4, at(last, 3), entriesOf([4])), 'appended')).to.deep.equal(
        appendedTo(last + 1, 4),
      );
    });

    it('accepts new entries into a full log if they replace conflicting entries', () => {
      const log = logWith([entry(3, 1), entry(3, 2)]);
      const driver = new ServerDriver({ term: 3, log, settings: { logBytesMax: ENTRY_BYTES * 2 } });
      const effects = driver.append(4, at(0, 0), [entry(4, 1), entry(4, 2), entry(4, 3)]);
      expect(sent(effects, 'appended')).to.deep.equal(appendedTo(2, 4));
    });
  });

  it("matches the leader's log up to the acknowledged index, even if messages are reordered or duplicated", async () => {
    // A sequence of leaders. Each keeps a prefix of the previous leader's log and appends entries in its own
    // term.
    const leaders = fc.array(
      fc.record({
        kept: fc.double({ min: 0, max: 1, noNaN: true }),
        added: fc.integer({ min: 1, max: 5 }),
        messages: fc.array(
          fc.record({ from: fc.double({ min: 0, max: 1, noNaN: true }), count: fc.nat(4) }),
          { maxLength: 12 },
        ),
        restart: fc.boolean(),
      }),
      { minLength: 1, maxLength: 5 },
    );
    await fc.assert(
      fc.property(leaders, (given) => {
        let driver = new ServerDriver();
        let leader: number[] = [];
        given.forEach(({ kept, added, messages, restart }, termIndex) => {
          const term = termIndex + 1;
          leader = leader.slice(0, Math.round(kept * leader.length));
          leader.push(...Array.from({ length: added }, () => term));
          let acknowledged = 0;
          for (const { from, count } of messages) {
            const previous = Math.round(from * leader.length);
            const entries = entriesOf(leader.slice(previous, previous + count));
            const before = driver.termsOnDisk();
            const effects = driver.append(term, at(previous, leader[previous - 1] ?? 0), entries);
            const after = driver.termsOnDisk();
            for (const [, reply] of sent(effects, 'appended') as unknown as [string, { match: number }][]) {
              acknowledged = Math.max(acknowledged, reply.match);
            }
            expect(after.slice(0, acknowledged)).to.deep.equal(leader.slice(0, acknowledged));
            const firstChanged = before.findIndex((other, index) => after[index] !== other);
            if (firstChanged !== -1)
              expect(leader[firstChanged], 'only a conflict truncates the log').to.not.equal(
                before[firstChanged],
              );
          }
          if (restart) driver = driver.restart();
        });
      }),
      { numRuns: 80 },
    );
  });
});
