import { expect } from 'chai';
import type { Message } from '../../../../actors/core/address.ts';
import type { Effect } from '../../../../actors/core/effects.ts';
import { MemoryDisk, MemoryJournal } from '../../../../actors/storage/memory-journal.ts';
import { GroupJournal, type JournalRecord, recordOf } from '../../../../machines/two-phase-commit/journal.ts';
import type { AbortGroup, CommitGroup, VoteReq } from '../../../../machines/two-phase-commit/messages.ts';
import { participant } from '../../../../machines/two-phase-commit/participant/participant.ts';
import type {
  GroupParticipantInput,
  GroupParticipantOutcome,
  ParticipantState,
} from '../../../../machines/two-phase-commit/participant/participant-state.ts';
import type { VersionedStore } from '../../../../machines/two-phase-commit/participant/versioned-store.ts';
import { PRESUMPTIONS, type TwoPhaseCommitSettings } from '../../../../machines/two-phase-commit/settings.ts';
import { packGroup } from '../../../../machines/two-phase-commit/transaction-bytes.ts';
import { RoleDriver, sent, spawned } from '../../role-driver.ts';
import { encoded, puts, records, sentMessages, stateWith } from '../values.ts';

const SELF = '1/participant';
const CLIENT = 'clients/c';
const GROUP = 7;
const LEADER = '0/leader/7';

interface Harness {
  readonly role: RoleDriver;
  readonly state: ParticipantState;
}

function start(
  settings: Partial<TwoPhaseCommitSettings> = {},
  existingRecords: readonly JournalRecord[] = [],
): Harness {
  const disk = new MemoryJournal({ disk: new MemoryDisk() });
  const writer = new GroupJournal(new MemoryJournal(), '1');
  disk.commit(
    existingRecords.flatMap((record) => writer.append(record)),
    () => {},
  );
  const state = stateWith(settings, disk);
  return { role: new RoleDriver(participant, SELF, { state }), state };
}

function voteReq(group = GROUP, mark = 1): VoteReq {
  return { type: 'VOTE-REQ', group, participants: ['1', '2'], transactions: puts('a', 'b'), mark };
}

function commit(group = GROUP, mark = 1): CommitGroup {
  return { type: 'COMMIT', group, refused: [], mark };
}

function abort(group = GROUP, mark = 1): AbortGroup {
  return { type: 'ABORT', group, mark };
}

const DECISION_REQ = { type: 'DECISION-REQ', group: GROUP };

function deliver<M extends Message>({ role }: Harness, message: M, from: `${string}/${string}` = LEADER) {
  return role.receive(message, from);
}

/** Reports to the participant that a group's actor has finished with the given decision. */
function end(
  { role }: Harness,
  group: number,
  decision: GroupParticipantOutcome['decision'],
  hasWritten = false,
) {
  const output: GroupParticipantOutcome = { group, decision, vote: [], hasWritten };
  return role.receive({ type: 'done', output } as never, `1/follower/${group}`);
}

function write(store: VersionedStore, id: number, key: string, value: string): void {
  store.applyGroup(id, [{ reads: [], conditions: [], writes: [[key, value]] }], {
    commits: true,
    refused: [],
  });
}

function values(effects: readonly Effect[]): unknown {
  return (sent(effects, 'values')[0]?.[1] as unknown as { values: unknown })?.values;
}

const COMMITTED = { commits: true, refused: [] };
const ABORTED = { commits: false, refused: [] };

