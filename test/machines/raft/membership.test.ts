import { expect } from 'chai';
import type { Effect } from '../../../actors/core/effects.ts';
import type { Entry } from '../../../machines/raft/log.ts';
import { early, persisted, receivers, sent } from '../role-driver.ts';
import { entriesOf, logWith, ServerDriver } from './server-driver.ts';
import { at, changeTo, configuration, settings } from './values.ts';

const { electionTimeoutMs, electionSpreadMs, heartbeatMs, retryMs } = settings();

/** Returns the leader of servers 0, 1 and 2 in term 1, with its no-op committed. */
function leading(options: ConstructorParameters<typeof ServerDriver>[0] = {}) {
  const driver = new ServerDriver(options);
  driver.lead();
  driver.appended('1', 1, 1);
  return driver;
}

/** Returns the configurations in the log on disk. */
function changesOf(driver: ServerDriver) {
  return driver.onDisk().log.entries.flatMap(({ configuration: to }) => (to === undefined ? [] : [to]));
}

/** Returns server 0 with the given log, in the term of its last entry. */
function withLog(...entries: Entry[]) {
  return new ServerDriver({ log: logWith(entries), term: entries.at(-1)!.term });
}

const LEARNING = configuration(['0', '1', '2'], { learners: ['3'] });
const JOINT = configuration(['0', '1', '2'], { next: ['0', '1', '2', '3'] });
const GROWN = configuration(['0', '1', '2', '3']);

describe('the current configuration (thesis, section 4.1)', () => {
  it('takes effect on the leader as soon as it is appended, before it is committed', () => {
    const driver = leading();
    const effects = driver.setMembers('0', '1', '2', '3');
    expect(changesOf(driver)).to.deep.equal([LEARNING]);
    expect(receivers(effects, 'probe')).to.deep.equal(['3/server']);
    expect(receivers(driver.pass(heartbeatMs), 'heartbeat')).to.include('3/server');
    expect(driver.status().members).to.deep.equal({
      voters: ['0', '1', '2'],
      learners: ['3'],
      changing: true,
      target: ['0', '1', '2', '3'],
    });
  });

  it('takes effect on a follower when it is appended, and reverts when it is truncated', () => {
    const driver = new ServerDriver({ term: 1 });
    driver.append(1, at(0, 0), [changeTo(1, ['0', '1', '2', '3'])]);
    expect(driver.status().members?.voters).to.deep.equal(['0', '1', '2', '3']);
    expect(driver.restart().status().members?.voters).to.have.length(4);
    driver.append(2, at(0, 0), entriesOf([2]));
    expect(driver.status().members?.voters).to.deep.equal(['0', '1', '2']);
    expect(driver.restart().status().members?.voters).to.have.length(3);
  });

  it('determines which servers a candidate asks and whose votes count', () => {
    const driver = withLog(changeTo(1, ['0', '3', '4']));
    expect(receivers(driver.stand('3'), 'requestVote')).to.deep.equal(['3/server', '4/server']);
    driver.voteReply('1', 2, true);
    expect(driver.status().leads, 'a vote from a removed server').to.equal(false);
    driver.voteReply('4', 2, true);
    expect(driver.status().leads).to.equal(true);
  });

  it('does not prevent a vote for a candidate that is not a member', () => {
    const driver = new ServerDriver({ term: 1 });
    driver.pass(electionTimeoutMs);
    const [[, reply]] = sent(driver.requestVote('7', 2, at(3, 1)), 'voteReply') as unknown as [
      [string, { granted: boolean }],
    ];
    expect(reply.granted).to.equal(true);
  });
});

