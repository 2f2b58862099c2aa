import { expect } from 'chai';
import type { Message } from '../../../../actors/core/address.ts';
import type {
  Open,
  Opened,
  Outcome,
  Outcomes,
} from '../../../../machines/two-phase-commit/client-messages.ts';
import { contents, TransactionStage, track } from './transaction-stage.ts';

const committed = (number: number) => [number, 'committed', 1] as const;

/** Creates a test harness whose client has an open session. */
async function opened(options = {}): Promise<TransactionStage> {
  const stage = new TransactionStage(options);
  await stage.open(7);
  return stage;
}

describe('TransactionClient commits', () => {
  it('request a session before the first commit, and retry the request', async () => {
    const stage = new TransactionStage();
    await stage.pass();
    const [opening] = stage.sent();
    expect(opening).to.deep.include({ node: '0', to: '0/coordinator' });
    expect(opening?.message).to.include({ type: 'open' });
    const put = track(stage.client.put('a', '1'));
    await stage.pass(200);
    expect(stage.sent()).to.deep.equal([]);
    expect(put.ended).to.equal(undefined);
    await stage.pass(100);
    expect(stage.sent('open')).to.have.length(1);
  });

  it('share one message when made concurrently, with sequence numbers starting at 1', async () => {
    const stage = await opened();
    const puts = ['a', 'b', 'c'].map((key) => track(stage.client.put(key, key)));
    await stage.pass();
    const [message, ...others] = stage.commits();
    expect(others).to.deep.equal([]);
    expect(message).to.include({ session: 7, first: 1, below: 1 });
    expect(message && contents(message).map(({ writes }) => writes)).to.deep.equal([
      [['a', 'a']],
      [['b', 'b']],
      [['c', 'c']],
    ]);
    await stage.sendOutcomes(7, committed(3), [1, 'aborted', 'vote']);
    expect(puts.map(({ ended }) => ended)).to.deep.equal(['SYNOD_ABORTED', undefined, 'committed']);
    void stage.client.put('d', 'd');
    await stage.pass();
    expect(stage.commits()[0], 'all commits below 2 are answered').to.include({ first: 4, below: 2 });
    await stage.sendOutcomes(7, committed(2));
    expect(puts[1]?.ended).to.equal('committed');
    void stage.client.put('e', 'e');
    await stage.pass();
    expect(stage.commits()[0]).to.include({ first: 5, below: 4 });
  });

  it('wait for room in a window that grows, and are split across messages when they are large', async () => {
    const stage = await opened();
    for (let key = 0; key < 7; key++) void stage.client.put(`${key}`, 'x'.repeat(600_000));
    const sent = async () => {
      await stage.pass();
      return stage.commits().map(({ first, transactions }) => [first, transactions.length]);
    };
    expect(await sent()).to.deep.equal([[1, 1]]);
    await stage.sendOutcomes(7, committed(1));
    expect(await sent()).to.deep.equal([[2, 1]]);
    await stage.sendOutcomes(7, committed(2));
    expect(await sent()).to.deep.equal([[3, 2]]);
    await stage.sendOutcomes(7, committed(3), committed(4));
    expect(await sent()).to.deep.equal([
      [5, 2],
      [7, 1],
    ]);
  });

  it('are resent only if they are overdue and unanswered', async () => {
    const stage = await opened();
    for (const key of ['a', 'b', 'c', 'd']) void stage.client.put(key, key);
    await stage.pass();
    stage.sent();
    await stage.sendOutcomes(7, committed(2));
    await stage.pass(200);
    void stage.client.put('e', 'e');
    await stage.pass(0);
    stage.sent();
    await stage.pass(100);
    expect(stage.commits().map(({ first, transactions }) => [first, transactions.length])).to.deep.equal([
      [1, 1],
      [3, 2],
    ]);
  });

  it('are resent with exponential backoff while the leader does not respond', async () => {
    const stage = await opened({ timeoutMs: 60_000 });
    void stage.client.put('a', '1');
    await stage.pass();
    stage.sent();
    const atMs: number[] = [];
    while (stage.nowMs < 9000) {
      await stage.pass(25);
      if (stage.commits().length > 0) atMs.push(stage.nowMs);
    }
    const waits = atMs.map((ms, index) => ms - (atMs[index - 1] ?? 0));
    expect(waits).to.deep.equal([250, 500, 1000, 2000, 2000, 2000]);
  });

  it('fail with an unknown outcome after the leader crashes, unless a late response arrives', async () => {
    const stage = await opened();
    const puts = ['a', 'b'].map((key) => track(stage.client.put(key, key)));
    await stage.pass();
    await stage.kill('0');
    await stage.sendOutcomes(7, committed(2));
    expect(puts.map(({ ended }) => ended)).to.deep.equal([undefined, 'committed']);
    await stage.pass(50);
    expect(puts.map(({ ended }) => ended)).to.deep.equal(['SYNOD_UNKNOWN_OUTCOME', 'committed']);
    await stage.sendOutcomes(7, committed(1));
    expect(stage.client.inFlight).to.equal(0);
  });

  it('are resent after a lost connection to the leader, which may still commit them', async () => {
    const stage = await opened();
    const put = track(stage.client.put('a', '1'));
    await stage.pass();
    stage.sent();
    await stage.disconnect('0');
    await stage.pass(1000);
    expect(put.ended).to.equal(undefined);
    await stage.start('0');
    expect(stage.commits()[0]).to.include({ session: 7, first: 1 });
    await stage.sendOutcomes(7, committed(1));
    expect(put.ended).to.equal('committed');
  });

  it('time out if the connection to the leader stays lost', async () => {
    const stage = await opened({ timeoutMs: 1000 });
    const put = track(stage.client.put('a', '1'));
    await stage.pass();
    await stage.disconnect('0');
    await stage.pass(1100);
    expect(put.ended).to.equal('SYNOD_TIMEOUT');
    expect(stage.client.inFlight).to.equal(0);
  });

  it('wait for a crashed leader to restart if they were not sent yet, and use a new session', async () => {
    const stage = await opened();
    await stage.kill('0');
    const put = track(stage.client.put('a', '1'));
    await stage.pass(1000);
    expect(stage.sent()).to.deep.equal([]);
    await stage.start('0');
    await stage.open(8);
    expect(stage.commits()[0]).to.include({ session: 8, first: 1, below: 1 });
    await stage.sendOutcomes(7, committed(1));
    expect(put.ended, 'an outcome from another session is ignored').to.equal(undefined);
    await stage.sendOutcomes(8, committed(1));
    expect(put.ended).to.equal('committed');
  });

  it('fail with an unknown outcome if the leader has lost the session, and later commits use a new session', async () => {
    const stage = await opened();
    const puts = ['a', 'b'].map((key) => track(stage.client.put(key, key)));
    await stage.pass();
    await stage.sendOutcomes(7, [1, 'unknown']);
    const later = track(stage.client.put('c', 'c'));
    await stage.open(9);
    await stage.pass(300);
    expect(puts.map(({ ended }) => ended)).to.deep.equal(['SYNOD_UNKNOWN_OUTCOME', undefined]);
    expect(stage.commits().find(({ session }) => session === 7)).to.include({ first: 2 });
    await stage.sendOutcomes(7, [2, 'unknown']);
    expect(puts[1]?.ended).to.equal('SYNOD_UNKNOWN_OUTCOME');
    await stage.sendOutcomes(9, committed(1));
    expect(later.ended).to.equal('committed');
  });

  it('are resent after a short delay if the leader is overloaded', async () => {
    const stage = await opened();
    void stage.client.put('a', '1');
    await stage.pass();
    stage.sent();
    stage.receive('0', { type: 'refused' });
    await stage.pass(10);
    expect(stage.commits()).to.deep.equal([]);
    await stage.pass(40);
    expect(stage.commits()).to.have.length(1);
  });

  it('time out with SYNOD_TIMEOUT if they were sent, and with SYNOD_NO_LEADER if the leader was down', async () => {
    const stage = await opened({ timeoutMs: 1000 });
    const put = track(stage.client.put('a', '1'));
    await stage.pass(1100);
    expect(put.ended).to.equal('SYNOD_TIMEOUT');
    await stage.sendOutcomes(7, committed(1));
    expect(stage.client.inFlight).to.equal(0);
    await stage.kill('0');
    const late = track(stage.client.put('a', '1'));
    await stage.pass(1100);
    expect(late.ended).to.equal('SYNOD_NO_LEADER');
    stage.sent();
    await stage.start('0');
    await stage.pass(1000);
    expect(stage.commits()).to.deep.equal([]);
  });

  it('fail with SYNOD_OVERLOADED when inFlightMax is reached', async () => {
    const stage = await opened({ inFlightMax: 2 });
    for (const key of ['a', 'b']) void stage.client.put(key, key);
    await stage.pass();
    const third = track(stage.client.put('c', 'c'));
    await stage.pass();
    expect(third.ended).to.equal('SYNOD_OVERLOADED');
    await stage.sendOutcomes(7, committed(1));
    void stage.client.put('c', 'c');
    await stage.pass();
    expect(stage.client.inFlight).to.equal(2);
  });

  it('fail with SYNOD_CLOSED when the client is closed, whether sent, queued or made afterwards', async () => {
    const stage = await opened();
    const submitted = track(stage.client.put('a', '1'));
    await stage.pass();
    await stage.kill('0');
    const waiting = track(stage.client.put('b', '1'));
    await stage.client[Symbol.asyncDispose]();
    const after = track(stage.client.put('c', '1'));
    await stage.pass();
    for (const put of [submitted, waiting, after]) expect(put.ended).to.equal('SYNOD_CLOSED');
  });
});