describe('the two-phase commit participant', () => {
  it('spawns one actor per group, and forwards a duplicate vote request to it', () => {
    const harness = start();
    const [follower] = spawned(deliver(harness, voteReq()), 'follower');
    expect(follower!.key).to.equal('7');
    expect((follower!.input as GroupParticipantInput).group).to.deep.include({ id: GROUP, count: 2 });
    const again = deliver(harness, voteReq());
    expect(spawned(again, 'follower')).to.deep.equal([]);
    expect(sentMessages(again)).to.deep.equal(['VOTE-REQ 1/follower/7']);
  });

  it("forwards decisions and decision requests to the group's actor", () => {
    const harness = start();
    deliver(harness, voteReq());
    expect(sentMessages(deliver(harness, commit()))).to.deep.equal(['COMMIT 1/follower/7']);
    expect(sentMessages(deliver(harness, abort()))).to.deep.equal(['ABORT 1/follower/7']);
    expect(sentMessages(deliver(harness, { type: 'END', mark: 1, group: GROUP }))).to.deep.equal([
      'END 1/follower/7',
    ]);
    expect(sent(deliver(harness, DECISION_REQ, '2/follower/7'))).to.deep.equal([
      ['1/follower/7', { type: 'asked', asker: '2/follower/7' }],
    ]);
  });

  for (const presume of PRESUMPTIONS) {
    describe(`with presume: '${presume}'`, () => {
      const acknowledges = { COMMIT: presume !== 'commit', ABORT: presume !== 'abort' };

      it('acknowledges a duplicate decision without recording it again', () => {
        for (const [decision, message] of [
          [COMMITTED, commit()],
          [ABORTED, abort()],
        ] as const) {
          const harness = start({ presume });
          deliver(harness, voteReq());
          end(harness, GROUP, decision);
          const effects = deliver(harness, message);
          expect(sentMessages(effects)).to.deep.equal(acknowledges[message.type] ? [`ACK ${LEADER}`] : []);
          expect(records(effects)).to.deep.equal([]);
        }
      });

      it('acknowledges a decision for a group below the mark without recording it', () => {
        const harness = start({ presume });
        deliver(harness, { type: 'END', mark: GROUP + 2 });
        const effects = deliver(harness, abort(GROUP, GROUP + 2));
        expect(sentMessages(effects)).to.deep.equal(acknowledges.ABORT ? [`ACK ${LEADER}`] : []);
        expect(records(effects)).to.deep.equal([]);
      });

      it('remembers an abort for an unknown group, and votes no on a later vote request', () => {
        const harness = start({ presume });
        const effects = deliver(harness, abort());
        expect(records(effects)).to.deep.equal(acknowledges.ABORT ? ['ABORT'] : []);
        expect(sentMessages(effects)).to.deep.equal(acknowledges.ABORT ? [`ACK ${LEADER}`] : []);
        expect(sentMessages(deliver(harness, voteReq()))).to.deep.equal([`VOTE-NO ${LEADER}`]);
      });

      it('records an abort and responds ABORT when asked for the decision before it has voted', () => {
        const harness = start({ presume });
        const effects = deliver(harness, DECISION_REQ, '2/follower/7');
        expect(records(effects)).to.deep.equal(['ABORT']);
        expect(sentMessages(effects)).to.deep.equal(['ABORT 2/follower/7']);
        expect(sentMessages(deliver(harness, voteReq()))).to.deep.equal([`VOTE-NO ${LEADER}`]);
      });

      it('responds to a decision request with the decision that it knows', () => {
        const harness = start({ presume });
        deliver(harness, voteReq());
        end(harness, GROUP, COMMITTED);
        deliver(harness, voteReq(9));
        end(harness, 9, ABORTED);
        expect(sentMessages(deliver(harness, DECISION_REQ, '2/follower/7'))).to.deep.equal([
          'COMMIT 2/follower/7',
        ]);
        const other = { type: 'DECISION-REQ', group: 9 };
        expect(sentMessages(deliver(harness, other, '2/follower/9'))).to.deep.equal(['ABORT 2/follower/9']);
      });

      it('records an abort once before it passes that abort on to another participant', () => {
        const harness = start({ presume });
        deliver(harness, voteReq());
        end(harness, GROUP, ABORTED);
        expect(records(deliver(harness, DECISION_REQ, '2/follower/7'))).to.deep.equal(['ABORT']);
        expect(records(deliver(harness, DECISION_REQ, '2/follower/7'))).to.deep.equal([]);
      });

      it('responds with the presumed decision for a group that has ended', () => {
        const harness = start({ presume });
        deliver(harness, { type: 'END', mark: GROUP + 2 });
        const answer = { nothing: 'END', abort: 'ABORT', commit: 'COMMIT' }[presume];
        const effects = deliver(harness, DECISION_REQ, '2/follower/7');
        expect(sentMessages(effects)).to.deep.equal([`${answer} 2/follower/7`]);
        expect(records(effects)).to.deep.equal([]);
      });

      it('recovers prepared and decided groups from its journal after a crash', () => {
        const group = { id: GROUP, count: 2, participants: ['1', '2'] };
        const harness = start({ presume }, [
          { ...recordOf('READY', { ...group, id: 3 }, [1]), transactions: puts('c', 'd') },
          { ...recordOf('READY', group, [1]), transactions: puts('a', 'b') },
          recordOf('COMMIT', group, [1]),
          recordOf('ABORT', { ...group, id: 9 }),
        ]);
        const [follower, ...none] = spawned(harness.role.started, 'follower');
        expect(none).to.deep.equal([]);
        const { group: followed } = follower!.input as GroupParticipantInput;
        expect([followed.id, followed.vote]).to.deep.equal([3, [[1, 'vote']]]);
        expect([...harness.state.store.entries()]).to.deep.equal([['a', [GROUP, 'new a']]]);
        expect(sentMessages(deliver(harness, { ...commit(), refused: [1] }))).to.deep.equal([
          `ACK ${LEADER}`,
        ]);
        expect(sentMessages(deliver(harness, voteReq(9), '0/leader/9'))).to.deep.equal([
          'VOTE-NO 0/leader/9',
        ]);
      });
    });
  }

  it('ignores a vote request for a group that has ended', () => {
    const harness = start();
    deliver(harness, { type: 'END', mark: GROUP + 2 });
    expect(deliver(harness, voteReq())).to.deep.equal([]);
  });

  it('ignores a vote request for a group that it has committed', () => {
    const harness = start();
    deliver(harness, voteReq());
    end(harness, GROUP, COMMITTED);
    expect(deliver(harness, voteReq())).to.deep.equal([]);
  });

  it('throws when it receives ABORT for a group that it has committed', () => {
    const harness = start();
    deliver(harness, voteReq());
    end(harness, GROUP, COMMITTED);
    expect(() => deliver(harness, abort())).to.throw('has the opposite decision');
  });

  it('ignores a late response with the presumed decision for a group that it has decided otherwise', () => {
    for (const [presume, decision, late] of [
      ['abort', COMMITTED, abort()],
      ['commit', ABORTED, commit()],
    ] as const) {
      const harness = start({ presume });
      deliver(harness, voteReq());
      end(harness, GROUP, decision);
      expect(deliver(harness, late, '0/coordinator')).to.deep.equal([]);
    }
  });

  it('sends END to the actors of groups below a new low-water mark', () => {
    const harness = start();
    deliver(harness, voteReq(3));
    deliver(harness, voteReq(GROUP));
    expect(sentMessages(deliver(harness, { type: 'END', mark: 5 }, '0/coordinator'))).to.deep.equal([
      'END 1/follower/3',
    ]);
  });

  it('redoes journaled writes in commit order during recovery', () => {
    const group = { id: 3, count: 1, participants: ['1'] };
    const gone = packGroup([encoded({ writes: [['a', null]] })]);
    const harness = start({}, [
      { ...recordOf('READY', group), transactions: puts('a') },
      recordOf('COMMIT', group),
      { ...recordOf('READY', { ...group, id: 4 }), transactions: gone },
      recordOf('COMMIT', { ...group, id: 4 }),
    ]);
    expect([...harness.state.store.entries()]).to.deep.equal([]);
  });

  it('removes a decision only after the mark has passed it and its writes are flushed', () => {
    const harness = start();
    const { role, state } = harness;
    const { tidyMs, writeBehindMs } = state.settings;
    deliver(harness, voteReq());
    state.journal.append({ ...recordOf('READY', { id: GROUP, count: 2, participants: [] }) });
    state.journal.append(recordOf('COMMIT', { id: GROUP, count: 2, participants: [] }));
    write(state.store, GROUP, 'a', '1');
    end(harness, GROUP, COMMITTED, true);
    deliver(harness, { type: 'END', mark: GROUP + 2 });
    const behind = role.pass(writeBehindMs).filter(({ effect }) => effect === 'persistBehind');
    expect(behind).to.have.length(1);
    expect(state.journal.size).to.equal(2);
    role.receive({ type: 'persisted', token: 1 } as never, SELF);
    expect(state.journal.size).to.equal(0);
    expect(records(role.pass(tidyMs))).to.deep.equal(['-', '-']);
    expect(state.journal.mark).to.equal(GROUP + 2);
  });

  it('polls the coordinator for the low-water mark while it retains decisions', () => {
    const harness = start();
    deliver(harness, voteReq());
    end(harness, GROUP, ABORTED);
    const { decisionTimeoutMs } = harness.state.settings;
    expect(sentMessages(harness.role.pass(decisionTimeoutMs))).to.deep.equal(['END-REQ 0/coordinator']);
    expect(sentMessages(harness.role.pass(decisionTimeoutMs))).to.deep.equal(['END-REQ 0/coordinator']);
    deliver(harness, { type: 'END', mark: GROUP + 2 });
    expect(sentMessages(harness.role.pass(1000))).to.deep.equal([]);
  });
});

