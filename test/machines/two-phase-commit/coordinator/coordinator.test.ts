import { expect } from 'chai';
import type { Effect } from '../../../../actors/core/effects.ts';
import { seededRandom } from '../../../../actors/core/world.ts';
import { unpack } from '../../../../actors/encoding/codec.ts';
import { MemoryDisk, MemoryJournal } from '../../../../actors/storage/memory-journal.ts';
import { NUMBERS_PER_INCARNATION, transactionId } from '../../../../machines/shared/transaction-id.ts';
import type { Commit, Outcome } from '../../../../machines/two-phase-commit/client-messages.ts';
import { coordinator } from '../../../../machines/two-phase-commit/coordinator/coordinator.ts';
import type { GroupCoordinatorInput } from '../../../../machines/two-phase-commit/coordinator/group-coordinator.ts';
import type { CoordinatedGroup } from '../../../../machines/two-phase-commit/coordinator/open-groups.ts';
import type { ValidatorInput } from '../../../../machines/two-phase-commit/coordinator/validator.ts';
import { GroupJournal, type JournalRecord, recordOf } from '../../../../machines/two-phase-commit/journal.ts';
import type { TwoPhaseCommitSettings } from '../../../../machines/two-phase-commit/settings.ts';
import { persisted, RoleDriver, sent, spawned } from '../../role-driver.ts';
import { encoded, records, sentMessages, settingsWith } from '../values.ts';

const SELF = '0/coordinator';
const CLIENT = 'clients/c';
const INCARNATION = 3;

class Harness {
  readonly role: RoleDriver;
  readonly session: number;
  readonly #groups = new Map<number, CoordinatedGroup>();

  constructor(
    settings: Partial<TwoPhaseCommitSettings> = {},
    existingRecords: readonly JournalRecord[] = [],
    seed = 1,
  ) {
    const disk = new MemoryDisk();
    const memory = new MemoryJournal({ disk });
    memory.commit(
      existingRecords.flatMap((record) => new GroupJournal(new MemoryJournal(), '0').append(record)),
      () => {},
    );
    const input = {
      node: '0',
      settings: settingsWith(settings),
      random: seededRandom(seed),
      journal: new GroupJournal(memory, '0'),
      incarnation: INCARNATION,
      participants: ['1', '2'],
    };
    this.role = new RoleDriver(coordinator, SELF, input);
    this.#note(this.role.started);
    const [opened] = sent(this.role.receive({ type: 'open', nonce: 'n' }, CLIENT), 'opened');
    this.session = (opened![1] as unknown as { session: number }).session;
  }

  /** Submits transactions and returns the resulting effects, including the spawned actors. */
  commit(
    first: number,
    transactions: readonly Uint8Array[],
    changes: Partial<Commit> = {},
  ): readonly Effect[] {
    const message: Commit = {
      type: 'commit',
      session: this.session,
      first,
      below: 1,
      transactions,
      ...changes,
    };
    const effects = [...this.role.receive(message, CLIENT)];
    // A message that the coordinator sends to itself arrives in the same turn.
    if (sent(effects, 'beginGroups').length > 0) effects.push(...this.begin());
    return effects;
  }

  begin(): readonly Effect[] {
    const effects = this.role.receive({ type: 'beginGroups' }, SELF);
    this.#note(effects);
    return effects;
  }

  group(id: number): CoordinatedGroup {
    return this.#groups.get(id)!;
  }

  /** Reports a group as decided, and returns the resulting effects, including any groups that start. */
  decide(id: number, commits = true): readonly Effect[] {
    const group = this.group(id);
    group.decision = { commits, refused: [] };
    const effects = [...this.role.receive({ type: 'decided', group: id }, `0/leader/${id}`)];
    if (sent(effects, 'beginGroups').length > 0) effects.push(...this.begin());
    return effects;
  }

  end(id: number): readonly Effect[] {
    return this.role.receive({ type: 'done', output: id } as never, `0/leader/${id}`);
  }

  #note(effects: readonly Effect[]): void {
    for (const { input } of spawned(effects, 'leader')) {
      const { group } = input as GroupCoordinatorInput;
      this.#groups.set(group.id, group);
    }
  }
}

