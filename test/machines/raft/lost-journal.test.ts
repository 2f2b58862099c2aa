import { expect } from 'chai';
import { persisted, receivers, sent } from '../role-driver.ts';
import { entriesOf, logWith, ServerDriver } from './server-driver.ts';
import { at, changeTo, configuration, entry, settings } from './values.ts';

const { electionTimeoutMs, heartbeatMs, retryMs } = settings();

/** The nonce of every server under test, because the driver's random source is constant. */
const NONCE = 1;
const WITH_LEARNER = configuration(['0', '1', '2'], { learners: ['2#1'] });
const JOINT = configuration(['0', '1', '2'], { next: ['0', '1', '2#1'] });
const REPLACED = configuration(['0', '1', '2#1']);

function lostJournal() {
  return new ServerDriver({ hasLostJournal: true });
}

/** Returns the leader of servers 0, 1 and 2 in term 1, with its no-op committed. */
function leading() {
  const driver = new ServerDriver();
  driver.lead();
  driver.appended('1', 1, 1);
  return driver;
}

/**
 * Returns a leader that has committed a configuration with server 2 as a learner, after server 2 lost its
 * journal.
 */
function readmitting() {
  const driver = leading();
  driver.forgot('2', 5);
  driver.propose(7);
  driver.appended('1', 1, 2);
  expect(changesOf(driver)).to.deep.equal([WITH_LEARNER]);
  return driver;
}

/** Returns a leader that is repairing server 2, which has not responded for an election timeout. */
function stalledRepair() {
  const driver = readmitting();
  driver.appended('1', 1, 3);
  passElectionTimeout(driver, ['1']);
  return driver;
}

/** A leader of five voters, two of which have lost their journals and are learners now. */
function readmittingTwo() {
  const driver = new ServerDriver({ voters: ['0', '1', '2', '3', '4'] });
  driver.lead('1', '2');
  for (const node of ['1', '2']) driver.appended(node, 1, 1);
  driver.forgot('3', 5);
  driver.forgot('4', 6);
  for (const index of [2, 3]) for (const node of ['1', '2']) driver.appended(node, 1, index);
  return driver;
}

function passElectionTimeout(driver: ServerDriver, responding: readonly string[]): void {
  for (let passedMs = 0; passedMs <= electionTimeoutMs; passedMs += heartbeatMs) {
    driver.pass(heartbeatMs);
    for (const node of responding) driver.beatReply(node, 1, 1);
  }
}

function changesOf(driver: ServerDriver) {
  return driver.onDisk().log.entries.flatMap(({ configuration: to }) => (to === undefined ? [] : [to]));
}

function appendedAs(driver: ServerDriver, member: string, match: number, term = 1) {
  const node = member.split('#')[0];
  return driver.receive({ type: 'appended', term, match, member }, `${node}/server`);
}

function welcomesIn(effects: ReturnType<ServerDriver['receive']>) {
  return sent(effects, 'welcome');
}