describe('a node that is not a participant yet', () => {
  for (const state of ['outside', 'joining'] as const) {
    it(`neither votes nor serves reads in the ${state} state`, () => {
      const harness = start();
      harness.state.membership = { state, attempt: 3, first: 9 };
      for (const message of [voteReq(), commit(), abort(), { type: 'END', mark: 9 }]) {
        expect(deliver(harness, message)).to.deep.equal([]);
      }
      expect(sentMessages(deliver(harness, DECISION_REQ, '2/follower/7'))).to.deep.equal([
        'UNCERTAIN 2/follower/7',
      ]);
      const fetch = { type: 'fetch', attempt: 1, start: '' };
      expect(deliver(harness, fetch, '3/newcomer')).to.deep.equal([]);
      expect(sent(deliver(harness, { type: 'read', id: 4, keys: ['a'] }, CLIENT))).to.deep.equal([
        [CLIENT, { type: 'unavailable', id: 4 }],
      ]);
    });
  }
});

describe('a participant that serves a joining node', () => {
  it('sends pages of its store only after all groups before the attempt have ended', () => {
    const harness = start({ pageBytesMax: 40 });
    for (const key of ['a', 'b']) write(harness.state.store, 5, key, `value of ${key}`);
    const fetch = (from: string) =>
      deliver(harness, { type: 'fetch', attempt: 8, start: from }, '3/newcomer');
    // The participant may have missed the latest mark, and has no other reason to request it.
    expect(sentMessages(fetch(''))).to.deep.equal(['END-REQ 0/coordinator']);
    deliver(harness, voteReq());
    deliver(harness, { type: 'END', mark: 8 });
    expect(fetch('')).to.deep.equal([]);
    end(harness, GROUP, COMMITTED);
    const page = { type: 'fetched', attempt: 8 };
    expect(sent(fetch(''))).to.deep.equal([
      ['3/newcomer', { ...page, start: '', entries: [['a', 5, 'value of a']], next: 'b' }],
    ]);
    expect(sent(fetch('b'))).to.deep.equal([
      ['3/newcomer', { ...page, start: 'b', entries: [['b', 5, 'value of b']], next: null }],
    ]);
  });
});

