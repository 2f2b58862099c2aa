import { expect } from 'chai';
import type { Effect } from '../../../actors/core/effects.ts';
import type { ServerMessage } from '../../../machines/raft/messages.ts';
import { voteRecord } from '../../../machines/raft/records.ts';
import { early, persisted, sent } from '../role-driver.ts';
import { entriesOf, logOf, ServerDriver } from './server-driver.ts';
import { at, settings } from './values.ts';

const { electionTimeoutMs } = settings();

/** Returns a follower in term 3 whose election timeout has expired. */
function leaderless(): ServerDriver {
  const driver = new ServerDriver({ term: 3, votedFor: '0', log: logOf([1, 3]) });
  driver.pass(electionTimeoutMs);
  return driver;
}

/** The messages from which a server in any state can learn of a newer term. */
const NEWER_TERM_MESSAGES: Readonly<Record<string, (driver: ServerDriver) => readonly Effect[]>> = {
  'a heartbeat': (driver) => driver.heartbeat(5),
  'matching entries': (driver) => driver.append(5, at(2, 3), entriesOf([5])),
  'entries that do not match': (driver) => driver.append(5, at(9, 5), entriesOf([5])),
  'a probe': (driver) => driver.probe(5, at(9, 5)),
  'a vote request that it grants': (driver) => driver.requestVote('1', 5, at(2, 3)),
  'a vote request that it rejects': (driver) => driver.requestVote('1', 5, at(1, 1)),
  'a vote rejection': (driver) => driver.voteReply('1', 5, false),
  'fetched entries': (driver) =>
    driver.receive(
      { type: 'fetched', term: 5, previous: at(0, 0), entries: entriesOf([1]), commit: 1 },
      '1/server',
    ),
};

describe('the term rule (thesis, section 3.3)', () => {
  for (const [description, deliver] of Object.entries(NEWER_TERM_MESSAGES)) {
    it(`adopts and persists a newer term on receiving ${description} (section 3.8)`, () => {
      const driver = leaderless();
      const effects = deliver(driver);
      expect(driver.status().term).to.equal(5);
      expect(persisted(effects)[0]).to.deep.equal(voteRecord(5, undefined));
      expect(early(effects).filter((type) => type !== 'heartbeatReply')).to.deep.equal([]);
      expect(driver.restart().status().term).to.equal(5);
    });
  }

  it('increments the term for an election and persists its own vote before it requests votes', () => {
    const driver = leaderless();
    const effects = driver.stand();
    expect(persisted(effects)).to.deep.equal([voteRecord(4, '0')]);
    expect(early(effects)).to.deep.equal([]);
    expect(driver.restart().status().term).to.equal(4);
  });

  it('clears the vote of the previous term when it adopts a newer term', () => {
    const driver = leaderless();
    driver.requestVote('1', 5, at(2, 3));
    expect(driver.onDisk()).to.include({ term: 5, votedFor: '1' });
  });

  it('makes a leader step down on any message with a newer term', () => {
    for (const deliver of [
      (driver: ServerDriver) => driver.outdated('1', 7),
      (driver: ServerDriver) => driver.voteReply('1', 7, false),
      (driver: ServerDriver) => driver.heartbeat(7),
      (driver: ServerDriver) => driver.append(7, at(0, 0), []),
    ]) {
      const driver = new ServerDriver();
      driver.lead();
      expect(driver.status()).to.include({ leads: true, term: 1 });
      deliver(driver);
      expect(driver.status()).to.include({ leads: false, term: 7 });
      expect(driver.is('follower')).to.equal(true);
      expect(driver.restart().status().term).to.equal(7);
    }
  });

  it('makes a candidate become a follower on a newer term', () => {
    const driver = leaderless();
    driver.stand();
    driver.voteReply('1', 9, false);
    expect(driver.is('follower')).to.equal(true);
    expect(driver.status().term).to.equal(9);
  });

  describe('messages from an older term', () => {
    it('rejects a stale leader with the current term and does not follow it', () => {
      const driver = leaderless();
      const rejection = [['1/server', { type: 'outdated', term: 3 }]];
      const effects = driver.heartbeat(2, 8);
      expect(sent(effects)).to.deep.equal(rejection);
      expect(early(effects), 'the term may not be on disk yet').to.deep.equal([]);
      expect(sent(driver.append(2, at(2, 3), entriesOf([2])))).to.deep.equal(rejection);
      expect(sent(driver.probe(2, at(2, 3)))).to.deep.equal(rejection);
      expect(driver.commit(2, 2, at(2, 3)), 'its commit index is ignored').to.deep.equal([]);
      expect(driver.termsOnDisk()).to.deep.equal([1, 3]);
      expect(driver.status().term).to.equal(3);
      expect(driver.is('follower.suspecting')).to.equal(true);
    });

    it('confirms no read with the reply to a heartbeat that the same leader sent in an earlier term', () => {
      const leader = new ServerDriver({ term: 3 });
      leader.lead();
      leader.appended('1', 4, 1);
      const follower = new ServerDriver({ term: 4 });
      for (const [, reply] of sent(follower.heartbeat(2, 500)))
        leader.receive(reply as ServerMessage, '1/server');
      const effects = [...leader.confirmRead('t'), ...leader.pass(settings().heartbeatMs)];
      expect(sent(effects, 'readConfirmed')).to.deep.equal([]);
      expect(leader.status().leads).to.equal(true);
    });

    it('rejects a stale candidate with the current term', () => {
      const driver = leaderless();
      const effects = driver.requestVote('1', 2, at(9, 2));
      expect(sent(effects)).to.deep.equal([['1/server', { type: 'voteReply', term: 3, granted: false }]]);
      expect(persisted(effects)).to.deep.equal([]);
    });

    it('ignores replies to requests from an older term', () => {
      const driver = new ServerDriver({ term: 3 });
      driver.lead();
      driver.appended('1', 3, 1);
      driver.mismatched('1', 3, 1, at(1, 0));
      driver.beatReply('1', 3, 1);
      driver.voteReply('2', 3, true);
      expect(driver.status()).to.include({ leads: true, term: 4, open: 1 });
    });
  });
});
