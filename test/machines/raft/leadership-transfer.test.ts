import { expect } from 'chai';
import { persisted, receivers, sent } from '../role-driver.ts';
import { entriesOf, logOf, ServerDriver } from './server-driver.ts';
import { at, settings } from './values.ts';

const { electionTimeoutMs, electionSpreadMs, retryMs } = settings();
const FIVE = ['0', '1', '2', '3', '4'];

/** Returns the leader of term 1. Server 1 has its whole log, and server 2 has no entries. */
function leading(options: ConstructorParameters<typeof ServerDriver>[0] = {}) {
  const driver = new ServerDriver(options);
  driver.lead();
  driver.appended('1', 1, 1);
  return driver;
}

const TIMEOUT_NOW = { type: 'timeoutNow', term: 1 };

describe('leadership transfer on the leader (thesis, section 3.10)', () => {
  it('sends TimeoutNow to a successor that has the whole log', () => {
    expect(sent(leading().transfer('1'))).to.deep.equal([['1/server', TIMEOUT_NOW]]);
  });

  it('delays TimeoutNow until the successor has the whole log', () => {
    const driver = leading();
    expect(driver.transfer('2')).to.deep.equal([]);
    expect(sent(driver.appended('2', 1, 1), 'timeoutNow')).to.deep.equal([['2/server', TIMEOUT_NOW]]);
  });

  it('picks the most up-to-date voter if no successor is named', () => {
    const driver = new ServerDriver({ voters: FIVE });
    driver.lead('1', '2');
    driver.propose(7);
    driver.appended('1', 1, 1);
    driver.appended('3', 1, 2);
    driver.appended('2', 1, 1);
    expect(receivers(driver.transfer(), 'timeoutNow')).to.deep.equal(['3/server']);
  });

  it('prefers a successor that replied recently to one that may be down', () => {
    const driver = leading();
    driver.appended('2', 1, 1);
    driver.pass(settings().quorumTimeoutMs - 1);
    driver.beatReply('2', 1, 1);
    driver.pass(1);
    driver.beatReply('2', 1, 1);
    expect(receivers(driver.transfer(), 'timeoutNow')).to.deep.equal(['2/server']);
  });

  it('holds commands during a transfer', () => {
    const driver = leading();
    driver.transfer('2');
    expect(persisted(driver.propose(7))).to.deep.equal([]);
    expect(persisted(driver.appended('1', 1, 1))).to.deep.equal([]);
    expect(driver.status()).to.include({ open: 0, pending: 1 });
  });

  it('appends no configuration during a transfer', () => {
    const driver = leading();
    driver.transfer('2');
    expect(persisted(driver.setMembers('0', '1'))).to.deep.equal([]);
    expect(persisted(driver.pass(retryMs))).to.deep.equal([]);
    // After aborting the transfer, the leader resumes the membership change.
    expect(persisted(driver.pass(electionTimeoutMs)).length).to.be.above(0);
  });

  it('aborts the transfer if the successor has not taken over within an election timeout', () => {
    const driver = leading();
    driver.transfer('2');
    driver.propose(7);
    expect(persisted(driver.pass(electionTimeoutMs - 1))).to.deep.equal([]);
    expect(persisted(driver.pass(1))).to.have.length(1);
    expect(driver.status()).to.include({ leads: true, open: 1, pending: 0 });
    expect(
      receivers(driver.appended('2', 1, 2), 'timeoutNow'),
      'the aborted transfer is not resumed',
    ).to.deep.equal([]);
    driver.beatReply('1', 1, 1);
    expect(receivers(driver.transfer('1'), 'timeoutNow')).to.deep.equal([]);
    expect(receivers(driver.appended('1', 1, 2), 'timeoutNow'), 'a new transfer can start').to.deep.equal([
      '1/server',
    ]);
  });

  it('votes for the successor and becomes a follower', () => {
    const driver = leading();
    driver.transfer('1');
    const effects = driver.requestVote('1', 2, at(1, 1), true);
    expect(sent(effects, 'voteReply')).to.deep.equal([
      ['1/server', { type: 'voteReply', term: 2, granted: true }],
    ]);
    expect(driver.is('follower.following')).to.equal(true);
  });

  it('does not transfer to an unknown node, a learner or itself', () => {
    const driver = leading();
    driver.setMembers('0', '1', '2', '3');
    driver.appended('1', 1, 2);
    for (const node of ['9', '3', '0']) {
      expect(driver.transfer(node), node).to.deep.equal([]);
      expect(persisted(driver.propose(7)), 'the leader keeps appending').to.have.length(1);
    }
  });

  it('attempts each transfer request only once, however often it is repeated', () => {
    const driver = leading();
    driver.requestTransfer({ term: 1, number: 5 }, '2');
    expect(driver.status()).to.include({ request: 5, transfer: 'underWay' });
    driver.pass(electionTimeoutMs);
    driver.beatReply('2', 1, 1);
    expect(driver.status()).to.include({ request: 5, transfer: 'failed' });
    for (const number of [5, 4]) driver.requestTransfer({ term: 1, number }, '2');
    driver.requestTransfer({ term: 2, number: 9 }, '2');
    expect(persisted(driver.propose(7)), 'commands are not held').to.have.length(1);
    driver.requestTransfer({ term: 1, number: 6 }, '2');
    expect(driver.status()).to.include({ request: 6, transfer: 'underWay' });
  });

  it('rejects a transfer to a server that has not replied within an election timeout', () => {
    const driver = leading();
    driver.pass(electionTimeoutMs - 1);
    driver.beatReply('1', 1, 1);
    driver.pass(1);
    expect(driver.transfer('2')).to.deep.equal([]);
    expect(driver.status()).to.include({ transfer: 'unheard' });
    expect(persisted(driver.propose(7)), 'the leader keeps appending').to.have.length(1);
    expect(
      receivers(driver.transfer(), 'timeoutNow'),
      'the inactive server is not picked by default',
    ).to.deep.equal([]);
    expect(receivers(driver.appended('1', 1, 2), 'timeoutNow')).to.deep.equal(['1/server']);
  });

  it('resends TimeoutNow on each heartbeat reply from the successor', () => {
    const driver = leading();
    driver.transfer('1');
    expect(receivers(driver.beatReply('1', 1, 1), 'timeoutNow')).to.deep.equal(['1/server']);
  });

  it('does not start a transfer if it is the only voter', () => {
    const driver = new ServerDriver({ voters: ['0'] });
    driver.pass(500);
    expect(driver.transfer()).to.deep.equal([]);
    expect(persisted(driver.propose(7))).to.have.length(1);
  });
});