describe('a participant that serves reads', () => {
  /** Starts a participant on which a group holds the lock on key `a`. */
  function blocked() {
    const harness = start();
    write(harness.state.store, 2, 'a', 'old');
    write(harness.state.store, 3, 'b', 'other');
    const holder = { shared: [], exclusive: ['a'], missing: 0, address: '1/follower/7', ticket: 99 } as const;
    harness.state.locks.request(holder);
    const release = () => {
      const [next] = harness.state.locks.release(holder);
      return harness.role.receive({ type: 'granted', ticket: next!.ticket }, '1/follower/7');
    };
    return { stage: harness, release };
  }

  it('returns committed values with their versions', () => {
    const { stage: harness } = blocked();
    const effects = deliver(harness, { type: 'read', id: 1, keys: ['b', 'none'] }, CLIENT);
    expect(values(effects)).to.deep.equal([
      [3, 'other'],
      [0, null],
    ]);
  });

  it('delays a whole read until an undecided group releases one of its keys', () => {
    const { stage: harness, release } = blocked();
    expect(deliver(harness, { type: 'read', id: 1, keys: ['b', 'a'] }, CLIENT)).to.deep.equal([]);
    write(harness.state.store, GROUP, 'a', 'new');
    expect(values(release())).to.deep.equal([
      [3, 'other'],
      [GROUP, 'new'],
    ]);
    expect(harness.state.locks.size).to.equal(0);
  });

  it('responds once to a read that is retried while it waits', () => {
    const { stage: harness, release } = blocked();
    for (const _ of [1, 2])
      expect(deliver(harness, { type: 'read', id: 1, keys: ['a'] }, CLIENT)).to.deep.equal([]);
    expect(sent(release())).to.have.length(1);
    expect(harness.state.locks.size).to.equal(0);
  });

  it('rejects a read when readsMax reads are already waiting', () => {
    const harness = start({ readsMax: 1 });
    harness.state.locks.request({ shared: [], exclusive: ['a'], missing: 0, address: SELF, ticket: 99 });
    deliver(harness, { type: 'read', id: 1, keys: ['a'] }, CLIENT);
    expect(sentMessages(deliver(harness, { type: 'read', id: 2, keys: ['a'] }, CLIENT))).to.deep.equal([
      `refused ${CLIENT}`,
    ]);
  });

  it('ignores malformed read, scan, journal and delayVote requests', () => {
    const { stage: harness } = blocked();
    for (const message of [
      ...['a', [], [7], [['a']], undefined].map((keys) => ({ type: 'read', id: 1, keys })),
      ...[7, 'k'.repeat(5000), undefined].map((from) => ({ type: 'scan', id: 1, start: from })),
      ...[-1, 1.5, 'a', undefined].map((from) => ({ type: 'journal', id: 1, start: from })),
      ...[-1, Number.NaN, undefined].map((ms) => ({ type: 'delayVote', id: 1, ms })),
    ]) {
      expect(deliver(harness, message, CLIENT), JSON.stringify(message)).to.deep.equal([]);
    }
  });

  it('validates read-only transactions against one consistent snapshot', () => {
    const { stage: harness, release } = blocked();
    const transactions = packGroup([encoded({ reads: [['a', 2]] }), encoded({ reads: [['b', 3]] })]);
    const message: VoteReq = {
      type: 'VOTE-REQ',
      group: 5,
      participants: ['1'],
      transactions,
      mark: 1,
      readOnly: true,
    };
    expect(deliver(harness, message, '0/validator/5')).to.deep.equal([]);
    write(harness.state.store, GROUP, 'a', 'new');
    const [[to, answer]] = sent(release()) as [[string, Message]];
    expect(to).to.equal('0/validator/5');
    expect(answer).to.deep.equal({ type: 'VOTE-READ', group: 5, refused: [[0, 'conflict']] });
  });

  it('returns a scan in pages, in key order', () => {
    const harness = start({ pageBytesMax: 40 });
    for (const key of ['c', 'a', 'b']) write(harness.state.store, 1, key, `value of ${key}`);
    const page = (from: string) =>
      sent(deliver(harness, { type: 'scan', id: 1, start: from }, CLIENT))[0]![1];
    expect(page('')).to.deep.include({ next: 'b', entries: [['a', 'value of a']] });
    expect(page('b')).to.deep.include({ next: 'c' });
    expect(page('c')).to.deep.include({ next: null, entries: [['c', 'value of c']] });
  });
});

