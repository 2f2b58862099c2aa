import { expect } from 'chai';
import type { Effect } from '../../../actors/core/effects.ts';
import type { Entry } from '../../../machines/raft/log.ts';
import type { Committed } from '../../../machines/raft/messages.ts';
import { LOG_ENTRIES_MAX } from '../../../machines/raft/records.ts';
import { bytesOf } from '../../../machines/replication/sessions/batch.ts';
import { persisted, receivers, sent } from '../role-driver.ts';
import { entriesOf, logOf, logWith, ServerDriver } from './server-driver.ts';
import { at, entry, settings } from './values.ts';

const { electionTimeoutMs, electionSpreadMs, snapshotIdleMs, heartbeatMs, retryMs } = settings();

function deliveredIndices(effects: readonly Effect[]): number[] {
  return sent(effects, 'committed').flatMap(([, message]) => {
    const { first, entries } = message as Committed;
    return entries.map((_, offset) => first + offset);
  });
}

describe('a server that is partitioned from the leader', () => {
  /** Returns a server in pre-vote with entries of terms 1 and 3. Only the first entry is committed. */
  function cutOff() {
    const driver = new ServerDriver({ term: 3, log: logOf([1, 3]), applied: 1 });
    driver.pass(electionTimeoutMs + electionSpreadMs / 2);
    return driver;
  }
  const fetched = (driver: ServerDriver, index: number, terms: readonly number[], term = 3) =>
    driver.receive(
      {
        type: 'fetched',
        term,
        previous: at(index, index === 0 ? 0 : 1),
        entries: entriesOf(terms),
        commit: index + terms.length,
      },
      '2/server',
    );

  it('fetches entries from a server that rejects its pre-vote with a higher commit index', () => {
    const driver = cutOff();
    expect(sent(driver.preVoteReply('2', 4, false, { commit: 5 }), 'fetch')).to.deep.equal([
      ['2/server', { type: 'fetch', previous: at(1, 1), last: at(2, 3) }],
    ]);
    expect(
      driver.preVoteReply('2', 4, false, { commit: 1 }),
      'no fetch if the sender is not ahead',
    ).to.deep.equal([]);
  });

  it('asks no other server for the entries that it has requested, unless they fail to arrive', () => {
    const driver = cutOff();
    const fetchesAfter = (node: string) =>
      receivers(driver.preVoteReply(node, 4, false, { commit: 5 }), 'fetch');
    expect([fetchesAfter('2'), fetchesAfter('1'), fetchesAfter('2')]).to.deep.equal([['2/server'], [], []]);
    driver.pass(retryMs);
    expect([fetchesAfter('1'), fetchesAfter('2')]).to.deep.equal([[], ['2/server']]);
    driver.pass(snapshotIdleMs);
    while (!driver.is('candidate.preVote')) driver.pass(1);
    expect(fetchesAfter('1')).to.deep.equal(['1/server']);
  });

  it('gets no second copy of the entries from the leader', () => {
    const leader = new ServerDriver();
    leader.lead();
    leader.appended('1', 1, 1);
    expect(leader.receive({ type: 'fetch', previous: at(0, 0), last: at(0, 0) }, '2/server')).to.deep.equal(
      [],
    );
  });

  it('replaces conflicting entries with fetched ones, persists them and delivers them', () => {
    const driver = cutOff();
    const effects = fetched(driver, 1, [2, 3]);
    expect(driver.termsOnDisk()).to.deep.equal([1, 2, 3]);
    expect(deliveredIndices(effects)).to.deep.equal([2, 3]);
    expect(receivers(effects, 'caughtUp')).to.deep.equal(['0/replica']);
  });

  it('accepts committed entries fetched from a server in an older term', () => {
    expect(deliveredIndices(fetched(cutOff(), 1, [2], 2))).to.deep.equal([2]);
  });

  it('ignores fetched entries that are duplicates or follow a gap', () => {
    const driver = cutOff();
    fetched(driver, 1, [2, 3]);
    const again = fetched(driver, 1, [2, 3]);
    expect([...persisted(again), ...deliveredIndices(again)]).to.deep.equal([]);
    expect(fetched(driver, 4, [3])).to.deep.equal([]);
  });

  it("does not apply the sender's commit index to the entries of a deposed leader", () => {
    const driver = new ServerDriver({ term: 2, log: logOf([1, 1]), applied: 1 });
    driver.append(2, at(2, 1), entriesOf([2]));
    // The sender is still in term 2. It has entry 3 from a snapshot, because the leader of term 3 has committed it.
    const reply = {
      type: 'fetched',
      term: 2,
      previous: at(1, 1),
      entries: entriesOf([1]),
      commit: 3,
    } as const;
    expect(deliveredIndices(driver.receive(reply, '2/server'))).to.deep.equal([2]);
    expect(deliveredIndices(driver.append(2, at(3, 2), entriesOf([2])))).to.deep.equal([]);
  });

  it('ignores fetched entries while it is the leader (section 3.6.3)', () => {
    const driver = new ServerDriver({ term: 3 });
    driver.lead();
    expect(fetched(driver, 0, [9], 9)).to.deep.equal([]);
    expect(driver.status()).to.include({ leads: true, term: 4 });
  });

  it('accepts only as many fetched entries as fit in its ring of records', () => {
    const held = LOG_ENTRIES_MAX - 2;
    const log = logOf(Array.from({ length: held }, () => 1));
    const driver = new ServerDriver({ term: 1, log, applied: held });
    const take = (count: number) => ({
      type: 'fetched' as const,
      term: 1,
      previous: { index: held, term: 1 },
      entries: entriesOf(Array.from({ length: count }, () => 1)),
      commit: held + count,
    });
    expect(persisted(driver.receive(take(2), '1/server'))).to.have.length(1);
    expect(driver.status().open).to.equal(0);
    expect(persisted(driver.receive(take(2), '1/server'))).to.deep.equal([]);
  });
});