describe('a server that receives TimeoutNow (thesis, section 3.10)', () => {
  /** Returns a follower of server 1 in term 3 that has just received a heartbeat. */
  function following(options: ConstructorParameters<typeof ServerDriver>[0] = {}) {
    const driver = new ServerDriver({ term: 3, log: logOf([1, 3]), ...options });
    driver.heartbeat(3);
    return driver;
  }
  const timeoutNow = (driver: ServerDriver, term = 3) =>
    driver.receive({ type: 'timeoutNow', term }, '1/server');

  it('skips the pre-vote and marks its vote requests as a transfer (section 4.2.3)', () => {
    const driver = following();
    const effects = timeoutNow(driver);
    const message = { type: 'requestVote', term: 4, last: at(2, 3), isTransfer: true };
    expect(sent(effects, 'requestVote')).to.deep.equal([
      ['1/server', message],
      ['2/server', message],
    ]);
    driver.voteReply('1', 4, true);
    expect(driver.status()).to.include({ leads: true, term: 4 });
  });

  it('ignores TimeoutNow from a different term', () => {
    for (const term of [2, 4]) expect(timeoutNow(following(), term)).to.deep.equal([]);
  });

  it('falls back to a regular election if the transfer election fails', () => {
    const driver = following();
    timeoutNow(driver);
    driver.pass(electionTimeoutMs + electionSpreadMs);
    expect(driver.is('candidate.preVote')).to.equal(true);
    const effects = driver.preVoteReply('2', 5, true);
    expect(sent(effects, 'requestVote')[0]![1]).to.deep.include({ term: 5, isTransfer: false });
  });

  it('ignores TimeoutNow if its state is lost or it is not a voter', () => {
    const lost = following({ log: logOf([3], at(7, 2)), applied: 0 });
    expect(receivers(timeoutNow(lost), 'requestVote')).to.deep.equal([]);
    const learner = new ServerDriver({ term: 3, voters: ['1', '2', '3'] });
    learner.append(3, at(0, 0), entriesOf([3]));
    expect(receivers(timeoutNow(learner), 'requestVote')).to.deep.equal([]);
  });
});