describe('learners (section 4.2.1)', () => {
  it('count toward neither commits nor elections', () => {
    const driver = leading();
    driver.setMembers('0', '1', '2', '3');
    driver.propose(7);
    driver.appended('3', 1, 2);
    expect(driver.status().open).to.equal(2);
    driver.appended('1', 1, 2);
    expect(driver.status().open).to.equal(1);

    const candidate = withLog({ term: 1, batch: [], configuration: LEARNING });
    expect(receivers(candidate.stand(), 'requestVote')).to.deep.equal(['1/server', '2/server']);
    candidate.voteReply('3', 2, true);
    expect(candidate.status().leads).to.equal(false);
  });

  it('never campaign, and report that they have no vote', () => {
    const driver = new ServerDriver({ voters: ['1', '2'], term: 1 });
    driver.append(1, at(0, 0), [changeTo(1, ['1', '2'], { learners: ['0'] })]);
    expect(driver.status().hasVote).to.equal(false);
    expect(receivers(driver.pass(electionTimeoutMs * 20), 'preVote')).to.deep.equal([]);
  });

  it("do not count toward the leader's quorum check (section 6.2)", () => {
    const driver = leading();
    driver.setMembers('0', '1', '2', '3');
    driver.appended('1', 1, 2);
    for (let round = 1; round < 40; round++) {
      driver.beatReply('3', 1, round);
      driver.pass(heartbeatMs);
    }
    expect(driver.status().leads).to.equal(false);
  });

  it('become voters after completing a catch-up round within an election timeout', () => {
    const driver = leading();
    driver.setMembers('0', '1', '2', '3');
    driver.appended('1', 1, 2);
    driver.propose(7);
    driver.appended('3', 1, 1);
    expect(changesOf(driver)).to.deep.equal([LEARNING]);
    driver.appended('3', 1, 2);
    expect(changesOf(driver), 'entries appended during the round are not required').to.deep.equal([
      LEARNING,
      JOINT,
    ]);
  });

  it('start another catch-up round if a round takes longer than an election timeout', () => {
    const driver = leading();
    driver.setMembers('0', '1', '2', '3');
    driver.appended('1', 1, 2);
    driver.propose(7);
    for (let round = 1; round < 10; round++) {
      driver.beatReply('1', 1, round);
      driver.pass(heartbeatMs);
    }
    driver.appended('3', 1, 2);
    expect(changesOf(driver), 'too slow').to.deep.equal([LEARNING]);
    driver.appended('3', 1, 2);
    expect(changesOf(driver), 'the learner lacks an entry').to.deep.equal([LEARNING]);
    driver.appended('3', 1, 3);
    expect(changesOf(driver)).to.deep.equal([LEARNING, JOINT]);
  });

  it('become voters on slow links if they lag only slightly after two slow rounds', () => {
    const driver = leading();
    driver.setMembers('0', '1', '2', '3');
    driver.appended('1', 1, 2);
    const longRound = (match: number) => {
      driver.propose(7);
      driver.appended('1', 1, match + 1);
      for (let beat = 1; beat < 10; beat++) {
        driver.beatReply('1', 1, 10 * match + beat);
        driver.pass(heartbeatMs);
      }
      driver.appended('3', 1, match);
    };
    longRound(2);
    expect(changesOf(driver)).to.deep.equal([LEARNING]);
    longRound(3);
    expect(changesOf(driver)).to.deep.equal([LEARNING, JOINT]);
  });

  it('become voters immediately if they have the whole log', () => {
    const driver = leading();
    driver.setMembers('0', '1', '2', '3');
    driver.appended('3', 1, 2);
    driver.appended('1', 1, 2);
    expect(changesOf(driver)).to.deep.equal([LEARNING, JOINT]);
  });

  it('become voters together, even if they catch up at different times', () => {
    const driver = leading();
    driver.setMembers('0', '1', '2', '3', '4');
    driver.appended('1', 1, 2);
    driver.propose(7);
    for (const node of ['3', '4']) driver.appended(node, 1, 1);
    const keepOn = (ms: number) => {
      for (let passed = 0; passed < ms; passed += heartbeatMs) {
        driver.pass(heartbeatMs);
        driver.beatReply('1', 1, passed + 1);
      }
    };
    driver.appended('3', 1, 2);
    driver.propose(8);
    // The first learner's catch-up round ends long before the second learner catches up.
    keepOn(electionTimeoutMs * 3);
    driver.appended('4', 1, 4);
    expect(changesOf(driver), 'the first learner may have stopped').to.have.length(1);
    driver.beatReply('3', 1, 1);
    keepOn(retryMs);
    expect(changesOf(driver).at(-1)).to.deep.equal(
      configuration(['0', '1', '2'], { next: ['0', '1', '2', '3', '4'] }),
    );
  });

  it('are removed when they are no longer among the target voters', () => {
    const driver = leading();
    driver.setMembers('0', '1', '2', '3');
    driver.appended('1', 1, 2);
    const effects = driver.setMembers('0', '1', '2');
    expect(changesOf(driver).at(-1)).to.deep.equal(configuration(['0', '1', '2']));
    expect(receivers(effects, 'appendEntries')).to.not.include('3/server');
  });
});

