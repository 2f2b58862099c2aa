import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { withRetry } from 'synod/actor';
import { createTestSystem } from 'synod/testing';
import type { PromiseActorLogic } from 'xstate';
import { rejectionOf } from '../../../errors.ts';
import { charging, DAY_MS, isPaid, paidBy } from './machines.ts';

/** Pays an order, and returns the virtual time at which the payment succeeded. */
async function paidAtMs(charge: PromiseActorLogic<string>): Promise<number | undefined> {
  await using system = await createTestSystem({ ...paidBy(charge), startMs: 0, realWaitMs: 60_000 });
  const actor = await system.start('order', { id: 'a' });
  await actor.send({ type: 'pay' });
  await system.advance(DAY_MS / 2);
  return (await actor.getSnapshot()).context.paidAtMs;
}

async function stateAfterSend(charge: PromiseActorLogic<string>): Promise<unknown> {
  await using system = await createTestSystem({ ...paidBy(charge), realWaitMs: DAY_MS });
  const actor = await system.start('order', { id: 'a' });
  await actor.send({ type: 'pay' });
  return (await actor.getSnapshot()).value;
}

describe('real work in a test system', () => {
  it('resolves a call only after the real timers of a fake', async () => {
    expect(await stateAfterSend(charging(() => sleep(20, 'late')))).to.equal('paid');
  });

  it('stops virtual time for the real timers of a fake', async () => {
    expect(await paidAtMs(charging(() => sleep(2).then(() => sleep(2, 'late'))))).to.equal(0);
  });

  it('stops virtual time for a retried request on a connection that the test has opened', async () => {
    const server = createServer((socket) => socket.pipe(socket)).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
    try {
      await once(socket, 'connect');
      const request = charging(async (key) => {
        socket.write(key);
        return String(await once(socket, 'data'));
      });
      expect(await paidAtMs(withRetry(request, { timeoutMs: 100 }))).to.equal(0);
      expect(await stateAfterSend(request)).to.equal('paid');
      expect(await stateAfterSend(withRetry(request))).to.equal('paid');
      // A fake that has started no I/O holds up no call, although the connection is open.
      expect(await stateAfterSend(charging(() => new Promise(() => randomBytes(1))))).to.equal('paying');
    } finally {
      socket.destroy();
      await once(server.close(), 'close');
    }
  });

  it('stops virtual time for a short timer with which the test resolves a fake', async () => {
    let resolve = (_receipt: string): void => {};
    const charge = charging(
      () =>
        new Promise((settle) => {
          resolve = settle;
        }),
    );
    await using system = await createTestSystem({ ...paidBy(charge), startMs: 0, realWaitMs: 60_000 });
    const actor = await system.start('order', { id: 'a' });
    await actor.send({ type: 'pay' });
    setTimeout(resolve, 5, 'late');
    expect((await actor.waitFor(isPaid)).context.paidAtMs).to.equal(0);
  });

  it('lets virtual time pass for a real timer that is longer than realWaitMs', async () => {
    const charge = charging((_key, signal) => sleep(DAY_MS, 'late', { signal }));
    await using system = await createTestSystem(paidBy(charge));
    const actor = await system.start('order', { id: 'a' });
    await actor.send({ type: 'pay' });
    expect((await rejectionOf(actor.waitFor(isPaid))).code).to.equal('SYNOD_TIMEOUT');
  });

  it('gives up on real work that never ends', async () => {
    const charge = charging(async (_key, signal) => {
      for (;;) await sleep(1, undefined, { signal });
    });
    const warnings: Error[] = [];
    const onWarning = (warning: Error) => void warnings.push(warning);
    await using system = await createTestSystem({ ...paidBy(charge), realWaitMs: 10, onWarning });
    const actor = await system.start('order', { id: 'a' });
    await actor.send({ type: 'pay' });
    expect((await rejectionOf(actor.waitFor(isPaid))).message).to.include('realWaitMs');
    expect(warnings).to.have.length(1);
    expect(warnings[0]!.message).to.include('for a real timer, on which "charge" of order/a may depend');
  });
});