function put(...keys: readonly string[]): Uint8Array {
  return encoded({ writes: keys.map((key) => [key, 'v']) });
}

function readOnly(...keys: readonly string[]): Uint8Array {
  return encoded({ reads: keys.map((key) => [key, 0]) });
}

/** Returns the transaction numbers of each group that the effects start. */
function startedGroups(effects: readonly Effect[]): number[][] {
  return spawned(effects, 'leader').map(({ input }) =>
    (input as GroupCoordinatorInput).group.members.map(({ number }) => number),
  );
}

function outcomes(effects: readonly Effect[]): Outcome[] {
  return sent(effects, 'outcomes').flatMap(([, message]) => [
    ...(message as unknown as { outcomes: Outcome[] }).outcomes,
  ]);
}

/** Sends a join request from a node and responds to the challenge. */
function askToJoin({ role }: Harness, node: string): readonly Effect[] {
  const from = `${node}/newcomer` as const;
  const [challenge] = sent(role.receive({ type: 'askToJoin', token: 0, nonce: 9 }, from), 'challenge');
  const { token } = challenge![1] as unknown as { token: number };
  return role.receive({ type: 'askToJoin', token, nonce: 9 }, from);
}

function attemptIn(effects: readonly Effect[]): number {
  return (sent(effects, 'teach')[0]![1] as unknown as { attempt: number }).attempt;
}

const ID = (number: number) => transactionId(INCARNATION, number);

