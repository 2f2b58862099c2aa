import { expect } from 'chai';
import { send } from 'synod/runtime';
import {
  type ClientOperation,
  checkProtocol,
  defineProtocol,
  exploreProtocol,
  type ProtocolDefinition,
} from 'synod/simulation';
import { HistoryRecorder } from '../../../../../src/tools/checks/history.ts';
import { checkerOf } from '../../../../../src/tools/checks/models.ts';
import { CallRecorder } from '../../../../../src/tools/simulation/user-protocol/call-recorder.ts';
import { rejectionOf } from '../../../../errors.ts';
import { moduleBeside } from '../../../../files.ts';
import type { Any } from '../../../durable/functions/harness.ts';
import { get, put, stores, txn } from './stores.ts';
import { changed, define as definePeers, expectBoth, explore, explored, simulated } from './verdicts.ts';

const define = (...args: Parameters<typeof stores>) => defineProtocol(stores(...args));

/** Asserts that both the model checker and the simulator report a mistake. */
async function expectMistake(protocol: ReturnType<typeof define>, pattern: RegExp): Promise<void> {
  for (const check of [explored, simulated]) {
    const error = await rejectionOf(check(protocol));
    expect(error).to.include({ code: 'SYNOD_BAD_PROTOCOL' });
    expect(error.message).to.match(pattern);
  }
}

describe("a user's protocol with the model transactions", () => {
  const STRICT = { name: 'transactions', realTime: true } as const;
  const skew = (other: number) => (unique: () => number) => [
    txn(0, ['r', 'x', null], ['append', 'y', unique()]),
    txn(other, ['r', 'y', null], ['append', 'x', unique()]),
  ];

  it('passes if one node runs all transactions', () => expectBoth(define(STRICT, skew(0)), 'passed', 1));

  it('fails if two nodes commit without coordination', async () => {
    const protocol = define('transactions', skew(1));
    await expectBoth(protocol, 'serializability');
    const { message } = (await explore(protocol)).found!.story.violation!;
    expect(message).to.include('G2').and.include('T1  process ').and.not.include('line ');
  });

  it('allows a stale read only without realTime', async () => {
    const stale = (unique: () => number) => [txn(0, ['append', 'x', unique()]), txn(1, ['r', 'x', null])];
    await expectBoth(define('transactions', stale), 'passed', 1);
    await expectBoth(define(STRICT, stale), 'strict serializability');
  });

  it('allows a read of a write whose outcome is unknown, but not of one that has failed', async () => {
    const ending = (outcome: 'info' | 'fail') =>
      define('transactions', (unique) => [
        { ...txn(0, ['append', 'x', unique()]), result: () => ({ outcome }) },
        txn(0, ['r', 'x', null]),
      ]);
    await expectBoth(ending('info'), 'passed', 1);
    expect((await explore(ending('fail'))).found!.story.violation!.message).to.include('aborted read');
  });

  it('rejects a transaction that reads, but has no result', () =>
    expectMistake(
      define('transactions', () => [{ ...txn(0, ['r', 'x', null]), result: () => ({}) }]),
      /steps.* with the values that it has read/,
    ));

  it('rejects a value that is written twice', () =>
    expectMistake(
      define('transactions', () => [txn(0, ['append', 'x', 1]), txn(0, ['append', 'x', 1])]),
      /1 was already written to "x"\. Values must be unique/,
    ));
});