describe('TransactionClient commits with a replicated coordinator', () => {
  const leaders = ['0', '1', '2', '3'];
  const openAt = async (stage: TransactionStage, node: string, session: number, fields = {}) => {
    await stage.pass();
    const opening = stage.sent('open').find((sent) => sent.node === node);
    stage.receive(node, {
      type: 'opened',
      nonce: (opening!.message as Open).nonce,
      session,
      incarnation: 1,
      ...fields,
    } as Opened);
    await stage.pass();
  };
  const sendOutcomesFrom = async (
    node: string,
    stage: TransactionStage,
    session: number,
    ...outcomes: Outcome[]
  ) => {
    stage.receive(node, { type: 'outcomes', session, outcomes } as Outcomes);
    await stage.pass();
  };

  it('are resent to the next node when the leader crashes, and new commits open a session there', async () => {
    const stage = await opened({ leaders });
    const put = track(stage.client.put('a', '1'));
    await stage.pass();
    stage.sent();
    await stage.kill('0');
    const [again] = stage.sent('commit');
    expect(again).to.include({ node: '1' });
    expect(again?.message).to.include({ session: 7, first: 1 });
    const next = track(stage.client.put('b', '2'));
    await openAt(stage, '1', 9);
    expect(stage.commits()[0]).to.include({ session: 9, first: 1 });
    await sendOutcomesFrom('1', stage, 7, committed(1));
    expect(put.ended).to.equal('committed');
    await sendOutcomesFrom('1', stage, 9, [1, 'aborted', 'vote']);
    expect(next.ended).to.equal('SYNOD_ABORTED');
  });

  it('fail with an unknown outcome if the next leader has no record of them', async () => {
    const stage = await opened({ leaders });
    const put = track(stage.client.put('a', '1'));
    await stage.pass();
    await stage.kill('0');
    await sendOutcomesFrom('1', stage, 7, [1, 'unknown']);
    expect(put.ended).to.equal('SYNOD_UNKNOWN_OUTCOME');
  });

  it('use a session whose response arrives after the client has turned to another node', async () => {
    const stage = new TransactionStage({ leaders });
    void stage.client.put('a', '1').catch(() => {});
    await stage.pass(400);
    await openAt(stage, '0', 9);
    expect(stage.sent('commit').map(({ node }) => node)).to.deep.equal(['0']);
  });

  it('name no slot of an earlier leadership, because a restore from a copy sets the slots back', async () => {
    const stage = new TransactionStage({ leaders });
    await openAt(stage, '0', 7, { nextSlot: 900, leadership: 6 });
    await stage.disconnect('0');
    void stage.client.put('a', '1').catch(() => {});
    await openAt(stage, '1', 9, { nextSlot: 40, leadership: 8 });
    expect(stage.commits()[0]).to.include({ session: 9, fromSlot: 40 });
  });

  it('follow a redirect unless its target is down', async () => {
    const stage = new TransactionStage({ leaders });
    const put = track(stage.client.put('a', '1'));
    await stage.pass();
    stage.sent();
    await stage.kill('3');
    stage.receive('0', { type: 'redirect', leader: '3' } as Message);
    await stage.pass();
    expect(stage.sent()).to.deep.equal([]);
    stage.receive('0', { type: 'redirect', leader: '2' } as Message);
    await openAt(stage, '2', 9);
    expect(stage.commits()[0]).to.include({ session: 9 });
    await sendOutcomesFrom('2', stage, 9, committed(1));
    expect(put.ended).to.equal('committed');
  });

  it('are resent to another node when the leader does not respond', async () => {
    const stage = await opened({ leaders });
    void stage.client.put('a', '1').catch(() => {});
    await stage.pass();
    stage.sent();
    await stage.pass(300);
    expect(stage.sent('commit').map(({ node }) => node)).to.deep.equal(['1']);
  });

  it('time out and are no longer resent if no node responds', async () => {
    const stage = await opened({ leaders, timeoutMs: 1000 });
    const put = track(stage.client.put('a', '1'));
    await stage.pass();
    await stage.kill('0');
    await stage.pass(1100);
    expect(put.ended).to.equal('SYNOD_TIMEOUT');
    stage.sent();
    await stage.pass(1000);
    expect(stage.sent('commit'), 'a commit that timed out is not resent').to.deep.equal([]);
  });
});
