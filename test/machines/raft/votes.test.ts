import { expect } from 'chai';
import type { Effect } from '../../../actors/core/effects.ts';
import { voteRecord } from '../../../machines/raft/records.ts';
import fc from '../../fast-check.ts';
import { early, persisted, sent } from '../role-driver.ts';
import { logOf, ServerDriver } from './server-driver.ts';
import { at, settings } from './values.ts';

const { electionTimeoutMs } = settings();

/**
 * Returns a server whose election timeout has expired. By default, it is in term 2 and its log ends with
 * entry 3 of term 2.
 */
function leaderless(driver = new ServerDriver({ term: 2, log: logOf([1, 2, 2]) })): ServerDriver {
  driver.pass(electionTimeoutMs);
  return driver;
}

function isGranted(effects: readonly Effect[]): boolean {
  const [[, reply]] = sent(effects, 'voteReply') as unknown as [[string, { granted: boolean }]];
  return reply.granted;
}

describe('a server that loses the connection to a node', () => {
  const following = (reads: 'readIndex' | 'lease') => {
    const driver = new ServerDriver({ term: 2, log: logOf([1, 2, 2]), settings: settings({ reads }) });
    driver.heartbeat(2);
    return driver;
  };

  it('suspects the leader and grants votes immediately if the node was the leader', () => {
    const driver = following('readIndex');
    driver.peerDown('2');
    expect(driver.is('follower.following')).to.equal(true);
    expect(sent(driver.requestVote('2', 3, at(3, 2)), 'voteReply')).to.deep.equal([]);
    driver.peerDown('1');
    expect(driver.is('follower.suspecting')).to.equal(true);
    expect(isGranted(driver.requestVote('2', 3, at(3, 2)))).to.equal(true);
  });

  it("neither campaigns nor votes while the leader's lease may still be valid (section 6.4.1)", () => {
    const driver = following('lease');
    driver.peerDown('1');
    expect(driver.is('follower.following')).to.equal(true);
    expect(sent(driver.requestVote('2', 3, at(3, 2)), 'voteReply')).to.deep.equal([]);
    driver.pass(electionTimeoutMs);
    expect(isGranted(driver.requestVote('2', 3, at(3, 2)))).to.equal(true);
  });
});

