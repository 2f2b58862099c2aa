import { expect } from 'chai';
import { idempotencyKey, withRetry } from 'synod/actor';
import { createTestSystem } from 'synod/testing';
import { createMachine, fromPromise, setup } from 'xstate';
import { withSource } from './deployed-actor.ts';

describe('deploying a changed machine to a system', () => {
  for (const [title, options] of [
    ['durable', {}],
    ['replicated', { replicate: { protocol: 'raft', nodes: 3 } }],
  ] as const)
    it(`keeps keys and entry times through a deploy and a crash: ${title}`, async () => {
      const keys = new Set<string>();
      const charge = fromPromise(({ self }) => new Promise(() => keys.add(idempotencyKey(self))));
      const first = createMachine({ initial: 'open', states: { open: { invoke: { src: charge } } } });
      const second = createMachine({
        initial: 'open',
        states: {
          open: {
            invoke: [
              { src: fromPromise(async () => {}) },
              { src: withRetry(charge, { timeoutMs: 1e6 }), onDone: 'paid' },
            ],
            after: { 60000: 'expired' },
          },
          paid: {},
          expired: {},
        },
      });
      await using system = await createTestSystem({ machines: { order: first }, ...options });
      const startMs = system.now();
      const order = await system.start('order', { id: 'a' });
      await system.advance(20_000);
      await system.deploy({ machines: { order: second } });
      await order.getSnapshot();
      await system.crash();
      await system.advance(startMs + 59_000 - system.now());
      expect((await order.getSnapshot()).value).to.equal('open');
      await system.advance(2000);
      expect((await order.getSnapshot()).value).to.equal('expired');
      expect(keys.size).to.equal(1);
    });

  it('makes `can` throw for a guard that only the new code provides', async () => {
    const order = setup({ guards: { isAllowed: () => false } }).createMachine({
      on: { pay: { guard: 'isAllowed', actions: () => {} } },
    });
    await using system = await createTestSystem({ machines: { order } });
    const actor = await system.start('order', { id: 'a' });
    expect((await actor.getSnapshot()).can({ type: 'pay' })).to.equal(false);
    await system.deploy({
      machines: { order, provide: () => ({ order: { guards: { isAllowed: () => true } } }) },
    });
    const snapshot = await actor.getSnapshot();
    expect(() => snapshot.can({ type: 'pay' }))
      .to.throw()
      .with.property('code', 'SYNOD_GUARD_UNAVAILABLE');
  });

  it('returns a snapshot after a finished inline invocation has been rebuilt and moved', async () => {
    let runs = 0;
    const invoke = (source: string) => ({ src: fromPromise(withSource(async () => runs++, source)) });
    const first = createMachine({ initial: 'a', states: { a: { invoke: invoke('api.pay()') } } });
    const second = createMachine({ initial: 'a', invoke: invoke('e.pay()'), states: { a: {} } });
    await using system = await createTestSystem({ machines: { order: first } });
    const order = await system.start('order', { id: 'a' });
    await system.deploy({ machines: { order: second } });
    await system.advance(1);
    expect([(await order.getSnapshot()).value, runs]).to.deep.equal(['a', 1]);
  });

  it('recomputes a delay after a rollback and after rolling forward again', async () => {
    const of = (version: string, ms: number) => ({
      order: setup({ delays: { trial: () => ms } }).createMachine({
        version,
        initial: 'trial',
        states: { trial: { after: { trial: 'charged' } }, charged: {} },
      }),
    });
    await using system = await createTestSystem({ machines: of('1', 10_000) });
    const order = await system.start('order', { id: 'a' });
    for (const machines of [of('2', 20_000), of('1', 10_000), of('2', 20_000)]) {
      await system.deploy({ machines });
      await system.advance(1000);
    }
    await system.advance(16_000);
    expect((await order.getSnapshot()).value).to.equal('trial');
    await system.advance(2000);
    expect((await order.getSnapshot()).value).to.equal('charged');
  });

  it('does not advise a migration for an edit of a child that has another remedy', async () => {
    const of = (after: object) => ({
      order: createMachine({ invoke: { id: 'child', src: createMachine({ after } as never) } }),
    });
    await using system = await createTestSystem({ machines: of({}), onWarning: () => {} });
    const order = await system.start('order', { id: 'a' });
    await system.deploy({ machines: of({ wait: {} }) });
    const message = await order.getSnapshot().catch((error: Error) => error.message);
    expect(message).to.include('add it to `delays`').and.not.to.include('migration');
  });

  it('reports the virtual entry time to a new delay that reads Date', async () => {
    const times: number[] = [];
    const second = setup({ delays: { wait: () => times.push(Date.now()) } }).createMachine({
      after: { wait: {} },
    });
    await using system = await createTestSystem({ machines: { order: createMachine({}) } });
    await system.advance(500);
    const enteredMs = system.now();
    const order = await system.start('order', { id: 'a' });
    await system.advance(20_000);
    await system.deploy({ machines: { order: second } });
    await order.getSnapshot();
    expect(times[0]).to.equal(enteredMs);
  });
});