describe('the two-phase commit coordinator', () => {
  it('persists its incarnation number at startup', () => {
    const { role } = new Harness();
    expect(persisted(role.started).map((write) => 'key' in write && write.key)).to.deep.equal([['life']]);
  });

  it('batches transactions that hold their locks into one group with consecutive ids', () => {
    const harness = new Harness();
    const effects = harness.commit(1, [put('a'), put('b', 'c'), put('d')]);
    expect(startedGroups(effects)).to.deep.equal([[1, 2, 3]]);
    expect(harness.group(ID(1)).count).to.equal(3);
    expect(startedGroups(harness.commit(4, [put('e')]))).to.deep.equal([[4]]);
    expect(harness.group(ID(4)).participants).to.deep.equal(['1', '2']);
  });

  it('runs conflicting transactions in sequence and independent ones concurrently', () => {
    const harness = new Harness();
    expect(startedGroups(harness.commit(1, [put('a'), put('a', 'b'), put('b'), put('c')]))).to.deep.equal([
      [1, 4],
    ]);
    expect(startedGroups(harness.decide(ID(1)))).to.deep.equal([[2]]);
    expect(startedGroups(harness.decide(ID(3)))).to.deep.equal([[3]]);
  });

  it('runs transactions concurrently when they only share keys that they read', () => {
    const harness = new Harness();
    const reading = (key: string) => encoded({ reads: [['shared', 0]], writes: [[key, 'v']] });
    expect(startedGroups(harness.commit(1, [reading('a'), reading('b'), put('shared')]))).to.deep.equal([
      [1, 2],
    ]);
    expect(startedGroups(harness.decide(ID(1)))).to.deep.equal([[3]]);
  });

  it('accumulates transactions while groupsInFlightMax groups are voting', () => {
    const harness = new Harness({ groupsInFlightMax: 2 });
    expect(startedGroups(harness.commit(1, [put('a')]))).to.deep.equal([[1]]);
    expect(startedGroups(harness.commit(2, [put('b')]))).to.deep.equal([[2]]);
    expect(startedGroups(harness.commit(3, [put('c')]))).to.deep.equal([]);
    expect(startedGroups(harness.commit(4, [put('d')]))).to.deep.equal([]);
    expect(startedGroups(harness.decide(ID(1)))).to.deep.equal([[3, 4]]);
  });

  it('limits a group by count and by bytes, and gives an oversized transaction its own group', () => {
    const large = encoded({ writes: [['large', 'v'.repeat(300)]] });
    const byCount = new Harness({ groupTransactionsMax: 2 });
    expect(startedGroups(byCount.commit(1, [put('a'), put('b'), put('c')]))).to.deep.equal([[1, 2], [3]]);
    const byBytes = new Harness({ groupBytesMax: 100 });
    expect(startedGroups(byBytes.commit(1, [put('a'), large, put('b'), put('c')]))).to.deep.equal([
      [1],
      [2],
      [3, 4],
    ]);
  });

  it('starts one group per transaction when group commit is disabled', () => {
    const harness = new Harness({ groupCommit: false });
    const six = ['a', 'b', 'c', 'd', 'e', 'f'].map((key) => put(key));
    expect(startedGroups(harness.commit(1, six))).to.deep.equal([[1], [2], [3], [4], [5], [6]]);
  });

  it('runs a retried transaction only once, and resends its outcome', () => {
    const harness = new Harness();
    harness.commit(1, [put('a')]);
    expect(harness.commit(1, [put('a')])).to.deep.equal([]);
    harness.decide(ID(1));
    const again = harness.commit(1, [put('a')]);
    expect(startedGroups(again)).to.deep.equal([]);
    expect(outcomes(again)).to.deep.equal([[1, 'committed', ID(1)]]);
    expect(harness.commit(1, [put('a')], { below: 2 })).to.deep.equal([]);
  });

  it('reports unknown outcomes for a session from an earlier incarnation', () => {
    const harness = new Harness();
    const effects = harness.commit(5, [put('a'), put('b')], { session: transactionId(INCARNATION - 1, 1) });
    expect(outcomes(effects)).to.deep.equal([
      [5, 'unknown'],
      [6, 'unknown'],
    ]);
    expect(startedGroups(effects)).to.deep.equal([]);
  });

  it('aborts a malformed transaction and admits the others in the same request', () => {
    const harness = new Harness();
    const effects = harness.commit(1, [Uint8Array.of(1), put('a')]);
    expect(outcomes(effects)).to.deep.equal([[1, 'aborted', 'malformed']]);
    expect(startedGroups(effects)).to.deep.equal([[2]]);
    expect(outcomes(harness.commit(1, [Uint8Array.of(1)]))).to.deep.equal([[1, 'aborted', 'malformed']]);
  });

  it('ignores malformed commit and journal requests', () => {
    const harness = new Harness();
    const valid = { type: 'commit', session: harness.session, first: 1, below: 1, transactions: [put('a')] };
    for (const broken of [
      { transactions: undefined },
      { transactions: 'a' },
      { transactions: [['a', 'v']] },
      { first: 'one' },
      { below: -1 },
      { session: undefined },
    ]) {
      expect(harness.role.receive({ ...valid, ...broken }, CLIENT)).to.deep.equal([]);
    }
    expect(harness.role.receive({ type: 'journal', id: 1, start: -1 } as never, CLIENT)).to.deep.equal([]);
  });

  it('rejects a transaction at a pending limit, and admits its retry once there is room', () => {
    for (const settings of [
      { pendingTransactionsMax: 2 },
      { pendingBytesMax: 2 * put('a').length },
      { sessionTransactionsMax: 2 },
    ]) {
      const harness = new Harness(settings);
      const effects = harness.commit(1, [put('a'), put('b'), put('c')]);
      expect(sentMessages(effects)).to.include(`refused ${CLIENT}`);
      const [taken] = startedGroups(effects);
      expect(taken).to.deep.equal([1, 2]);
      harness.decide(ID(1));
      expect(startedGroups(harness.commit(3, [put('c')], { below: 3 }))).to.deep.equal([[3]]);
    }
  });

  it('admits the oldest transaction of a session that is full of later outcomes', () => {
    const harness = new Harness({ sessionTransactionsMax: 2 });
    harness.commit(2, [put('b'), put('c')]);
    harness.decide(ID(1));
    expect(sentMessages(harness.commit(4, [put('d')]))).to.deep.equal([`refused ${CLIENT}`]);
    expect(startedGroups(harness.commit(1, [put('a')]))).to.deep.equal([[1]]);
  });

  it('admits a transaction that exceeds pendingBytesMax while smaller ones are pending', () => {
    const harness = new Harness({ pendingBytesMax: 100 });
    harness.commit(1, [put('a')]);
    expect(startedGroups(harness.commit(2, [put('b'.repeat(200))]))).to.deep.equal([[2]]);
  });

  it('reports no unknown outcome for a waiting transaction when sessionsMax is exceeded', () => {
    const harness = new Harness({ sessionsMax: 1 });
    harness.commit(1, [put('a'), put('a')]);
    harness.role.receive({ type: 'open', nonce: 'm' }, 'clients/other');
    expect(outcomes(harness.commit(2, [put('a')]))).to.deep.equal([]);
  });

  it('does not recognize a session from before its journal was restored from a copy', () => {
    const { session } = new Harness();
    const restored = new Harness({}, [], 2);
    expect(outcomes(restored.commit(1, [put('a')], { session }))).to.deep.equal([[1, 'unknown']]);
  });

  it('records the next incarnation when it has used all ids of its own', () => {
    const harness = new Harness();
    const [first] = spawned(harness.commit(1, [put('a')]), 'leader');
    (first!.input as GroupCoordinatorInput).groups.continueFrom(ID(NUMBERS_PER_INCARNATION - 1));
    const written = persisted(harness.commit(2, [put('b'), put('c')]));
    expect(written.map((write) => 'key' in write && [write.key, unpack(write.value!)])).to.deep.equal([
      [['life'], [INCARNATION + 1, 'nothing']],
    ]);
  });

  it('starts a transaction that has waited at groupsOpenMax as soon as a group ends', () => {
    const harness = new Harness({ groupsOpenMax: 1 });
    harness.commit(1, [put('a')]);
    harness.decide(ID(1));
    expect(outcomes(harness.commit(2, [put('b')]))).to.deep.equal([]);
    harness.end(ID(1));
    expect(startedGroups([...harness.begin()])).to.deep.equal([[2]]);
  });

  it('aborts new transactions if groupsOpenMax groups stay unacknowledged for voteTimeoutMs', () => {
    const harness = new Harness({ groupsOpenMax: 1 });
    harness.commit(1, [put('a')]);
    harness.decide(ID(1));
    harness.commit(2, [put('a'), put('b')]);
    const aborted = harness.role.pass(settingsWith({}).voteTimeoutMs);
    expect(outcomes(aborted)).to.deep.equal([
      [2, 'aborted', 'timeout'],
      [3, 'aborted', 'timeout'],
    ]);
    harness.end(ID(1));
    expect(startedGroups(harness.commit(4, [put('a')]))).to.deep.equal([[4]]);
  });

  it('validates read-only transactions without waiting for locks', () => {
    const harness = new Harness();
    harness.commit(1, [put('a')]);
    const effects = harness.commit(2, [readOnly('a'), readOnly('b')]);
    const [validator] = spawned(effects, 'validator');
    const { members, number, participants } = validator!.input as ValidatorInput;
    expect(members.map((member) => member.number)).to.deep.equal([2, 3]);
    expect([...participants].sort()).to.deep.equal(['1', '2']);
    const given: Outcome[] = [
      [2, 'committed', 0],
      [3, 'aborted', 'conflict'],
    ];
    harness.role.receive(
      { type: 'done', output: { number, outcomes: given } } as never,
      `0/validator/${number}`,
    );
    expect(outcomes(harness.commit(2, [readOnly('a'), readOnly('b')]))).to.deep.equal(given);
  });

  it('puts read-only transactions in ordinary groups when readOnlyVotes is disabled', () => {
    const harness = new Harness({ readOnlyVotes: false });
    expect(startedGroups(harness.commit(1, [readOnly('a'), put('a')]))).to.deep.equal([[1]]);
  });

  it("forwards a decision request for an open group to that group's actor", () => {
    const harness = new Harness();
    harness.commit(1, [put('a')]);
    const message = { type: 'DECISION-REQ', group: ID(1) };
    const effects = harness.role.receive(message, `2/follower/${ID(1)}`);
    expect(sent(effects)).to.deep.equal([
      [`0/leader/${ID(1)}`, { type: 'asked', asker: `2/follower/${ID(1)}` }],
    ]);
  });

  for (const [presume, answer] of [
    ['nothing', 'END'],
    ['abort', 'ABORT'],
    ['commit', 'COMMIT'],
  ] as const) {
    it(`responds ${answer} to a decision request for an unknown group (presume ${presume})`, () => {
      const harness = new Harness({ presume });
      const [reply] = sent(harness.role.receive({ type: 'DECISION-REQ', group: 17 }, '2/follower/17'));
      expect(reply![0]).to.equal('2/follower/17');
      expect(reply![1]).to.deep.include({ type: answer, group: 17 });
    });
  }

  it('resumes the open groups of its previous incarnation, and holds the mark at the first of them', () => {
    const group = { id: transactionId(INCARNATION - 1, 4), count: 2, participants: ['1', '2'] };
    const other = { ...group, id: transactionId(INCARNATION - 1, 9) };
    const harness = new Harness({}, [
      recordOf('BEGIN', group),
      recordOf('BEGIN', other),
      recordOf('COMMIT', other, [1]),
    ]);
    const recovered = spawned(harness.role.started, 'leader').map(
      ({ input }) => (input as GroupCoordinatorInput).recovered,
    );
    expect(recovered).to.deep.equal([{ decision: undefined }, { decision: { commits: true, refused: [1] } }]);
    const [end] = sent(harness.role.receive({ type: 'END-REQ' }, '1/participant'));
    expect(end).to.deep.equal(['1/participant', { type: 'END', mark: group.id }]);
    harness.role.receive({ type: 'decided', group: group.id }, `0/leader/${group.id}`);
  });

  it('sends the new low-water mark to the participants once, tidyMs after a group ends', () => {
    const harness = new Harness();
    const { tidyMs } = settingsWith();
    harness.role.pass(tidyMs);
    harness.commit(1, [put('a'), put('b')]);
    harness.decide(ID(1));
    harness.end(ID(1));
    const effects = harness.role.pass(tidyMs);
    expect(sentMessages(effects)).to.deep.equal(['END 1/participant', 'END 2/participant']);
    expect(sent(effects)[0]![1]).to.deep.equal({ type: 'END', mark: ID(3) });
    expect(harness.role.pass(1000)).to.deep.equal([]);
  });

  it('removes the records of a recovered group once all participants have acknowledged it', () => {
    const group = { id: transactionId(INCARNATION - 1, 4), count: 2, participants: ['1', '2'] };
    const harness = new Harness({}, [recordOf('BEGIN', group), recordOf('COMMIT', group)]);
    harness.end(group.id);
    expect(records(harness.role.pass(settingsWith().tidyMs))).to.deep.equal(['-', '-']);
  });

  it('reports pending transactions and outstanding votes in its status', () => {
    const harness = new Harness();
    harness.commit(1, [put('a'), put('a')]);
    harness.group(ID(1)).votes.yes.add('2');
    const status = () => sent(harness.role.receive({ type: 'status', id: 4 }, CLIENT))[0]![1];
    const open = { group: ID(1), transactions: 1, state: 'voting', waitsFor: ['1'] };
    expect(status()).to.deep.include({
      id: 4,
      incarnation: INCARNATION,
      followers: ['1', '2'],
      pending: 2,
      open: [open],
    });
    harness.decide(ID(1));
    expect(status()).to.deep.include({ pending: 1 });
  });
});