describe('vote granting', () => {
  describe('one vote per term (thesis, section 3.4)', () => {
    it('votes for the first candidate and persists the vote before replying (section 3.8)', () => {
      const effects = leaderless().requestVote('1', 3, at(3, 2));
      expect(persisted(effects)).to.deep.equal([voteRecord(3, undefined), voteRecord(3, '1')]);
      expect(sent(effects, 'voteReply')).to.deep.equal([
        ['1/server', { type: 'voteReply', term: 3, granted: true }],
      ]);
      expect(early(effects)).to.deep.equal([]);
    });

    it('rejects a second candidate in the same term', () => {
      const driver = leaderless();
      driver.requestVote('1', 3, at(3, 2));
      expect(isGranted(driver.requestVote('2', 3, at(9, 2)))).to.equal(false);
      expect(driver.onDisk().votedFor).to.equal('1');
    });

    it('repeats its vote for the same candidate without writing again', () => {
      const driver = leaderless();
      driver.requestVote('1', 3, at(3, 2));
      const again = driver.requestVote('1', 3, at(3, 2));
      expect(isGranted(again)).to.equal(true);
      expect(persisted(again)).to.deep.equal([]);
    });

    it('rejects other candidates after voting for itself', () => {
      const driver = leaderless();
      driver.stand();
      expect(isGranted(driver.requestVote('1', 3, at(9, 2)))).to.equal(false);
    });

    it('remembers its vote after a restart', () => {
      const before = leaderless();
      before.requestVote('1', 3, at(3, 2));
      const after = leaderless(before.restart());
      expect(isGranted(after.requestVote('2', 3, at(9, 2)))).to.equal(false);
      expect(isGranted(after.requestVote('1', 3, at(3, 2)))).to.equal(true);
      expect(isGranted(after.requestVote('2', 4, at(3, 2))), 'it may vote again in the next term').to.equal(
        true,
      );
    });

    it('never votes for two candidates in one term, under any order of requests and restarts', async () => {
      const ask = fc.record({
        from: fc.constantFrom('1', '2'),
        term: fc.integer({ min: 1, max: 6 }),
        last: fc.constantFrom(at(3, 2), at(2, 2), at(4, 2), at(1, 3)),
        isTransfer: fc.boolean(),
        next: fc.constantFrom('nothing', 'restart', 'wait'),
      });
      await fc.assert(
        fc.property(fc.array(ask, { maxLength: 30 }), (asked) => {
          const votes = new Map<number, string>();
          let driver = leaderless();
          let { term } = driver.status();
          for (const { from, term: wanted, last, isTransfer, next } of asked) {
            const effects = driver.requestVote(from, wanted, last, isTransfer);
            if (sent(effects, 'voteReply').length > 0 && isGranted(effects)) {
              expect(votes.get(wanted) ?? from).to.equal(from);
              votes.set(wanted, from);
              expect(driver.onDisk()).to.include({ term: wanted, votedFor: from });
            }
            if (next === 'restart') driver = driver.restart();
            if (next === 'wait') driver.pass(electionTimeoutMs);
            expect(driver.status().term).to.be.at.least(term);
            ({ term } = driver.status());
          }
        }),
        { numRuns: 60 },
      );
    });
  });

  describe('up-to-date check (section 3.6.1)', () => {
    for (const [last, isEnough] of [
      [at(3, 2), true],
      [at(4, 2), true],
      [at(1, 3), true],
      [at(2, 2), false],
      [at(9, 1), false],
      [at(0, 0), false],
    ] as const) {
      it(`${isEnough ? 'grants' : 'rejects'} a vote if the candidate's log ends with entry ${last.index} of term ${last.term}`, () => {
        const driver = leaderless();
        expect(isGranted(driver.requestVote('1', 3, last))).to.equal(isEnough);
        expect(driver.status().term, 'the term is adopted either way').to.equal(3);
        expect(driver.onDisk().votedFor).to.equal(isEnough ? '1' : undefined);
      });
    }

    it('compares against the base of a fully compacted log', () => {
      const driver = leaderless(new ServerDriver({ term: 2, log: logOf([], at(8, 2)), applied: 8 }));
      expect(isGranted(driver.requestVote('1', 3, at(7, 2)))).to.equal(false);
      expect(isGranted(driver.requestVote('1', 4, at(8, 2)))).to.equal(true);
    });

    it('can still vote for another candidate after rejecting one with an outdated log', () => {
      const driver = leaderless();
      driver.requestVote('1', 3, at(1, 1));
      expect(isGranted(driver.requestVote('2', 3, at(3, 2)))).to.equal(true);
    });
  });

  describe('disruptive servers (section 4.2.3)', () => {
    it('ignores a vote request and its term while a leader is active', () => {
      const driver = leaderless();
      driver.heartbeat(2);
      driver.pass(electionTimeoutMs - 1);
      expect(driver.requestVote('2', 9, at(9, 8))).to.deep.equal([]);
      expect(driver.status().term).to.equal(2);
      driver.pass(1);
      expect(isGranted(driver.requestVote('2', 9, at(9, 8)))).to.equal(true);
    });

    it('treats any message from the leader as a sign that the leader is active', () => {
      for (const receiveFromLeader of [
        (driver: ServerDriver) => driver.append(2, at(3, 2), []),
        (driver: ServerDriver) => driver.probe(2, at(3, 2)),
        (driver: ServerDriver) => driver.commit(2, 0, at(0, 0)),
      ]) {
        const driver = leaderless();
        receiveFromLeader(driver);
        expect(driver.requestVote('2', 9, at(9, 8))).to.deep.equal([]);
      }
    });

    it('ignores a vote request while it is the leader itself', () => {
      const driver = new ServerDriver();
      driver.lead();
      driver.pass(electionTimeoutMs / 2);
      expect(driver.requestVote('2', 9, at(9, 8))).to.deep.equal([]);
      expect(driver.status()).to.include({ leads: true, term: 1 });
    });

    it('ignores vote requests for one election timeout after a restart (section 6.4.1)', () => {
      const driver = new ServerDriver({ term: 2, log: logOf([1, 2, 2]) });
      driver.pass(electionTimeoutMs - 1);
      expect(driver.requestVote('2', 3, at(3, 2))).to.deep.equal([]);
      driver.pass(1);
      expect(isGranted(driver.requestVote('2', 3, at(3, 2)))).to.equal(true);
    });

    it('votes immediately if it has never run before', () => {
      const driver = new ServerDriver({ isNew: true });
      expect(isGranted(driver.requestVote('2', 1, at(0, 0)))).to.equal(true);
    });

    it('votes despite an active leader if the request is part of a leadership transfer (section 3.10)', () => {
      const driver = leaderless();
      driver.heartbeat(2);
      expect(isGranted(driver.requestVote('2', 3, at(3, 2), true))).to.equal(true);
    });
  });

  it('resets its election timeout when it grants a vote (section 3.4)', () => {
    const driver = leaderless();
    driver.requestVote('1', 3, at(3, 2));
    expect(driver.is('follower.following')).to.equal(true);
    driver.pass(electionTimeoutMs - 1);
    expect(driver.is('follower.following')).to.equal(true);
    driver.pass(1);
    expect(driver.is('follower.suspecting')).to.equal(true);
  });
});
