import { expect } from 'chai';
import type { Effect } from '../../../actors/core/effects.ts';
import type { AppendEntries, Heartbeat } from '../../../machines/raft/messages.ts';
import { LOG_ENTRIES_MAX } from '../../../machines/raft/records.ts';
import { bytesOf, NO_OP } from '../../../machines/replication/sessions/batch.ts';
import { early, persisted, receivers, sent } from '../role-driver.ts';
import { logOf, ServerDriver } from './server-driver.ts';
import { at, entry, settings } from './values.ts';

const { heartbeatMs, retryMs, quorumTimeoutMs, electionTimeoutMs } = settings();
const ENTRY_BYTES = bytesOf(entry(1, 1).batch);

/**
 * Returns the AppendEntries sent to `node`, each as the previous index followed by the commands. A no-op
 * appears as 0.
 */
function sentTo(node: string, effects: readonly Effect[]): [previous: number, ...bytes: number[]][] {
  return [...sent(effects, 'appendEntries'), ...sent(effects, 'probe')]
    .filter(([to]) => to === `${node}/server`)
    .map(([, message]) => {
      const { previous, entries } = message as AppendEntries;
      return [previous.index, ...entries.map(({ batch }) => batch[0]?.[0] ?? 0)];
    });
}

/** Returns the leader of term 1, whose no-op server 1 has acknowledged. */
function leading(options: ConstructorParameters<typeof ServerDriver>[0] = {}) {
  const driver = new ServerDriver(options);
  driver.lead();
  driver.appended('1', 1, 1);
  return driver;
}

/** Passes time, during which server 1 replies to every heartbeat. */
function passWithReplies(driver: ServerDriver, ms: number): Effect[] {
  const effects: Effect[] = [];
  for (let passed = 0; passed < ms; passed += heartbeatMs) {
    effects.push(...driver.pass(heartbeatMs));
    const { term, round } = sent(effects, 'heartbeat').at(-1)![1] as Heartbeat;
    driver.beatReply('1', term, round);
  }
  return effects;
}

