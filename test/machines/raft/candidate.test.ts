import { expect } from 'chai';
import type { Entry } from '../../../machines/raft/log.ts';
import type { ServerMessage } from '../../../machines/raft/messages.ts';
import { LOG_ENTRIES_MAX, voteRecord } from '../../../machines/raft/records.ts';
import { early, persisted, receivers, sent } from '../role-driver.ts';
import { entriesOf, logOf, ServerDriver } from './server-driver.ts';
import { at, changeTo, configuration, settings } from './values.ts';

const { electionTimeoutMs, electionSpreadMs, retryMs } = settings();
const FIVE = ['0', '1', '2', '3', '4'];

/** Returns a server that has just started a pre-vote. */
function inPreVote(options: ConstructorParameters<typeof ServerDriver>[0] = {}) {
  const driver = new ServerDriver({ term: 3, ...options });
  const effects = driver.pass(electionTimeoutMs + electionSpreadMs / 2);
  expect(driver.is('candidate.preVote')).to.equal(true);
  return { driver, effects };
}

describe('a Raft server without a leader', () => {
  it('starts a pre-vote after the election timeout plus a random delay (thesis, section 3.4)', () => {
    for (const chance of [0.1, 0.5, 0.9]) {
      const driver = new ServerDriver({ term: 3, chance });
      driver.heartbeat(3);
      driver.pass(electionTimeoutMs - 1);
      expect(driver.is('follower.following')).to.equal(true);
      expect(sent(driver.pass(1), 'leadership')).to.deep.equal([
        ['0/replica', { type: 'leadership', leader: undefined }],
      ]);
      expect(receivers(driver.pass(electionSpreadMs * chance - 1), 'preVote')).to.deep.equal([]);
      expect(receivers(driver.pass(1), 'preVote')).to.deep.equal(['1/server', '2/server']);
    }
  });

  const NEWS_OF_A_LATER_TERM: readonly ServerMessage[] = [
    { type: 'voteReply', term: 4, granted: false },
    { type: 'fetched', term: 4, previous: at(0, 0), entries: [], commit: 0 },
    { type: 'installed', index: 9, anchor: { term: 4, configuration: configuration(['0', '1', '2']) } },
  ];
  for (const message of NEWS_OF_A_LATER_TERM) {
    it(`does not campaign during the leader's lease after \`${message.type}\` with a newer term (section 6.4.1)`, () => {
      const driver = new ServerDriver({ term: 3, settings: { reads: 'lease' } });
      driver.heartbeat(3);
      driver.receive(message, '2/server');
      expect(sent(driver.pass(electionTimeoutMs - 1), 'preVote')).to.deep.equal([]);
      expect(receivers(driver.pass(electionSpreadMs / 2), 'preVote')).to.have.length(2);
    });
  }

  it('starts no pre-vote if a no-op would overwrite an entry in its ring', () => {
    const driver = new ServerDriver({
      term: 3,
      log: logOf(Array.from({ length: LOG_ENTRIES_MAX - 1 }, () => 3)),
    });
    expect(sent(driver.pass(electionTimeoutMs * 3), 'preVote')).to.deep.equal([]);
  });

  it('repeats a split election after a random delay, even if `electionSpreadMs` is 0', () => {
    const repeats = [0.1, 0.9].map((chance) => {
      const driver = new ServerDriver({ term: 3, chance, settings: { electionSpreadMs: 0 } });
      driver.stand();
      return sent(driver.pass(electionTimeoutMs + 20), 'preVote').length > 0;
    });
    expect(repeats).to.deep.equal([true, false]);
  });

  it('starts no pre-vote while it receives heartbeats', () => {
    const driver = new ServerDriver({ term: 3 });
    for (let beat = 1; beat < 20; beat++) {
      driver.heartbeat(3, beat);
      expect(sent(driver.pass(electionTimeoutMs - 1), 'preVote')).to.deep.equal([]);
    }
  });

  it('campaigns immediately if it is the first leader of a new cluster, and otherwise waits ten timeouts', () => {
    const first = new ServerDriver({ isFirstLeader: true, isNew: true });
    expect(persisted(first.started)).to.deep.equal([voteRecord(1, '0')]);
    expect(receivers(first.started, 'requestVote')).to.deep.equal(['1/server', '2/server']);
    const other = new ServerDriver({ isNew: true });
    expect(sent(other.pass(electionTimeoutMs * 10), 'preVote')).to.deep.equal([]);
    expect(sent(other.pass(electionSpreadMs), 'preVote')).to.have.length(2);
  });

  it('does not campaign if it is not a voter', () => {
    for (const voters of [[], ['1', '2', '3']]) {
      const driver = new ServerDriver({ term: 3, voters });
      expect(sent(driver.pass(electionTimeoutMs * 20), 'preVote')).to.deep.equal([]);
    }
  });

  it('does not campaign if its state is lost and its log is compacted', () => {
    const driver = new ServerDriver({ term: 3, log: logOf([3], at(7, 2)), applied: 0 });
    expect(sent(driver.pass(electionTimeoutMs * 20), 'preVote')).to.deep.equal([]);
  });
});