describe('a server that has lost its journal', () => {
  it('persists the loss first, so that it is still known after a restart', () => {
    const driver = lostJournal();
    expect(driver.onDisk().hasLostJournal).to.equal(true);
    const next = driver.restart();
    expect(next.is('lostJournal')).to.equal(true);
    expect(sent(next.heartbeat(1), 'forgot')).to.have.length(1);
  });

  it('ignores vote requests and entries, and replies to a heartbeat by reporting the loss', () => {
    const driver = lostJournal();
    expect(driver.preVote('1', 2, at(9, 1))).to.deep.equal([]);
    expect(driver.requestVote('1', 2, at(9, 1), true)).to.deep.equal([]);
    expect(driver.append(2, at(0, 0), entriesOf([2]))).to.deep.equal([]);
    expect(driver.probe(2, at(0, 0))).to.deep.equal([]);
    expect(driver.receive({ type: 'timeoutNow', term: 2 }, '1/server')).to.deep.equal([]);
    expect(sent(driver.heartbeat(2))).to.deep.equal([
      ['1/server', { type: 'forgot', nonce: NONCE, term: 2, round: 1 }],
    ]);
    expect(driver.onDisk()).to.deep.include({ term: 0, votedFor: undefined });
    expect(driver.status()).to.deep.include({ hasVote: false, leads: false });
  });

  it('never campaigns, however long there is no leader', () => {
    expect(sent(lostJournal().pass(electionTimeoutMs * 50))).to.deep.equal([]);
  });

  it('does not act as the first leader of a new cluster', () => {
    expect(new ServerDriver({ hasLostJournal: true, isFirstLeader: true }).is('lostJournal')).to.equal(true);
  });

  it('persists the member id that the leader assigns and includes it in its replies', () => {
    const driver = lostJournal();
    const effects = driver.welcome(3, '0#1', NONCE);
    expect(persisted(effects)).to.have.length(2);
    expect(driver.onDisk()).to.deep.include({ member: '0#1', hasLostJournal: false, term: 3 });
    for (const incarnation of [driver, driver.restart()]) {
      expect(sent(incarnation.append(3, at(0, 0), entriesOf([3])), 'appended')[0]![1]).to.deep.include({
        member: '0#1',
      });
    }
    driver.pass(electionTimeoutMs * 2);
    expect(sent(driver.requestVote('1', 4, at(9, 3)))[0]![1]).to.deep.include({
      granted: true,
      member: '0#1',
    });
  });

  it('ignores a `welcome` addressed to another incarnation', () => {
    const driver = lostJournal();
    driver.welcome(3, '0#1', NONCE + 1);
    expect(driver.is('lostJournal')).to.equal(true);
  });

  it('ignores a `welcome` from the leader of an older term', () => {
    const driver = lostJournal();
    driver.welcome(3, '0#2', NONCE);
    driver.welcome(2, '0#1', NONCE);
    expect(driver.onDisk().member).to.equal('0#2');
  });

  it('does not campaign until its new member id is a voter', () => {
    const driver = lostJournal();
    driver.welcome(3, '0#1', NONCE);
    driver.append(3, at(0, 0), [changeTo(3, ['0', '1', '2'], { learners: ['0#1'] })]);
    expect(receivers(driver.pass(electionTimeoutMs * 20), 'preVote')).to.deep.equal([]);
    driver.append(4, at(1, 3), [changeTo(4, ['0', '1', '2'], { next: ['0#1', '1', '2'] })]);
    expect(receivers(driver.pass(electionTimeoutMs * 20), 'preVote')).to.not.deep.equal([]);
  });

  it('reports `hasVote` once its log has the configuration without its old member id, even after a restart', () => {
    const driver = lostJournal();
    driver.welcome(3, '0#1', NONCE);
    const changes = [
      changeTo(3, ['0', '1', '2'], { learners: ['0#1'] }),
      changeTo(3, ['0', '1', '2'], { next: ['0#1', '1', '2'] }),
      changeTo(3, ['0#1', '1', '2']),
    ];
    changes.forEach((change, index) => {
      driver.append(3, at(index, index === 0 ? 0 : 3), [change]);
      for (const incarnation of [driver, driver.restart()]) {
        expect(incarnation.status().hasVote, `after change ${index}`).to.equal(index === 2);
      }
    });
  });

  it('reports the loss again if a heartbeat is addressed to a different member id', () => {
    const driver = lostJournal();
    driver.welcome(3, '0#1', NONCE);
    // This leader was elected by servers that never learned the new member id.
    const effects = driver.heartbeat(4);
    expect(sent(effects)).to.deep.equal([['1/server', { type: 'forgot', nonce: NONCE, term: 4, round: 1 }]]);
    const again = driver.receive({ type: 'heartbeat', term: 4, round: 2, to: '0#2' }, '1/server');
    expect(sent(again, 'forgot')).to.have.length(1);
    driver.welcome(4, '0#2', NONCE);
    const whole = driver.receive({ type: 'heartbeat', term: 4, round: 3, to: '0#2' }, '1/server');
    expect(sent(whole, 'heartbeatReply')[0]![1]).to.deep.include({ member: '0#2', round: 3 });
  });
});