describe('joint consensus (section 4.3)', () => {
  /**
   * Returns a leader that has appended a joint configuration, which replaces servers 1 and 2 with 3 and 4.
   */
  function joint() {
    const driver = leading();
    driver.setMembers('0', '3', '4');
    driver.appended('1', 1, 2);
    for (const node of ['3', '4']) driver.appended(node, 1, 2);
    expect(changesOf(driver).at(-1)).to.deep.equal(configuration(['0', '1', '2'], { next: ['0', '3', '4'] }));
    return driver;
  }

  it('commits only with majorities of both the old and the new voters', () => {
    const driver = joint();
    driver.appended('1', 1, 3);
    driver.appended('2', 1, 3);
    expect(driver.status().open, 'all old voters, but no new majority').to.equal(1);
    driver.appended('3', 1, 3);
    expect(changesOf(driver).at(-1)).to.deep.equal(configuration(['0', '3', '4']));
    const other = joint();
    other.appended('3', 1, 3);
    other.appended('4', 1, 3);
    expect(other.status().open, 'all new voters, but no old majority').to.equal(1);
  });

  it('elects a leader only with majorities of both the old and the new voters', () => {
    const driver = withLog(changeTo(1, ['0', '1', '2'], { next: ['0', '3', '4'] }));
    const asked = driver.stand('1', '3');
    expect(receivers(asked, 'requestVote')).to.deep.equal(['1/server', '2/server', '3/server', '4/server']);
    driver.voteReply('1', 2, true);
    driver.voteReply('2', 2, true);
    expect(driver.status().leads).to.equal(false);
    driver.voteReply('4', 2, true);
    expect(driver.status().leads).to.equal(true);
  });

  it('requires both majorities for a pre-vote (section 9.6) and for the quorum check (section 6.2)', () => {
    const driver = withLog(changeTo(1, ['0', '1', '2'], { next: ['0', '3', '4'] }));
    driver.pass(electionTimeoutMs + electionSpreadMs / 2);
    driver.preVoteReply('1', 2, true);
    driver.preVoteReply('2', 2, true);
    expect(driver.is('candidate.preVote')).to.equal(true);

    const leader = joint();
    for (let round = 1; round < 40; round++) {
      leader.beatReply('1', 1, round);
      leader.pass(heartbeatMs);
    }
    expect(leader.status().leads).to.equal(false);
  });

  it('ends with the new configuration, which the new voters alone commit', () => {
    const driver = joint();
    driver.appended('1', 1, 3);
    driver.appended('3', 1, 3);
    expect(driver.status().members).to.deep.equal({
      voters: ['0', '3', '4'],
      learners: [],
      changing: true,
      target: ['0', '3', '4'],
      removed: ['1', '2'],
    });
    expect(receivers(driver.pass(heartbeatMs), 'heartbeat')).to.deep.equal(['3/server', '4/server']);
    driver.appended('4', 1, 4);
    expect(driver.status()).to.deep.include({ open: 0 });
    expect(driver.status().members?.changing).to.equal(false);
    expect(driver.setMembers('0', '3', '4'), 'the target is already reached').to.deep.equal([]);
  });

  it("sends the new configuration only after the leader's own flush", () => {
    const driver = joint();
    driver.appended('1', 1, 3);
    const effects = driver.appended('3', 1, 3);
    expect(changesOf(driver).at(-1)).to.deep.equal(configuration(['0', '3', '4']));
    expect(receivers(effects, 'appendEntries')).to.include('3/server');
    expect(early(effects)).to.deep.equal([]);
    // Retransmissions also wait for the flush.
    driver.beatReply('3', 1, 2);
    driver.pass(retryMs);
    const again = driver.pass(retryMs);
    expect(receivers(again, 'appendEntries')).to.include('3/server');
    expect(early(again)).to.not.include('appendEntries');
  });

  it('lets no later entry overtake a configuration that waits for the flush', () => {
    const driver = joint();
    driver.appended('1', 1, 3);
    driver.appended('3', 1, 3);
    const behind = driver.propose(1);
    expect(receivers(behind, 'appendEntries')).to.include('3/server');
    expect(early(behind)).to.deep.equal([]);
    driver.appended('3', 1, 5);
    expect(early(driver.propose(2))).to.include('appendEntries');
  });

  it('is completed by a new leader without a new request', () => {
    const driver = withLog(changeTo(1, ['0', '1', '2'], { next: ['0', '1', '2', '3'] }));
    driver.lead('1', '3');
    expect(changesOf(driver)).to.have.length(1);
    driver.appended('1', 2, 2);
    driver.appended('3', 2, 2);
    expect(changesOf(driver).at(-1)).to.deep.equal(GROWN);
  });
});

