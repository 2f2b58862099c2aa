import { expect } from 'chai';
import type { Request } from '../../../machines/replication/sessions/client-messages.ts';
import { decodeChunk, type OperationsChunk } from '../../../machines/replication/sessions/command.ts';
import { openStore } from './eventual/staged-store.ts';

async function openSession() {
  const { host, client, store } = openStore();
  void client.open();
  await host.pass(1);
  const opening = host.arrived.pop()!;
  const reply = (outcome: object) =>
    host.answer(opening, { type: 'reply', outcome: { session: 1, ...outcome } });
  reply({ kind: 'opened', nonce: (opening.message as Request).key });
  /** The results and error codes that callers have received, in order. */
  const received: unknown[] = [];
  return {
    client,
    store,
    received,
    reply,
    execute: (name: string, operation: number, timeoutMs = 10_000) =>
      void client.execute({ name }, operation, { timeoutMs }).then(
        (result) => received.push(result),
        ({ code }) => received.push(code),
      ),
    sentWithin: async (ms: number) => {
      await host.pass(ms);
      return host.arrived
        .splice(0)
        .filter(({ message }) => message.type === 'request')
        .map(({ message }) => decodeChunk((message as Request).chunk) as OperationsChunk);
    },
  };
}

describe('a request for a session', () => {
  it('succeeds although each response arrives after the next retry', async () => {
    const { host, client } = openStore();
    let isOpen = false;
    void client.open().then(() => {
      isOpen = true;
    });
    await host.pass(5000);
    const [first, ...retries] = host.arrived.filter(({ message }) => message.type === 'request');
    expect(retries).to.have.length.above(2);
    const outcome = { kind: 'opened', session: 1, nonce: (first!.message as Request).key };
    host.answer(first!, { type: 'reply', outcome });
    await host.pass(1);
    expect(isOpen).to.equal(true);
  });
});

describe('concurrent operations', () => {
  it('share a chunk and settle in call order, before `idle` resolves', async () => {
    const { client, execute, received, reply, sentWithin } = await openSession();
    const operations = [
      ['a', 1],
      ['a', 2],
      ['b', 3],
    ] as const;
    for (const [name, operation] of operations) execute(name, operation);
    const idle = client.idle().then(() => received.push('idle'));
    expect((await sentWithin(1)).map((chunk) => chunk.operations)).to.deep.equal([operations]);
    reply({ kind: 'results', first: 1, results: ['one', { refused: 'SYNOD_NO' }, 'three'] });
    await idle;
    expect(received).to.deep.equal(['one', 'SYNOD_NO', 'three', 'idle']);
  });

  it('time out individually', async () => {
    const { client, execute, received, reply, sentWithin } = await openSession();
    execute('a', 1);
    execute('a', 2, 50);
    execute('a', 3);
    await sentWithin(100);
    expect([received, client.inFlight]).to.deep.equal([['SYNOD_TIMEOUT'], 3]);
    reply({ kind: 'results', first: 1, results: [1, 2, 3] });
    await sentWithin(1);
    expect([received, client.inFlight]).to.deep.equal([['SYNOD_TIMEOUT', 1, 3], 0]);
  });

  it('are resent from the first lost reply, and are not acknowledged beyond it', async () => {
    const { execute, received, reply, sentWithin } = await openSession();
    for (const number of [1, 2, 3]) execute('a', number);
    await sentWithin(1);
    reply({ kind: 'results', first: 1, results: [1] });
    reply({ kind: 'results', first: 3, results: [3] });
    const [again] = await sentWithin(300);
    expect(again).to.deep.include({
      first: 2,
      acknowledged: 1,
      operations: [
        ['a', 2],
        ['a', 3],
      ],
    });
    reply({ kind: 'results', first: 2, results: [2, { refused: 'SYNOD_RESULT_FORGOTTEN' }] });
    expect(await sentWithin(1000)).to.deep.equal([]);
    expect(received).to.deep.equal([1, 2, 3]);
  });

  it('resolve with the result type of their own store method when puts and deletes are mixed', async () => {
    const { store, reply, sentWithin } = await openSession();
    const results = Promise.all([store.put('a', '1'), store.delete('a'), store.put('a', '2')]);
    await sentWithin(1);
    reply({ kind: 'results', first: 1, results: [true, true, true] });
    expect(await results).to.deep.equal([undefined, true, undefined]);
  });
});

describe('operations under heavy load', () => {
  it('are resent immediately once thousands of later operations have been answered', async () => {
    const { execute, reply, sentWithin } = await openSession();
    for (let number = 1; number <= 5000; number++) execute('a', number);
    await sentWithin(1);
    reply({ kind: 'results', first: 600, results: [1] });
    expect(await sentWithin(1)).to.deep.equal([]);
    reply({ kind: 'results', first: 5000, results: [1] });
    expect((await sentWithin(1))[0]).to.include({ first: 1 });
  });

  it('are batched for 3 ms when mixed with hundreds of queries, but not with a few', async () => {
    const { client, execute, sentWithin } = await openSession();
    const sentAmong = async (queries: number) => {
      execute('a', 1);
      for (let number = 0; number < queries; number++)
        void client.query({ name: 'a', query: () => 0 }, number);
      return (await sentWithin(0.5)).length;
    };
    expect([
      await sentAmong(200),
      await sentAmong(20),
      await sentAmong(200),
      await sentAmong(200),
    ]).to.deep.equal([1, 1, 0, 0]);
    expect((await sentWithin(1.5)).map(({ operations }) => operations.length)).to.deep.equal([2]);
  });
});