describe('participant inspection and fault injection', () => {
  it('reports undecided groups in its status', () => {
    const harness = start();
    const [follower] = spawned(deliver(harness, voteReq()), 'follower');
    const status = () => sent(deliver(harness, { type: 'status', id: 4 }, CLIENT))[0]![1];
    const group = { group: GROUP, transactions: 2, state: 'init', rounds: 0, others: ['2'] };
    expect(status()).to.deep.include({ id: 4, isMember: true, undecided: [group], isDurable: true });
    const { group: followed } = follower!.input as GroupParticipantInput;
    followed.vote = [];
    followed.rounds = 2;
    expect(status()).to.deep.include({ undecided: [{ ...group, state: 'ready', rounds: 2 }] });
    end(harness, GROUP, ABORTED);
    expect(status()).to.deep.include({ undecided: [] });
  });

  it('returns its journal in pages, with one line per transaction', () => {
    const group = { id: GROUP, count: 2, participants: ['1'] };
    const harness = start({ pageBytesMax: 1 }, [
      { ...recordOf('READY', group, [1]), transactions: puts('a', 'b') },
      recordOf('COMMIT', group, [1]),
      recordOf('ABORT', { ...group, id: 9, count: 0 }),
    ]);
    const page = (from: number) =>
      sent(deliver(harness, { type: 'journal', id: 1, start: from }, CLIENT))[0]![1];
    expect(page(0)).to.deep.include({
      next: 9,
      records: [
        { transaction: 7, record: 'READY', writes: [['a', 'new a']] },
        { transaction: 7, record: 'COMMIT', writes: [] },
        { transaction: 8, record: 'ABORT', writes: [] },
      ],
    });
    expect(page(9)).to.deep.include({
      next: null,
      records: [{ transaction: 9, record: 'ABORT', writes: [] }],
    });
  });

  it('stores and acknowledges faults injected into its next vote', () => {
    const harness = start();
    expect(sent(deliver(harness, { type: 'voteNo', id: 3 }, CLIENT))).to.deep.equal([
      [CLIENT, { type: 'noted', id: 3 }],
    ]);
    deliver(harness, { type: 'delayVote', id: 4, ms: 50 }, CLIENT);
    expect(harness.state.faults).to.deep.equal({ votesNo: true, delayMs: 50 });
  });
});