describe('a membership change', () => {
  it('appends each configuration only after the previous one is committed', () => {
    const driver = leading();
    driver.setMembers('0', '1', '2', '3');
    expect(persisted(driver.setMembers('0', '1', '2', '4'))).to.deep.equal([]);
    expect(persisted(driver.pass(retryMs))).to.deep.equal([]);
    driver.appended('1', 1, 2);
    expect(changesOf(driver), 'the latest target wins').to.deep.equal([
      LEARNING,
      configuration(['0', '1', '2'], { learners: ['4'] }),
    ]);
  });

  it('does not start on later retries if the target has no voters', () => {
    const driver = leading();
    expect(driver.setMembers()).to.deep.equal([]);
    expect(persisted(driver.pass(retryMs * 3))).to.deep.equal([]);
  });

  it('is idempotent when the request is repeated', () => {
    const driver = leading();
    driver.setMembers('0', '1', '2', '3');
    driver.appended('1', 1, 2);
    for (let times = 0; times < 3; times++) {
      expect(persisted(driver.setMembers('0', '1', '2', '3'))).to.deep.equal([]);
    }
    driver.appended('3', 1, 2);
    expect(changesOf(driver)).to.deep.equal([LEARNING, JOINT]);
  });

  it('starts only after the leader has committed an entry of its own term (section 4.1)', () => {
    const driver = new ServerDriver();
    driver.lead();
    expect(persisted(driver.setMembers('0', '1', '2', '3'))).to.deep.equal([]);
    driver.appended('1', 1, 1);
    expect(changesOf(driver)).to.deep.equal([LEARNING]);
  });

  it('loses its target when the leader steps down, until the request is repeated', () => {
    const driver = leading();
    driver.setMembers('0', '1', '2', '3');
    driver.heartbeat(2);
    driver.requestVote('1', 3, at(9, 2), true);
    driver.lead();
    driver.appended('1', 4, 3);
    expect(changesOf(driver)).to.deep.equal([LEARNING]);
    driver.setMembers('0', '1', '2');
    expect(changesOf(driver).at(-1)).to.deep.equal(configuration(['0', '1', '2']));
  });

  it('is ignored if the target has no voters', () => {
    const driver = leading();
    expect(driver.setMembers()).to.deep.equal([]);
    expect(driver.appended('1', 1, 1)).to.deep.equal([]);
    expect(changesOf(driver)).to.deep.equal([]);
  });

  it('survives compaction and a restart', () => {
    const driver = leading({ settings: { logKeptBytes: 0 } });
    driver.setMembers('0', '1', '2', '3');
    driver.appended('1', 1, 2);
    driver.durable(2);
    expect(driver.onDisk().log.base.index).to.equal(2);
    const { members } = driver.restart({ applied: 2 }).status();
    expect(members).to.deep.equal({ voters: ['0', '1', '2'], learners: ['3'], changing: false });
  });
});