describe('a leader that is notified of a lost journal', () => {
  it("adds the node's next incarnation as a learner and stops counting the previous one", () => {
    const driver = leading();
    driver.forgot('2', 5);
    expect(changesOf(driver)).to.deep.equal([WITH_LEARNER]);
    driver.appended('2', 1, 2);
    expect(driver.status().open, 'a reply from the previous incarnation').to.equal(1);
    driver.appended('1', 1, 2);
    expect(driver.status().open).to.be.at.most(1);
    const beats = sent(driver.pass(heartbeatMs), 'heartbeat');
    expect(beats.map(([to, message]) => [to, 'to' in message ? message.to : undefined])).to.deep.equal([
      ['1/server', undefined],
      ['2/server', '2#1'],
    ]);
  });

  it('replies to each report with `welcome` once the new member is committed, and not before', () => {
    const driver = leading();
    expect(welcomesIn(driver.forgot('2', 5))).to.deep.equal([]);
    expect(welcomesIn(driver.forgot('2', 5)), 'the member is only in the log').to.deep.equal([]);
    driver.appended('1', 1, 2);
    for (let times = 0; times < 2; times++) {
      expect(welcomesIn(driver.forgot('2', 5))).to.deep.equal([
        ['2/server', { type: 'welcome', term: 1, nonce: 5, member: '2#1' }],
      ]);
    }
    expect(changesOf(driver)).to.deep.equal([WITH_LEARNER]);
  });

  it('assigns one member id per incarnation, even if reports arrive before it can append', () => {
    const driver = new ServerDriver();
    driver.lead();
    for (let times = 0; times < 3; times++) expect(welcomesIn(driver.forgot('2', 5))).to.deep.equal([]);
    driver.appended('1', 1, 1);
    expect(changesOf(driver)).to.deep.equal([WITH_LEARNER]);
    driver.appended('1', 1, 2);
    expect(welcomesIn(driver.forgot('2', 5))[0]![1]).to.deep.include({ member: '2#1' });
  });

  it('replaces the previous incarnation by joint consensus once the new one has caught up', () => {
    const driver = readmitting();
    appendedAs(driver, '2#1', 3);
    expect(changesOf(driver)).to.deep.equal([WITH_LEARNER, JOINT]);
    appendedAs(driver, '2#1', 4);
    driver.appended('2', 1, 4);
    expect(changesOf(driver), 'only server 0 of the old voters has the entry').to.deep.equal([
      WITH_LEARNER,
      JOINT,
    ]);
    driver.appended('1', 1, 4);
    expect(changesOf(driver)).to.deep.equal([WITH_LEARNER, JOINT, REPLACED]);
    appendedAs(driver, '2#1', 5);
    expect(driver.status()).to.deep.include({ open: 0 });
    expect(driver.status().members).to.deep.equal({
      voters: ['0', '1', '2'],
      learners: [],
      changing: false,
    });
  });

  it('assigns another member id if the node loses its journal again while rejoining', () => {
    const driver = readmitting();
    driver.forgot('2', 6);
    expect(changesOf(driver).at(-1)).to.deep.equal(configuration(['0', '1', '2'], { learners: ['2#2'] }));
    driver.appended('1', 1, 4);
    expect(welcomesIn(driver.forgot('2', 6))[0]![1]).to.deep.include({ member: '2#2', nonce: 6 });
    appendedAs(driver, '2#1', 4);
    expect(changesOf(driver), 'a reply from the second incarnation').to.have.length(2);
    appendedAs(driver, '2#2', 4);
    expect(changesOf(driver).at(-1)).to.deep.equal(
      configuration(['0', '1', '2'], { next: ['0', '1', '2#2'] }),
    );
  });

  it('never reuses a member id, even after it has left the configuration', () => {
    const driver = readmitting();
    // The node is removed and then added again.
    driver.setMembers('0', '1');
    driver.appended('1', 1, 4);
    driver.setMembers('0', '1', '2');
    for (let index = 4; index < 8; index++) driver.appended('1', 1, index);
    driver.forgot('2', 6);
    driver.pass(retryMs);
    const names = changesOf(driver).flatMap(({ learners }) => learners);
    expect(names.filter((name) => name === '2#1')).to.have.length(1);
  });

  it('removes a voter that is being repaired together with its new id, so that no later leader assigns that id again', () => {
    const driver = readmitting();
    driver.setMembers('0', '1');
    expect(changesOf(driver)).to.deep.equal([
      WITH_LEARNER,
      configuration(['0', '1', '2'], { next: ['0', '1'] }),
    ]);
  });

  for (const [change, voters] of [
    ['addition', ['0', '1', '2', '3']],
    ['replacement of that node', ['0', '1', '3']],
  ] as const) {
    it(`restores the node's vote although the new node of an unfinished ${change} is down`, () => {
      const driver = leading();
      driver.setMembers(...voters);
      driver.appended('1', 1, 2);
      driver.forgot('2', 5);
      driver.appended('1', 1, 3);
      appendedAs(driver, '2#1', 3);
      expect(changesOf(driver).at(-1)).to.deep.equal({ ...JOINT, learners: ['3'] });
    });
  }

  it('ignores a delayed report of a loss, which would cost a healthy node its vote', () => {
    const later = leading();
    later.heartbeat(2);
    later.lead();
    later.appended('1', 3, 2);
    later.forgot('2', 5, { term: 1 });
    expect(changesOf(later), 'a report from an earlier term').to.deep.equal([]);

    const driver = readmitting();
    driver.forgot('2', 6, { round: 9 });
    const changes = changesOf(driver);
    driver.forgot('2', 5, { round: 8 });
    driver.appended('1', 1, 4);
    expect(changesOf(driver), 'a report from an earlier incarnation').to.deep.equal(changes);
  });

  it('ignores a delayed report from a node that has since got its id from the previous leader', () => {
    const log = logWith([changeTo(1, ['0', '1', '2'], { learners: ['2#1'] })]);
    const driver = new ServerDriver({ log, term: 1 });
    driver.lead();
    for (const index of [2, 3, 4]) {
      driver.appended('1', 2, index);
      appendedAs(driver, '2#1', index, 2);
    }
    driver.forgot('2', 5, { round: 1 });
    expect(changesOf(driver)).to.deep.equal([WITH_LEARNER, JOINT, REPLACED]);
    driver.pass(heartbeatMs);
    driver.forgot('2', 6, { round: 2 });
    expect(changesOf(driver).at(-1)?.learners, 'another loss').to.deep.equal(['2#2']);
  });

  it('readmits two nodes concurrently', () => {
    const driver = readmittingTwo();
    expect(changesOf(driver).at(-1)?.learners).to.deep.equal(['3#1', '4#1']);
    for (const member of ['3#1', '4#1']) appendedAs(driver, member, 3);
    expect(changesOf(driver).at(-1)?.nextVoters).to.deep.equal(['0', '1', '2', '3#1', '4#1']);
  });

  it('readmits one of two nodes if the other stops during its repair', () => {
    const driver = readmittingTwo();
    passElectionTimeout(driver, ['1', '2']);
    appendedAs(driver, '4#1', 3);
    expect(changesOf(driver).at(-1)).to.deep.equal(
      configuration(['0', '1', '2', '3', '4'], { next: ['0', '1', '2', '3', '4#1'], learners: ['3#1'] }),
    );
  });

  it('changes the voters without waiting for a node that has stopped during its repair', () => {
    const driver = stalledRepair();
    driver.setMembers('0', '1', '2', '3');
    for (const node of ['1', '3']) driver.appended(node, 1, 4);
    for (const node of ['1', '3']) driver.appended(node, 1, 5);
    expect(changesOf(driver).slice(2)).to.deep.equal([
      configuration(['0', '1', '2'], { next: ['0', '1', '2', '3'], learners: ['2#1'] }),
      configuration(['0', '1', '2', '3'], { learners: ['2#1'] }),
    ]);
  });

  it('waits for a node that has stopped during its repair if the new voters have no majority without it', () => {
    const driver = stalledRepair();
    driver.setMembers('0', '2');
    driver.pass(retryMs);
    expect(changesOf(driver)).to.deep.equal([WITH_LEARNER]);
  });

  it('completes a replacement that a previous leader started, without a new report', () => {
    const log = logWith([changeTo(1, ['0', '1', '2'], { learners: ['2#1'] })]);
    const driver = new ServerDriver({ log, term: 1 });
    driver.lead();
    driver.appended('1', 2, 2);
    appendedAs(driver, '2#1', 2, 2);
    expect(changesOf(driver).at(-1)).to.deep.equal(JOINT);
  });

  it('does not promote a new node that a previous leader added as a learner', () => {
    const log = logWith([changeTo(1, ['0', '1', '2'], { learners: ['3'] })]);
    const driver = new ServerDriver({ log, term: 1 });
    driver.lead();
    driver.appended('1', 2, 2);
    driver.appended('3', 2, 2);
    expect(changesOf(driver)).to.have.length(1);
  });

  it('ignores a report from a node that is not a member', () => {
    const driver = leading();
    expect(driver.forgot('7', 5)).to.deep.equal([]);
    expect(changesOf(driver)).to.deep.equal([]);
  });

  it('counts neither votes nor acknowledgements from a replaced incarnation', () => {
    const log = logWith([entry(1, 1), changeTo(1, ['0', '1', '2#1'])]);
    const driver = new ServerDriver({ log, term: 1 });
    driver.stand();
    driver.voteReply('2', 2, true);
    expect(driver.status().leads).to.equal(false);
    driver.receive({ type: 'voteReply', term: 2, granted: true, member: '2#1' }, '2/server');
    expect(driver.status().leads).to.equal(true);
    driver.appended('2', 2, 3);
    expect(driver.status().open).to.be.above(0);
    appendedAs(driver, '2#1', 3, 2);
    expect(driver.status().open).to.equal(0);
  });
});