describe('a server that receives a fetch request', () => {
  const bytes = bytesOf(entry(3, 1).batch);
  function asked(index: number, catchUpBytesMax = bytes * 9, last = at(index, 2)) {
    const log = logWith([entry(3, 1), entry(3, 2), entry(3, 3)], at(5, 2));
    const driver = new ServerDriver({ term: 3, log, applied: 5, settings: { catchUpBytesMax } });
    driver.commit(3, 7, at(7, 3));
    return sent(driver.receive({ type: 'fetch', previous: at(index, 2), last }, '2/server'));
  }

  it('replies with committed entries only, up to `catchUpBytesMax`', () => {
    const fetched = (...entries: Entry[]) => [
      ['2/server', { type: 'fetched', term: 3, previous: at(5, 2), entries, commit: 7 }],
    ];
    expect(asked(5), 'entry 8 is not committed').to.deep.equal(fetched(entry(3, 1), entry(3, 2)));
    expect(asked(5, bytes)).to.deep.equal(fetched(entry(3, 1)));
    expect(asked(7)).to.deep.equal([]);
  });

  it('offers no snapshot to a server with a low commit index whose log reaches its own', () => {
    const fetched = { type: 'fetched', term: 3, previous: at(6, 3), entries: [entry(3, 2)], commit: 7 };
    expect(asked(4, bytes * 9, at(6, 3))).to.deep.equal([['2/server', fetched]]);
  });

  it('offers a snapshot if the requested entries are compacted (chapter 5)', () => {
    expect(asked(4)).to.deep.equal([['0/replica', { type: 'sendSnapshot', to: '2', applied: 4 }]]);
  });
});

describe("a server that has lost its replica's state", () => {
  function lost() {
    return new ServerDriver({ term: 3, log: logOf([3], at(7, 2)), applied: 0 });
  }

  it('reports the base of its log as committed', () => {
    expect(sent(lost().heartbeat(3), 'heartbeatReply')[0]![1]).to.include({ commit: 7 });
  });

  it('requests a snapshot from the leader, and repeats the request after `snapshotIdleMs`', () => {
    const driver = lost();
    const need = [['1/server', { type: 'needSnapshot', applied: 0 }]];
    expect(sent(driver.commit(3, 8, at(8, 3)), 'needSnapshot')).to.deep.equal(need);
    expect(sent(driver.commit(3, 8, at(8, 3)), 'needSnapshot'), 'requests are rate-limited').to.deep.equal(
      [],
    );
    driver.pass(snapshotIdleMs);
    expect(sent(driver.commit(3, 8, at(8, 3)), 'needSnapshot')).to.deep.equal(need);
  });

  it('repeats the snapshot request on heartbeats even if nothing new is committed', () => {
    const driver = lost();
    driver.commit(3, 8, at(8, 3));
    const asked: Effect[] = [];
    for (let ms = 0; ms < snapshotIdleMs * 2; ms += heartbeatMs) {
      asked.push(...driver.heartbeat(3, ms + 1), ...driver.pass(heartbeatMs));
    }
    expect(receivers(asked, 'needSnapshot')).to.deep.equal(['1/server']);
  });

  it('requests a snapshot from a candidate if there is no leader, because its own log may be the only one that can win', () => {
    const driver = lost();
    driver.append(3, at(8, 3), []);
    expect(sent(driver.preVote('2', 4, at(7, 2)), 'needSnapshot'), 'it has a leader').to.deep.equal([]);
    driver.pass(electionTimeoutMs);
    expect(sent(driver.preVote('2', 4, at(7, 2)), 'needSnapshot')).to.deep.equal([
      ['2/server', { type: 'needSnapshot', applied: 0 }],
    ]);
  });

  it('gets a snapshot from the replica of the server that it asks', () => {
    const driver = new ServerDriver();
    expect(sent(driver.receive({ type: 'needSnapshot', applied: 3 }, '2/server'))).to.deep.equal([
      ['0/replica', { type: 'sendSnapshot', to: '2', applied: 3 }],
    ]);
  });
});