describe('a membership request', () => {
  const GROW = ['0', '1', '2', '3'];

  it('is ignored if a duplicate arrives after a later request', () => {
    const driver = leading();
    driver.requestMembers({ term: 1, number: 1 }, '0', '1', '2');
    driver.requestMembers({ term: 1, number: 2 }, ...GROW);
    driver.appended('1', 1, 2);
    expect(driver.requestMembers({ term: 1, number: 1 }, '0', '1', '2')).to.deep.equal([]);
    driver.appended('3', 1, 2);
    expect(changesOf(driver)).to.deep.equal([LEARNING, JOINT]);
  });

  it('is ignored if another request was accepted since the administrator read the status', () => {
    const driver = leading();
    const basis = { request: 0, voters: ['0', '1', '2'] };
    driver.receive({ type: 'setMembers', voters: GROW, request: { term: 1, number: 1 }, basis }, 'clients/a');
    driver.appended('1', 1, 2);
    for (const number of [1, 2])
      driver.receive(
        { type: 'setMembers', voters: ['0', '1'], request: { term: 1, number }, basis },
        'clients/b',
      );
    expect(changesOf(driver)).to.deep.equal([LEARNING]);
  });

  it('is ignored if the voters have changed since the administrator read the status', () => {
    const driver = leading();
    driver.setMembers('0', '1');
    const basis = { request: 1, voters: ['0', '1', '2'] };
    for (const index of [2, 3]) {
      driver.receive(
        { type: 'setMembers', voters: GROW, request: { term: 1, number: 2 }, basis },
        'clients/b',
      );
      driver.appended('1', 1, index);
    }
    driver.receive({ type: 'setMembers', voters: GROW, request: { term: 1, number: 2 }, basis }, 'clients/b');
    expect(driver.status().members).to.deep.equal({
      voters: ['0', '1'],
      learners: [],
      changing: false,
      removed: ['2'],
    });
  });

  it('keeps the learners that it names through every step, and removes the others', () => {
    const learners = ['3', '4'];
    const driver = withLog({
      term: 1,
      batch: [],
      configuration: configuration(['0', '1', '2'], { learners }),
    });
    driver.lead();
    driver.appended('1', 2, 2);
    const request = { term: 2, number: 1 };
    driver.receive({ type: 'setMembers', voters: ['0', '1'], learners: ['3', '5'], request }, 'clients/a');
    for (const index of [3, 4, 5]) driver.appended('1', 2, index);
    expect(changesOf(driver).slice(1)).to.deep.equal([
      LEARNING,
      configuration(['0', '1', '2'], { next: ['0', '1'], learners: ['3'] }),
      configuration(['0', '1'], { learners: ['3'] }),
    ]);
  });

  it('is ignored by the leader of a different term', () => {
    const driver = leading();
    for (const term of [0, 2]) expect(driver.requestMembers({ term, number: 9 }, ...GROW)).to.deep.equal([]);
    driver.heartbeat(2);
    driver.lead();
    driver.appended('1', 3, 2);
    expect(driver.requestMembers({ term: 1, number: 9 }, ...GROW)).to.deep.equal([]);
    driver.requestMembers({ term: 3, number: 9 }, ...GROW);
    expect(changesOf(driver)).to.deep.equal([LEARNING]);
  });

  it('appears in the status once the leader has committed an entry of its own term', () => {
    const driver = new ServerDriver();
    driver.lead();
    driver.requestMembers({ term: 1, number: 7 }, '0', '1', '2');
    expect(driver.status().request).to.equal(0);
    driver.appended('1', 1, 1);
    expect(driver.status().request).to.equal(7);
  });

  it('is accepted without a number only if the configuration has never changed', () => {
    const driver = leading();
    driver.requestMembers(undefined, ...GROW);
    expect(changesOf(driver)).to.deep.equal([LEARNING]);
    driver.appended('1', 1, 2);
    expect(driver.requestMembers(undefined, '0', '1', '2')).to.deep.equal([]);
  });
});