describe('a Raft candidate', () => {
  describe('pre-vote requests (thesis, section 9.6)', () => {
    it('requests pre-votes for the next term before the flush, without changing its term', () => {
      const { driver, effects } = inPreVote({ log: logOf([1, 3]) });
      const message = { type: 'preVote', term: 4, last: at(2, 3) };
      expect(sent(effects, 'preVote')).to.deep.equal([
        ['1/server', message],
        ['2/server', message],
      ]);
      expect(early(effects)).to.deep.equal(['preVote', 'preVote']);
      expect(persisted(effects)).to.deep.equal([]);
      expect(driver.status().term).to.equal(3);
    });

    it('starts an election once a majority, including itself, grants the pre-vote', () => {
      const { driver } = inPreVote({ voters: FIVE });
      driver.preVoteReply('1', 4, true);
      driver.preVoteReply('1', 4, true);
      driver.preVoteReply('2', 4, false);
      expect(driver.is('candidate.preVote'), 'one duplicate grant and one rejection').to.equal(true);
      const effects = driver.preVoteReply('3', 4, true);
      expect(driver.is('candidate.vote')).to.equal(true);
      expect(persisted(effects)).to.deep.equal([voteRecord(4, '0')]);
    });

    it('ignores a reply to an earlier pre-vote', () => {
      const { driver } = inPreVote();
      driver.preVoteReply('1', 3, true);
      expect(driver.is('candidate.preVote')).to.equal(true);
    });

    it('repeats the pre-vote request to servers that have not granted it', () => {
      const { driver } = inPreVote({ voters: FIVE });
      driver.preVoteReply('1', 4, true);
      expect(receivers(driver.pass(retryMs), 'preVote')).to.deep.equal(['2/server', '3/server', '4/server']);
    });

    it('never increases its term while it is partitioned', () => {
      const { driver } = inPreVote();
      const effects = driver.pass(20_000);
      expect(receivers(effects, 'preVote').length).to.be.above(100);
      expect(persisted(effects)).to.deep.equal([]);
      expect(driver.status().term).to.equal(3);
    });

    it('adopts a newer term from a pre-vote rejection and retries', () => {
      const { driver } = inPreVote();
      driver.preVoteReply('1', 4, false, { term: 8 });
      expect(driver.status().term).to.equal(8);
      const again = sent(driver.pass(electionSpreadMs), 'preVote');
      expect(again.map(([, message]) => message)).to.deep.include({
        type: 'preVote',
        term: 9,
        last: at(0, 0),
      });
    });

    it('elects itself if it is the only voter', () => {
      const driver = new ServerDriver({ term: 3, voters: ['0'] });
      driver.pass(electionTimeoutMs + electionSpreadMs / 2);
      expect(driver.status()).to.include({ leads: true, term: 4 });
    });
  });

  describe('pre-vote replies (section 9.6)', () => {
    const reply = (granted: boolean, asked = 4) => ({
      type: 'preVoteReply',
      asked,
      term: 3,
      granted,
      commit: 0,
      isMember: true,
    });

    it('grants pre-votes to several candidates before the flush, and persists nothing', () => {
      const driver = new ServerDriver({ term: 3, log: logOf([1, 3]) });
      driver.pass(electionTimeoutMs);
      for (const candidate of ['1', '2']) {
        const effects = driver.preVote(candidate, 4, at(2, 3));
        expect(sent(effects)).to.deep.equal([[`${candidate}/server`, reply(true)]]);
        expect(early(effects)).to.deep.equal(['preVoteReply']);
        expect(persisted(effects)).to.deep.equal([]);
      }
      expect(driver.status().term).to.equal(3);
    });

    it('rejects a pre-vote while a leader is active', () => {
      const driver = new ServerDriver({ term: 3, log: logOf([1, 3]) });
      expect(
        sent(driver.preVote('1', 4, at(2, 3))),
        'a leader may have been active just before the restart',
      ).to.deep.equal([['1/server', reply(false)]]);
      driver.pass(electionTimeoutMs);
      driver.heartbeat(3, 1, '2');
      expect(sent(driver.preVote('1', 4, at(2, 3)))).to.deep.equal([['1/server', reply(false)]]);
    });

    it('rejects a pre-vote from a candidate with an outdated log or term', () => {
      const driver = new ServerDriver({ term: 3, log: logOf([1, 3]) });
      driver.pass(electionTimeoutMs);
      expect(sent(driver.preVote('1', 4, at(1, 1)))).to.deep.equal([['1/server', reply(false)]]);
      expect(sent(driver.preVote('1', 3, at(2, 3)))).to.deep.equal([['1/server', reply(false, 3)]]);
    });
  });

  describe('vote requests (section 3.4)', () => {
    it('requests votes only after its own vote is on disk', () => {
      const { driver } = inPreVote({ log: logOf([1, 3]) });
      const effects = driver.preVoteReply('1', 4, true);
      const message = { type: 'requestVote', term: 4, last: at(2, 3), isTransfer: false };
      expect(sent(effects, 'requestVote')).to.deep.equal([
        ['1/server', message],
        ['2/server', message],
      ]);
      expect(early(effects)).to.deep.equal([]);
      expect(persisted(effects)).to.deep.equal([voteRecord(4, '0')]);
    });

    it('repeats the vote request to servers that have not granted it', () => {
      const driver = new ServerDriver({ voters: FIVE });
      driver.stand('1', '2');
      driver.voteReply('3', 1, true);
      expect(receivers(driver.pass(retryMs), 'requestVote')).to.deep.equal([
        '1/server',
        '2/server',
        '4/server',
      ]);
    });

    it('becomes leader with a majority, ignoring duplicate, rejected and stale votes', () => {
      const driver = new ServerDriver({ voters: FIVE, term: 3 });
      driver.stand('1', '2');
      driver.voteReply('1', 4, true);
      driver.voteReply('1', 4, true);
      driver.voteReply('2', 4, false);
      driver.voteReply('3', 3, true);
      driver.preVoteReply('4', 4, true);
      expect(driver.is('candidate.vote')).to.equal(true);
      const effects = driver.voteReply('4', 4, true);
      expect(driver.status()).to.include({ leads: true, term: 4 });
      expect(sent(effects, 'leadership')).to.deep.equal([['0/replica', { type: 'leadership', leader: '0' }]]);
    });

    it('starts a pre-vote for the next term after a split vote', () => {
      const driver = new ServerDriver({ term: 3 });
      driver.stand();
      const effects = driver.pass(electionTimeoutMs + electionSpreadMs / 2);
      expect(driver.is('candidate.preVote')).to.equal(true);
      expect(sent(effects, 'preVote')[0]![1]).to.deep.include({ term: 5 });
    });

    it('becomes a follower on a heartbeat in its term or a vote request in a newer term (section 3.4)', () => {
      const beaten = new ServerDriver({ term: 3 });
      beaten.stand();
      expect(sent(beaten.heartbeat(4, 1, '2'), 'leadership')).to.deep.equal([
        ['0/replica', { type: 'leadership', leader: '2' }],
      ]);
      expect(beaten.is('follower.following')).to.equal(true);
      beaten.voteReply('1', 4, true);
      expect(beaten.status().leads, 'a late vote').to.equal(false);

      const outbid = new ServerDriver({ term: 3 });
      outbid.stand();
      outbid.requestVote('2', 5, at(0, 0));
      expect(outbid.is('follower.following')).to.equal(true);
    });
  });

  it('discards its votes when fetched entries reveal a newer term', () => {
    const driver = new ServerDriver({ term: 1 });
    driver.stand();
    expect(driver.is('candidate.vote')).to.equal(true);
    const effects = driver.receive(
      { type: 'fetched', term: 5, previous: { index: 0, term: 0 }, entries: entriesOf([5]), commit: 1 },
      '1/server',
    );
    expect(persisted(effects)).to.have.length(2);
    // The server has not voted in term 5, so it must neither campaign nor lead in that term.
    expect(sent(driver.pass(60), 'requestVote')).to.deep.equal([]);
    driver.receive({ type: 'voteReply', term: 5, granted: true }, '1/server');
    expect(driver.is('leader')).to.equal(false);
  });

  describe('log changes during a candidacy (sections 3.4 and 4.1)', () => {
    const fetched = (term: number, ...entries: Entry[]) =>
      ({ type: 'fetched', term, previous: at(0, 0), entries, commit: entries.length }) as const;
    const installed = (index: number, term: number, voters: readonly string[]) =>
      ({ type: 'installed', index, anchor: { term, configuration: configuration(voters) } }) as const;

    it('abandons the election when fetched entries change the configuration', () => {
      const driver = new ServerDriver({ term: 3, voters: FIVE });
      driver.stand('1', '2');
      driver.voteReply('1', 4, true);
      driver.receive(fetched(4, changeTo(4, ['0', '1', '3'])), '1/server');
      expect(driver.status()).to.deep.include({ leads: false, term: 4 });
      expect(driver.is('follower.suspecting')).to.equal(true);
      driver.voteReply('3', 4, true);
      expect(driver.status().leads, 'after a late vote').to.equal(false);
      driver.stand('1');
      expect(driver.status().term, 'it may campaign in the next term').to.equal(5);
    });

    it('abandons the election when a snapshot changes the configuration', () => {
      const driver = new ServerDriver({ term: 3, voters: FIVE });
      driver.stand('1', '2');
      driver.voteReply('1', 4, true);
      driver.receive(installed(7, 4, ['0', '1', '3']), '0/replica');
      expect(driver.status()).to.deep.include({ leads: false, term: 4 });
      driver.voteReply('3', 4, true);
      expect(driver.status().leads).to.equal(false);
    });

    it('abandons the pre-vote when fetched entries change the configuration', () => {
      const { driver } = inPreVote({ voters: FIVE });
      driver.preVoteReply('1', 4, true);
      const effects = driver.receive(fetched(3, changeTo(3, ['0', '1', '3'])), '1/server');
      expect(receivers(effects, 'requestVote')).to.deep.equal([]);
      expect(driver.is('follower.suspecting')).to.equal(true);
    });

    it('continues the election after a fetch reply without entries', () => {
      const driver = new ServerDriver({ term: 3 });
      driver.stand();
      driver.receive(fetched(4), '1/server');
      driver.voteReply('1', 4, true);
      expect(driver.status().leads).to.equal(true);
    });
  });
});