describe('the coordinator while a node joins', () => {
  const { learnerTimeoutMs } = settingsWith();

  function status({ role }: Harness): unknown {
    return sent(role.receive({ type: 'status', id: 1 }, CLIENT))[0]![1];
  }

  it('adds the joining node to new groups as a non-voting learner', () => {
    const harness = new Harness();
    harness.commit(1, [put('a')]);
    const effects = askToJoin(harness, '3');
    expect(sent(effects, 'teach')[0]![1]).to.deep.include({ nonce: 9, sources: ['1', '2'] });
    const attempt = attemptIn(effects);
    expect(attempt).to.be.greaterThan(ID(1));
    harness.commit(2, [put('b')]);
    expect(harness.group(ID(1)).learner).to.equal(undefined);
    const later = harness.group(attempt + 1);
    expect(later.learner).to.deep.include({ node: '3', attempt, isActive: true });
    expect(later.participants).to.deep.equal(['1', '2']);
    expect(status(harness)).to.deep.include({ followers: ['1', '2'], learner: '3' });
  });

  it('pauses new groups once the joining node has caught up, and admits it when no group is open', () => {
    const harness = new Harness();
    harness.commit(1, [put('a')]);
    const attempt = attemptIn(askToJoin(harness, '3'));
    harness.role.receive({ type: 'learning', attempt, hasCaughtUp: false }, '3/newcomer');
    expect(harness.role.is('followers.teaching')).to.equal(true);
    harness.role.receive({ type: 'learning', attempt, hasCaughtUp: true }, '3/newcomer');
    expect(startedGroups(harness.commit(2, [put('b')]))).to.deep.equal([]);
    harness.decide(ID(1));
    const invited = harness.end(ID(1));
    expect(sentMessages(invited)).to.deep.equal(['invite 3/newcomer']);
    const effects = harness.role.receive({ type: 'joined', attempt }, '3/newcomer');
    expect(sentMessages(effects)).to.deep.equal(['welcome 3/newcomer', `beginGroups ${SELF}`]);
    expect(persisted(effects).map((write) => 'key' in write && write.key)).to.deep.equal([['followers']]);
    const [input] = spawned(harness.begin(), 'leader');
    expect((input!.input as GroupCoordinatorInput).group).to.deep.include({
      participants: ['1', '2', '3'],
      learner: undefined,
    });
    expect(sentMessages(harness.role.receive({ type: 'joined', attempt }, '3/newcomer'))).to.deep.equal([
      'welcome 3/newcomer',
    ]);
  });

  it('abandons a silent joining node after learnerTimeoutMs and resumes new groups', () => {
    for (const isInvited of [false, true]) {
      const harness = new Harness();
      const attempt = attemptIn(askToJoin(harness, '3'));
      const invited = harness.role.receive(
        { type: 'learning', attempt, hasCaughtUp: isInvited },
        '3/newcomer',
      );
      expect(sentMessages(invited)).to.deep.equal(isInvited ? ['invite 3/newcomer'] : []);
      harness.role.pass(learnerTimeoutMs);
      expect(status(harness)).to.deep.include({ learner: undefined });
      expect(startedGroups(harness.commit(3, [put('c')]))).to.deep.equal([[3]]);
      // The challenge notifies the node that its attempt was abandoned.
      const late = harness.role.receive({ type: 'learning', attempt, hasCaughtUp: true }, '3/newcomer');
      expect(sentMessages(late)).to.deep.equal(['challenge 3/newcomer']);
    }
  });

  it('resumes new groups if open groups do not end in time, and invites the node once they have ended', () => {
    const harness = new Harness();
    harness.commit(1, [put('a')]);
    const attempt = attemptIn(askToJoin(harness, '3'));
    const caughtUp = () =>
      sentMessages(harness.role.receive({ type: 'learning', attempt, hasCaughtUp: true }, '3/newcomer'));
    caughtUp();
    harness.commit(2, [put('b')]);
    harness.role.pass(learnerTimeoutMs);
    expect(startedGroups([...harness.begin()])).to.deep.equal([[2]]);
    caughtUp();
    expect(
      startedGroups(harness.commit(3, [put('c')])),
      'the same open groups do not cause a second pause',
    ).to.deep.equal([[3]]);
    expect(harness.group(attempt + 1).learner, 'the join attempt is still active').to.deep.include({
      isActive: true,
    });
    for (const id of [ID(1), attempt + 1, attempt + 2]) {
      harness.decide(id);
      harness.end(id);
    }
    expect(caughtUp()).to.deep.equal(['invite 3/newcomer']);
  });

  it('gives the same response to a duplicate join request, so that the attempt does not restart', () => {
    const harness = new Harness();
    const asked = harness.role.receive({ type: 'askToJoin', token: 0, nonce: 9 }, '3/newcomer');
    const { token } = sent(asked, 'challenge')[0]![1] as unknown as { token: number };
    const again = harness.role.receive({ type: 'askToJoin', token: 0, nonce: 9 }, '3/newcomer');
    expect(sent(again)).to.deep.equal(sent(asked));
    const taught = harness.role.receive({ type: 'askToJoin', token, nonce: 9 }, '3/newcomer');
    for (const late of [0, token]) {
      const repeated = harness.role.receive({ type: 'askToJoin', token: late, nonce: 9 }, '3/newcomer');
      expect(sent(repeated)).to.deep.equal(sent(taught, 'teach'));
    }
    // A new nonce means that the node has restarted and lost its progress.
    const other = harness.role.receive({ type: 'askToJoin', token: 0, nonce: 10 }, '3/newcomer');
    expect(sentMessages(other)).to.deep.equal(['challenge 3/newcomer']);
  });

  it('ignores delayed messages from an earlier attempt or from before the node became a participant', () => {
    const harness = new Harness();
    const first = attemptIn(askToJoin(harness, '3'));
    harness.role.pass(learnerTimeoutMs);
    const attempt = attemptIn(askToJoin(harness, '3'));
    const sendFromNode = (type: 'learning' | 'joined', of: number) =>
      sentMessages(harness.role.receive({ type, attempt: of, hasCaughtUp: true }, '3/newcomer'));
    expect(sendFromNode('learning', first)).to.deep.equal([]);
    expect(sendFromNode('joined', first)).to.deep.equal([]);
    sendFromNode('learning', attempt);
    expect(sendFromNode('joined', attempt)).to.deep.equal(['welcome 3/newcomer']);
    expect(sendFromNode('learning', attempt)).to.deep.equal([]);
  });

  it('queues transactions instead of aborting them when the joining node holds groups open', () => {
    const harness = new Harness({ groupsOpenMax: 1 });
    const attempt = attemptIn(askToJoin(harness, '3'));
    harness.commit(1, [put('a')]);
    harness.group(attempt + 1).decision = { commits: true, refused: [] };
    harness.decide(attempt + 1);
    expect(outcomes(harness.commit(2, [put('b')]))).to.deep.equal([]);
    expect(status(harness)).to.deep.include({ pending: 1 });
    harness.end(attempt + 1);
    expect(startedGroups([...harness.begin()])).to.deep.equal([[2]]);
  });

  it('lets only one node join at a time', () => {
    const harness = new Harness();
    askToJoin(harness, '3');
    expect(sentMessages(askToJoin(harness, '4'))).to.deep.equal([]);
    expect(status(harness)).to.deep.include({ learner: '3' });
  });

  it('stops waiting for a participant that has lost its journal, and lets it rejoin', () => {
    const harness = new Harness();
    harness.commit(1, [put('a')]);
    const effects = askToJoin(harness, '2');
    expect([...harness.group(ID(1)).acknowledged]).to.deep.equal(['2']);
    expect(persisted(effects).map((write) => 'key' in write && write.key)).to.deep.equal([['followers']]);
    expect(sent(effects, 'teach')[0]![1]).to.deep.include({ sources: ['1'] });
    harness.commit(2, [put('b')]);
    expect(harness.group(attemptIn(effects) + 1).participants).to.deep.equal(['1']);
  });

  it('does not remove a participant because of a stale join request', () => {
    const harness = new Harness();
    const attempt = attemptIn(askToJoin(harness, '2'));
    harness.role.receive({ type: 'learning', attempt, hasCaughtUp: true }, '2/newcomer');
    harness.role.receive({ type: 'joined', attempt }, '2/newcomer');
    for (const token of [0, attempt - 1]) {
      const late = harness.role.receive({ type: 'askToJoin', token, nonce: 9 }, '2/newcomer');
      expect(sentMessages(late)).to.deep.equal(['challenge 2/newcomer']);
    }
    expect(status(harness)).to.deep.include({ followers: ['1', '2'] });
  });

  it('aborts transactions while no participant has the store', () => {
    const harness = new Harness();
    askToJoin(harness, '1');
    askToJoin(harness, '2');
    const effects = harness.commit(1, [put('a'), readOnly('a')]);
    expect(outcomes(effects)).to.deep.include.members([
      [1, 'aborted', 'timeout'],
      [2, 'aborted', 'timeout'],
    ]);
  });
});