describe('a leader that is being removed (section 4.2.2)', () => {
  /** Returns a leader whose log ends with a configuration of only servers 1 and 2. */
  function leaving() {
    const driver = leading();
    driver.setMembers('1', '2');
    driver.appended('1', 1, 2);
    expect(driver.status().open, 'only one of the two new voters has the entry').to.equal(1);
    driver.appended('2', 1, 2);
    expect(changesOf(driver).at(-1)).to.deep.equal(configuration(['1', '2']));
    return driver;
  }

  it('does not count itself, and steps down when the configuration without it is committed', () => {
    const driver = leaving();
    driver.appended('1', 1, 3);
    expect(driver.status()).to.include({ leads: true, open: 1, hasVote: false });
    driver.appended('2', 1, 3);
    expect(driver.status()).to.include({ leads: false, open: 0 });
    expect(driver.is('follower')).to.equal(true);
  });

  it('transfers leadership to the most up-to-date remaining voter immediately', () => {
    const driver = leaving();
    driver.propose(7);
    driver.appended('2', 1, 4);
    const effects = driver.appended('1', 1, 3);
    expect(sent(effects, 'timeoutNow')).to.deep.equal([['2/server', { type: 'timeoutNow', term: 1 }]]);
  });

  it('does not count itself when it confirms a read (section 6.4)', () => {
    const driver = leaving();
    driver.confirmRead('t');
    const round = Number(sent(driver.pass(heartbeatMs), 'heartbeat')[0]![1]['round' as never]);
    expect(receivers(driver.beatReply('1', 1, round), 'readConfirmed')).to.deep.equal([]);
    expect(receivers(driver.beatReply('2', 1, round), 'readConfirmed')).to.have.length(1);
  });

  it('may campaign until it knows that its removal is committed', () => {
    const driver = leaving().restart();
    expect(receivers(driver.stand('1', '2'), 'requestVote')).to.deep.equal(['1/server', '2/server']);
    driver.voteReply('1', 2, true);
    expect(driver.status().leads, 'its own vote does not count').to.equal(false);
    driver.voteReply('2', 2, true);
    expect(driver.status().leads).to.equal(true);
    driver.appended('1', 2, 4);
    driver.appended('2', 2, 4);
    expect(driver.status().leads).to.equal(false);
  });

  it('never campaigns once its removal is committed', () => {
    const driver = leaving();
    driver.appended('1', 1, 3);
    driver.appended('2', 1, 3);
    expect(receivers(driver.pass(20_000), 'preVote')).to.deep.equal([]);
  });
});

describe('a server that was removed (section 4.2.3)', () => {
  function inPreVote(driver = new ServerDriver({ term: 3 })) {
    driver.pass(electionTimeoutMs + electionSpreadMs / 2);
    expect(driver.is('candidate.preVote')).to.equal(true);
    return driver;
  }
  const isMember = (effects: readonly Effect[]) => {
    const [[, reply]] = sent(effects, 'preVoteReply') as unknown as [[string, { isMember: boolean }]];
    return reply.isMember;
  };

  it('learns of its removal from the pre-vote reply of a server that has committed the removal', () => {
    const driver = new ServerDriver({ term: 3 });
    driver.append(3, at(0, 0), [changeTo(3, ['0', '1', '4'])]);
    expect(isMember(driver.preVote('2', 4, at(0, 0))), 'not committed yet').to.equal(true);
    expect(isMember(driver.preVote('4', 4, at(0, 0)))).to.equal(false);
    driver.commit(3, 1, at(1, 3));
    expect(isMember(driver.preVote('2', 4, at(0, 0)))).to.equal(false);
    expect(isMember(driver.preVote('4', 4, at(0, 0)))).to.equal(true);
  });

  it('sends no more messages once it learns of its removal', () => {
    const driver = inPreVote();
    driver.preVoteReply('1', 4, false, { commit: 5, isMember: false });
    expect(driver.is('follower.removed')).to.equal(true);
    expect(driver.pass(20_000)).to.deep.equal([]);
  });

  it('follows a leader that adds it again', () => {
    const driver = inPreVote();
    driver.preVoteReply('1', 4, false, { commit: 5, isMember: false });
    driver.heartbeat(3);
    expect(driver.is('follower.following')).to.equal(true);
  });

  it('believes a removal notice only from a server that has committed its latest configuration', () => {
    const log = logWith(
      [...entriesOf([3, 3]), changeTo(3, ['0', '1', '2'])],
      at(0, 0),
      configuration(['1', '2']),
    );
    const driver = inPreVote(new ServerDriver({ term: 3, log }));
    driver.preVoteReply('1', 4, false, { commit: 2, isMember: false });
    expect(
      driver.is('candidate.preVote'),
      'it may have to lead, as the only server with this entry',
    ).to.equal(true);
    driver.preVoteReply('2', 4, false, { commit: 3, isMember: false });
    expect(driver.is('follower.removed')).to.equal(true);
  });
});