describe("a user's protocol with the model sessions", () => {
  it('passes if each session stays with one node, although its reads are stale', async () => {
    const sticky = (unique: () => number) => [put(0, 'x', unique(), 'a'), get(0, 'x', 'a'), get(1, 'x', 'b')];
    await expectBoth(define('sessions', sticky), 'passed', 1);
  });

  it('fails in checkProtocol and exploreProtocol if a client misses its own write', async () => {
    for (const check of [checkProtocol, exploreProtocol]) {
      const { message } = await rejectionOf(check(moduleBeside('stores', import.meta.url)));
      expect(message).to.match(/^session guarantees: .*read your writes/s);
    }
  });

  it('fails if a session reads from a node that is further behind', async () => {
    const moving = (unique: () => number) => [put(0, 'x', unique(), 'a'), get(0, 'x', 'b'), get(1, 'x', 'b')];
    const { message } = (await explore(define('sessions', moving))).found!.story.violation!;
    expect(message).to.include('monotonic reads is violated').and.not.include('line ');
  });

  it('relates different keys only without perKey', async () => {
    const twoKeys = (unique: () => number) => [
      put(0, 'x', unique(), 'a'),
      put(1, 'y', unique(), 'a'),
      get(1, 'y', 'b'),
      get(1, 'x', 'b'),
    ];
    expect(await explored(define('sessions', twoKeys))).to.equal('session guarantees');
    await expectBoth(define({ name: 'sessions', perKey: true }, twoKeys), 'passed', 1);
  });

  it('accepts different orders of concurrent puts only with siblings', async () => {
    const concurrent = () => [put(0, 'x', 1, 'a'), put(1, 'x', 2, 'b'), get(0, 'x', 'a'), get(1, 'x', 'b')];
    expect(await explored(define('sessions', concurrent))).to.equal('session guarantees');
    expect(await explored(define({ name: 'sessions', siblings: true }, concurrent))).to.equal('passed');
  });

  it('starts the operations of a session one at a time, and lets other sessions go ahead', async () => {
    const unanswered: ClientOperation = { ...put(0, 'x', 1, 'a'), message: { type: 'update', steps: [] } };
    const protocol = changed(
      define('sessions', () => [unanswered, get(0, 'x', 'a'), get(1, 'x', 'b')]),
      {
        deadlockFree: false,
        invariants: { waits: ({ responses }) => responses().length <= 2 },
        sometimes: { overtakes: ({ responses }) => responses()[1]?.response !== undefined },
      },
    );
    expect(await explore(protocol)).to.deep.include({ found: undefined, unreached: [] });
  });

  it('reports no deadlock while another session can continue', async () => {
    const respond = (to: Any) => send(to, { type: 'ok' });
    const on = {
      wait: { actions: ({ context, event }: Any) => void Object.assign(context, { waiter: event.from }) },
      ask: { actions: ({ event }: Any) => send('1/peer', { type: 'go', client: event.from }) },
      go: { actions: ({ event }: Any) => respond(event.client) },
      wake: { actions: ({ context, event }: Any) => [respond(event.from), respond(context.waiter)] },
    };
    const operation = (type: string, session: string, value: number): ClientOperation => ({
      to: '0/peer',
      message: { type },
      call: { f: 'put', key: 'x', value, session },
    });
    const verdictOf = (...operations: ClientOperation[]) =>
      explored(definePeers({ on }, { model: 'sessions', deadlockFree: true, operations }));
    const first = [operation('wait', 'a', 1), operation('ask', 'b', 2)];
    expect(await verdictOf(...first, operation('wake', 'b', 3))).to.equal('passed');
    expect(await verdictOf(...first, operation('wake', 'a', 3))).to.equal('deadlock');
  });

  it('continues a session after an unknown outcome, and starts another for a call that overlaps', () => {
    const calls = new CallRecorder(stores('sessions', () => []));
    calls.invoke({ f: 'put', key: 'x', value: 1 }, 7)('info');
    calls.invoke({ f: 'get', key: 'x' }, 7);
    calls.invoke({ f: 'get', key: 'x' }, 7);
    calls.invoke({ f: 'get', key: 'x', session: 'a' }, 7);
    expect(calls.history.operations.map(({ process }) => process)).to.deep.equal(['7', '7', '7 (2)', 'a']);
  });

  it('cannot decide a read of a value that an earlier client may have written', () => {
    const recorder = new HistoryRecorder();
    recorder.invoke({ process: 0, f: 'get', key: 'x' })('ok', { value: 1 });
    const { check, checkContinued } = checkerOf('sessions');
    expect([check, checkContinued].map((each) => each(recorder.history).verdict)).to.deep.equal([
      'violated',
      'unknown',
    ]);
  });
});

describe('the options of a model', () => {
  it('are rejected if the model would ignore them', async () => {
    for (const [model, name] of [
      [{ name: 'transactions', perKey: true }, 'perKey'],
      [{ name: 'sessions', realTime: true }, 'realTime'],
      [{ name: 'session' }, "'sessions'"],
    ] as const)
      expect(() => define(model as NonNullable<ProtocolDefinition['model']>, () => [])).to.throw(name);
    const error = await rejectionOf(explore(define('kv', () => [get(0, 'x', 'a')])));
    expect(error.message).to.include('call.session');
  });
});