describe('a Raft leader', () => {
  it('starts its term with a no-op and sends it before its own flush (section 10.2.1)', () => {
    const driver = new ServerDriver({ log: logOf([1, 1]), term: 1 });
    const effects = driver.lead();
    const message = {
      type: 'appendEntries',
      term: 2,
      previous: at(2, 1),
      entries: [{ term: 2, batch: NO_OP }],
    };
    expect(sent(effects, 'appendEntries')).to.deep.equal([
      ['1/server', message],
      ['2/server', message],
    ]);
    expect(early(effects)).to.include('appendEntries');
    expect(driver.termsOnDisk()).to.deep.equal([1, 1, 2]);
  });

  it('sends nothing before its flush if it is the only voter', () => {
    const driver = new ServerDriver({ voters: ['0'] });
    driver.pass(electionTimeoutMs * 2);
    expect(driver.status().leads).to.equal(true);
    driver.setMembers('0', '1');
    const effects = [...driver.mismatched('1', 1, 2, at(1, 0)), ...driver.pass(heartbeatMs)];
    expect(receivers(effects, 'appendEntries')).to.deep.equal(['1/server']);
    expect(receivers(effects, 'heartbeat')).to.deep.equal(['1/server']);
    expect(early(effects)).to.deep.equal([]);
  });

  it('sends heartbeats immediately after its election and then periodically', () => {
    const driver = new ServerDriver();
    const [first] = sent(driver.lead(), 'heartbeat');
    expect(first).to.deep.equal(['1/server', { type: 'heartbeat', term: 1, round: 1 }]);
    const effects = driver.pass(heartbeatMs);
    expect(sent(effects, 'heartbeat')).to.deep.equal([
      ['1/server', { type: 'heartbeat', term: 1, round: 2 }],
      ['2/server', { type: 'heartbeat', term: 1, round: 2 }],
    ]);
    expect(early(effects)).to.deep.equal(['heartbeat', 'heartbeat']);
  });

  it('steps down when no majority replies within `quorumTimeoutMs` (check-quorum, section 6.2)', () => {
    const driver = leading();
    for (let round = 1; round < 5; round++) {
      driver.beatReply('2', 1, round);
      driver.pass(quorumTimeoutMs);
      expect(driver.status().leads, 'the leader and one follower are a majority').to.equal(true);
    }
    const effects = driver.pass(quorumTimeoutMs);
    expect(driver.is('follower.suspecting')).to.equal(true);
    expect(sent(effects, 'leadership')).to.deep.equal([
      ['0/replica', { type: 'leadership', leader: undefined }],
    ]);
    expect(driver.status()).to.include({ leads: false, term: 1 });
  });

  it('drops pending proposals when it steps down and rejects new ones', () => {
    const driver = leading({ settings: { uncommittedMax: 1 } });
    driver.propose(7);
    driver.propose(8);
    expect(driver.status().pending).to.equal(1);
    driver.heartbeat(2);
    expect(driver.status().pending).to.equal(0);
    expect(receivers(driver.propose(9), 'proposalRefused')).to.deep.equal(['0/replica']);
  });

  describe('appending (section 3.5)', () => {
    it('appends all commands of one turn as a single entry, and persists and sends it in the same macrostep', () => {
      const driver = leading();
      const effects = driver.propose(1, 2, 3);
      expect(receivers(effects, 'appendPending')).to.deep.equal(['0/server']);
      const [[, message]] = sent(effects, 'appendEntries') as unknown as [[string, AppendEntries]];
      expect(message.entries[0]!.batch.map((chunk) => chunk[0])).to.deep.equal([1, 2, 3]);
      expect(persisted(effects)).to.have.length(1);
    });

    it('splits commands into several entries when they exceed `slotBytesMax`', () => {
      const driver = leading({ settings: { slotBytesMax: 2 } });
      driver.propose(1, 2, 3);
      expect(driver.onDisk().log.entries.map(({ batch }) => batch.length)).to.deep.equal([0, 2, 1]);
    });

    it('commits thousands of entries in one turn if it is the only voter', () => {
      const driver = new ServerDriver({ voters: ['0'], isFirstLeader: true, settings: { slotBytesMax: 1 } });
      driver.propose(...Array.from({ length: 8000 }, () => 1));
      expect(driver.status()).to.include({ open: 0, pending: 0 });
    });

    it('holds commands at `uncommittedMax` and appends them when an entry commits', () => {
      const driver = leading({ settings: { uncommittedMax: 2 } });
      for (const byte of [1, 2, 3, 4]) driver.propose(byte);
      expect(driver.status()).to.include({ open: 2, pending: 2 });
      const effects = driver.appended('1', 1, 2);
      expect(sentTo('1', effects)).to.deep.equal([[3, 3]]);
      expect(driver.status()).to.include({ open: 2, pending: 0 });
    });

    it('stops appending when its log holds half of the maximum number of entries', () => {
      const full = LOG_ENTRIES_MAX / 2;
      const log = logOf(Array.from({ length: full - 1 }, () => 1));
      const driver = new ServerDriver({ term: 1, log, applied: full - 1 });
      driver.lead();
      driver.appended('1', 2, full);
      expect(persisted(driver.propose(1))).to.deep.equal([]);
      expect(persisted(driver.durable(full - 1)), 'the new base and the entry').to.have.length(2);
    });

    it('rejects commands beyond `pendingBytesMax`', () => {
      const driver = leading({ settings: { uncommittedMax: 0, pendingBytesMax: 1 } });
      expect(receivers(driver.propose(1), 'proposalRefused')).to.deep.equal([]);
      expect(receivers(driver.propose(2), 'proposalRefused'), 'the reserve').to.deep.equal([]);
      expect(receivers(driver.propose(3), 'proposalRefused')).to.deep.equal(['0/replica']);
    });

    it('appends pending commands once compaction frees space in the log', () => {
      const driver = new ServerDriver({ settings: { logBytesMax: 2000, logKeptBytes: 0 } });
      driver.lead();
      for (let chunk = 0; chunk < 2; chunk++) {
        driver.proposeChunks(new Uint8Array(1000));
        driver.appended('1', 1, 2);
        driver.appended('2', 1, 2);
      }
      expect(receivers(driver.durable(2), 'appendEntries')).to.deep.equal(['1/server', '2/server']);
    });
  });

  describe('finding where the logs match (section 3.5)', () => {
    /** Returns the leader of term 6, with entries of terms 1, 4 and 5 followed by its no-op. */
    function diverged() {
      const driver = new ServerDriver({ term: 5, log: logOf([1, 1, 4, 4, 5]) });
      return { driver, effects: driver.lead() };
    }

    it('sends one message at a time until it knows where the logs match', () => {
      const { driver, effects } = diverged();
      expect(sentTo('1', effects)).to.deep.equal([[5, 0]]);
      expect(sentTo('1', driver.propose(7))).to.deep.equal([]);
      expect(sentTo('1', driver.appended('1', 6, 6))).to.deep.equal([[6, 7]]);
    });

    it("backs up to the end of a follower's shorter log", () => {
      const { driver } = diverged();
      expect(sentTo('1', driver.mismatched('1', 6, 5, at(3, 0)))[0]![0]).to.equal(2);
    });

    it('skips a conflicting term that it does not have in one step', () => {
      const { driver } = diverged();
      expect(sentTo('1', driver.mismatched('1', 6, 5, at(3, 2)))[0]![0]).to.equal(2);
    });

    it('backs up to its last entry of a conflicting term that both logs contain', () => {
      const { driver } = diverged();
      expect(sentTo('1', driver.mismatched('1', 6, 5, at(3, 4)))[0]![0]).to.equal(4);
    });

    it('sends a probe to a new member when there are no new entries to send', () => {
      const { driver } = diverged();
      driver.appended('1', 6, 6);
      expect(sentTo('3', driver.setMembers('0', '1', '2', '3'))).to.deep.equal([[7]]);
      expect(sentTo('3', driver.mismatched('3', 6, 7, at(6, 4)))[0]![0]).to.equal(4);
    });

    it('ignores stale rejections and never backs up below the match index', () => {
      const { driver } = diverged();
      driver.appended('1', 6, 6);
      expect(
        sentTo('1', driver.mismatched('1', 6, 5, at(1, 0))),
        'the index is already known to match',
      ).to.deep.equal([]);
      driver.propose(7);
      expect(
        sentTo('1', driver.mismatched('1', 6, 5, at(1, 0))),
        'while more entries are in flight',
      ).to.deep.equal([]);
      expect(
        sentTo('1', driver.mismatched('1', 6, 9, at(3, 0))),
        'an index that was never sent',
      ).to.deep.equal([]);
      driver.mismatched('2', 6, 5, at(3, 0));
      expect(
        sentTo('2', driver.mismatched('2', 6, 8, at(3, 0))),
        'a message that is no longer in flight',
      ).to.deep.equal([]);
    });

    it('offers a snapshot if the needed entries are compacted, then probes at the start of its log (chapter 5)', () => {
      const log = logOf([4, 5], at(10, 4));
      const driver = new ServerDriver({ term: 5, log, applied: 10 });
      driver.lead();
      const effects = driver.mismatched('1', 6, 12, at(5, 0));
      expect(sent(effects, 'sendSnapshot')).to.deep.equal([
        ['0/replica', { type: 'sendSnapshot', to: '1', applied: 0 }],
      ]);
      expect(sentTo('1', driver.propose(7))).to.deep.equal([[10]]);
      const again = driver.mismatched('1', 6, 10, at(5, 0));
      expect(
        receivers(again, 'sendSnapshot'),
        'offered again while the follower is still behind',
      ).to.deep.equal(['0/replica']);
      expect(sentTo('1', driver.appended('1', 6, 10))).to.deep.equal([[10, 0, 0, 0, 7]]);
    });
  });

  describe('pipelining (section 10.2.2)', () => {
    it('keeps at most `inFlightMessagesMax` messages in flight', () => {
      const driver = leading({ settings: { inFlightMessagesMax: 2 } });
      expect([2, 3, 4].map((byte) => sentTo('1', driver.propose(byte)))).to.deep.equal([
        [[1, 2]],
        [[2, 3]],
        [],
      ]);
      expect(
        sentTo('1', driver.appended('1', 1, 2)),
        'an acknowledgement frees a place in the window',
      ).to.deep.equal([[3, 4]]);
    });

    it('stops sending at `inFlightBytesMax`, but always allows one message', () => {
      const driver = leading({ settings: { inFlightBytesMax: ENTRY_BYTES + 1 } });
      expect([2, 3, 4].map((byte) => sentTo('1', driver.propose(byte)))).to.deep.equal([
        [[1, 2]],
        [[2, 3]],
        [],
      ]);
      const small = leading({ settings: { inFlightBytesMax: 1 } });
      expect([2, 3].map((byte) => sentTo('1', small.propose(byte)))).to.deep.equal([[[1, 2]], []]);
    });

    it('batches entries for a lagging follower, up to `catchUpBytesMax` per message', () => {
      const driver = new ServerDriver({ settings: { catchUpBytesMax: ENTRY_BYTES * 2 } });
      driver.lead();
      for (const byte of [2, 3, 4]) driver.propose(byte);
      expect(sentTo('2', driver.appended('2', 1, 1))).to.deep.equal([
        [1, 2, 3],
        [3, 4],
      ]);
    });

    it('resends from a lost message when the follower rejects the following one', () => {
      const driver = leading();
      for (const byte of [2, 3, 4]) driver.propose(byte);
      expect(sentTo('1', driver.mismatched('1', 1, 2, at(2, 0)))).to.deep.equal([[1, 2, 3, 4]]);
      expect(
        sentTo('1', driver.mismatched('1', 1, 3, at(2, 0))),
        'no copy for the second rejection',
      ).to.deep.equal([]);
      expect(sentTo('1', driver.appended('1', 1, 4))).to.deep.equal([]);
    });
  });

  describe('retransmission (section 3.5)', () => {
    it('resends from the first unacknowledged entry, one message at a time', () => {
      const driver = leading();
      driver.propose(2);
      driver.propose(3);
      passWithReplies(driver, heartbeatMs);
      expect(sentTo('1', passWithReplies(driver, retryMs)), 'the follower may be flushing').to.deep.equal([]);
      expect(sentTo('1', passWithReplies(driver, retryMs))).to.deep.equal([[1, 2, 3]]);
      expect(sentTo('1', driver.propose(4))).to.deep.equal([]);
      expect(sentTo('1', passWithReplies(driver, retryMs * 2))).to.deep.equal([[1, 2, 3, 4]]);
    });

    it('resends nothing while the entries may be queued on a slow link', () => {
      const driver = leading();
      driver.propose(2);
      for (let retry = 0; retry < 10; retry++) {
        driver.beatReply('1', 1, 1);
        expect(sentTo('1', driver.pass(retryMs))).to.deep.equal([]);
      }
    });

    it('resends nothing to a follower that has all entries', () => {
      const driver = leading();
      driver.beatReply('1', 1, 1);
      expect(sentTo('1', driver.pass(retryMs * 3))).to.deep.equal([]);
    });

    it('resends nothing to an inactive follower until it replies again', () => {
      const driver = leading();
      driver.propose(2);
      for (let round = 1; round <= 20; round++) {
        driver.appended('1', 1, 2);
        const effects = driver.pass(retryMs);
        if (round > 4) expect(sentTo('2', effects)).to.deep.equal([]);
      }
      driver.beatReply('2', 1, 2);
      expect(sentTo('2', driver.pass(retryMs * 2))[0]).to.deep.equal([0, 0, 2]);
    });

    it('sends only empty probes at the start of its log after offering a snapshot', () => {
      const driver = new ServerDriver({ term: 5, log: logOf([4, 5], at(10, 4)), applied: 10 });
      driver.lead();
      driver.mismatched('1', 6, 12, at(5, 0));
      driver.beatReply('1', 6, 1);
      const effects = driver.pass(retryMs * 2);
      expect(sentTo('1', effects)).to.deep.equal([[10]]);
      expect(receivers(effects, 'sendSnapshot')).to.deep.equal([]);
    });
  });

  it('ignores replies from unknown servers', () => {
    const driver = leading();
    expect(driver.appended('9', 1, 1)).to.deep.equal([]);
    expect(driver.mismatched('9', 1, 1, at(1, 0))).to.deep.equal([]);
    expect(driver.beatReply('9', 1, 1)).to.deep.equal([]);
  });

  it("keeps its log across a restart but forgets the followers' progress", () => {
    const before = leading();
    before.propose(2);
    const after = before.restart();
    expect(after.status()).to.include({ leads: false, term: 1 });
    expect(after.onDisk().log.entries.map(({ batch }) => batch.length)).to.deep.equal([0, 1]);
    expect(sentTo('1', after.lead())).to.deep.equal([[2, 0]]);
    expect(after.termsOnDisk()).to.deep.equal([1, 1, 2]);
  });
});
