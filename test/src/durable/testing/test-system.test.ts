import { expect } from 'chai';
import type { ActorSystem } from 'synod';
import { actorOf, type Codec, type Provide, withRetry } from 'synod/actor';
import { openInspector } from 'synod/inspector';
import { createTestSystem } from 'synod/testing';
import { assign, createMachine, fromCallback, sendTo, setup } from 'xstate';
import { rejectionOf } from '../../../errors.ts';
import { charging, DAY_MS, isPaid, order, paidBy } from './machines.ts';

describe('createTestSystem', () => {
  it('returns a system that the inspector rejects with a clear error', async () => {
    await using system = await createTestSystem({ machines: { order } });
    expect(await rejectionOf(openInspector(system))).to.include({ code: 'SYNOD_BAD_OPTION' });
  });

  describe('time', () => {
    it('ends a delay of 30 days exactly when it is due, also after a crash and with a subscriber', async () => {
      await using system = await createTestSystem({ machines: { order } });
      const actor = await system.start('order', { id: 'a' });
      const values: unknown[] = [];
      actor.subscribe(({ value }) => values.push(value));
      await system.advance(10 * DAY_MS);
      await system.crash();
      await system.advance(20 * DAY_MS - 1);
      expect(values.at(-1)).to.equal('open');
      await system.advance(1);
      expect(values.at(-1)).to.equal('expired');
    });

    it('takes no virtual time for a call, and resolves it when the actors are idle', async () => {
      const keys: string[] = [];
      const charge = charging((key) => `receipt ${keys.push(key)}`);
      await using system = await createTestSystem({ ...paidBy(charge), startMs: 5000 });
      const actor = await system.start('order', { id: 'a' });
      await actor.send({ type: 'pay' });
      expect(keys).to.have.length(1);
      expect((await actor.getSnapshot()).context).to.deep.equal({ receipt: 'receipt 1', paidAtMs: 5000 });
      expect(system.now()).to.equal(5000);
    });

    it('moves time for an awaited call only as far as the call needs', async () => {
      await using system = await createTestSystem({ machines: { order }, startMs: 0 });
      const actor = await system.start('order', { id: 'a' });
      await actor.output({ timeoutMs: Number.POSITIVE_INFINITY });
      expect(system.now()).to.equal(30 * DAY_MS);
    });

    it('does not move time for a call that nothing awaits yet', async () => {
      await using system = await createTestSystem({ machines: { order }, startMs: 0, realWaitMs: 0 });
      const actor = await system.start('order', { id: 'a' });
      const output = actor.output({ timeoutMs: 60 * DAY_MS });
      await new Promise((resolve) => setImmediate(resolve));
      await actor.send({ type: 'pay' });
      expect(await output).to.equal('real');
      expect(system.now()).to.equal(DAY_MS);
    });

    it('rejects a wait on its virtual timeout, and names the state and the pending promise', async () => {
      const charge = charging(() => new Promise(() => {}));
      await using system = await createTestSystem({ ...paidBy(charge), startMs: 0, realWaitMs: 0 });
      const actor = await system.start('order', { id: 'a' });
      await actor.send({ type: 'pay' });
      const { code, message } = await rejectionOf(actor.waitFor(isPaid));
      expect(code).to.equal('SYNOD_TIMEOUT');
      expect(message).to.include('order/a is in the state "paying" and waits for charge');
      expect(system.now()).to.equal(10_000);
    });

    it('shows virtual time to machine code after an await, and real time to the test', async () => {
      const realDate = Date;
      const charge = charging(async () => {
        await new Promise((resolve) => setImmediate(resolve));
        return new Date().toISOString();
      });
      await using system = await createTestSystem({ ...paidBy(charge), startMs: 0 });
      const actor = await system.start('order', { id: 'a' });
      const seen = new Set<unknown>();
      actor.subscribe(() => seen.add(Date));
      await system.advance(DAY_MS);
      await actor.send({ type: 'pay' });
      expect(await actor.output({ timeoutMs: 2 * DAY_MS })).to.equal('1970-01-02T00:00:00.000Z');
      expect([...seen.add(Date)]).to.deep.equal([realDate]);
    });

    it('runs the back-off and the timeouts of withRetry in virtual time', async () => {
      let attempts = 0;
      const hanging = charging(() => (++attempts < 3 ? new Promise(() => {}) : 'third'));
      const charge = withRetry(hanging, { timeoutMs: 60_000 });
      await using system = await createTestSystem({ ...paidBy(charge), realWaitMs: 0 });
      const actor = await system.start('order', { id: 'a' });
      await actor.send({ type: 'pay' });
      expect(await actor.output({ timeoutMs: 2 * DAY_MS })).to.equal('third');
    });

    it('rejects an invalid duration', async () => {
      await using system = await createTestSystem({ machines: { order } });
      for (const ms of [-1, Number.NaN, Number.POSITIVE_INFINITY])
        expect((await rejectionOf(system.advance(ms))).code).to.equal('SYNOD_BAD_OPTION');
    });
  });

  describe('crash', () => {
    it('applies each call that is in flight exactly once', async () => {
      const counter = createMachine({
        context: { count: 0 },
        on: { add: { actions: assign({ count: ({ context }) => context.count + 1 }) } },
      });
      await using system = await createTestSystem({ machines: { counter } });
      const actor = await system.start('counter', { id: 'a' });
      const asked = [actor.ask({ type: 'add' }), actor.ask({ type: 'add' })];
      await system.crash();
      expect((await Promise.all(asked)).map(({ context }) => context.count)).to.deep.equal([1, 2]);
    });

    it('aborts a running promise, ignores its result, and runs it again with the same key', async () => {
      const calls: { key: string; signal: AbortSignal; resolve(receipt: string): void }[] = [];
      const charge = charging(
        (key, signal) => new Promise((resolve) => calls.push({ key, signal, resolve })),
      );
      await using system = await createTestSystem(paidBy(charge));
      const actor = await system.start('order', { id: 'a' });
      await actor.send({ type: 'pay' });
      await system.crash();
      expect(calls.map(({ key, signal }) => [key, signal.aborted])).to.deep.equal([
        [calls[0]!.key, true],
        [calls[0]!.key, false],
      ]);
      for (const [index, { resolve }] of calls.entries()) resolve(`receipt ${index}`);
      expect((await actor.waitFor(isPaid)).context.receipt).to.equal('receipt 1');
    });
  });

  describe('modules', () => {
    it("runs the module's provide with config on each start, under the provide option", async () => {
      const log: string[] = [];
      const provide: Provide<{ order: typeof order }, { name: string }> = ({ name }, { onClose }) => {
        log.push(`open ${name}`);
        onClose(() => log.push('close'));
        const charge = charging(() => 'from the module');
        return { order: { actors: { charge }, actions: { notify: () => void log.push('notify') } } };
      };
      {
        await using system = await createTestSystem({
          machines: { order, provide },
          config: { name: 'pool' },
          provide: { order: { actors: { charge: charging(() => 'from the test') } } },
        });
        await system.crash();
        const actor = await system.start('order', { id: 'a' });
        await actor.send({ type: 'pay' });
        expect((await actor.getSnapshot()).context.receipt).to.equal('from the test');
      }
      expect(log).to.deep.equal(['open pool', 'close', 'open pool', 'notify', 'close']);
    });

    it('deploys a version with a migration and a new codec onto the same data', async () => {
      class Money {
        cents = 5;
      }
      const money: Codec<Money, number> = {
        test: (value) => value instanceof Money,
        encode: ({ cents }) => cents,
        decode: () => new Money(),
      };
      const first = createMachine({ version: '1', initial: 'payed', states: { payed: {} } });
      const second = createMachine({
        version: '2',
        initial: 'paid',
        states: { paid: { on: { refund: 'refunded' } }, refunded: { entry: assign({ due: new Money() }) } },
      });
      const migrations = { bill: (snapshot: object) => ({ ...snapshot, value: 'paid' }) };
      await using system = await createTestSystem({ machines: { bill: first } });
      const before = await system.start('bill', { id: 'a' });
      const next = await system.deploy({ machines: { bill: second, migrations, codecs: { money } } });
      expect((await before.getSnapshot()).can({ type: 'refund' })).to.equal(true);
      expect((await next.get('bill', 'a').ask({ type: 'refund' })).context.due).to.be.instanceOf(Money);
    });

    it('rejects unknown names and a URL in place of the machines', async () => {
      const charge = charging(() => '');
      const misspelled = createTestSystem({
        machines: { order },
        // @ts-expect-error The machine has no such actor.
        provide: { order: { actors: { chrge: charge } } },
      });
      expect((await rejectionOf(misspelled)).message).to.include('did you mean charge?');
      const byUrl = createTestSystem({ machines: new URL('file:///machines.js') });
      expect((await rejectionOf(byUrl)).message).to.include('import * as machines');
    });
  });

  it('has the API and the callbacks of an actor system, across threads', async () => {
    const relay = createMachine({
      entry: sendTo(({ self }) => actorOf(self, 'order', self.id), { type: 'pay' }),
    });
    const letters: string[] = [];
    await using system: ActorSystem<{ order: typeof order; relay: typeof relay }> = await createTestSystem({
      machines: { order, relay },
      threads: 3,
      onDeadLetter: ({ id }, _event, reason) => letters.push(`${id} ${reason}`),
    });
    const orders = await Promise.all(['a', 'b', 'c'].map((id) => system.start('order', { id })));
    await Promise.all(['a', 'b', 'c', 'd'].map((id) => system.start('relay', { id })));
    for (const actor of orders) expect((await actor.getSnapshot()).value).to.equal('paid');
    let count = 0;
    for await (const _ of system.list()) count += 1;
    expect([count, (await system.status()).threads.length, letters]).to.deep.equal([7, 3, ['d noActor']]);
  });

  it('keeps systems apart, and derives idempotency keys from the seed', async () => {
    const run = async (seed: number, days: number) => {
      await using system = await createTestSystem({ ...paidBy(charging((key) => key)), seed, startMs: 0 });
      const actor = await system.start('order', { id: 'a' });
      await system.advance(days * DAY_MS);
      await actor.send({ type: 'pay' });
      return (await actor.getSnapshot()).context;
    };
    const [first, same, other] = await Promise.all([run(1, 1), run(1, 1), run(2, 2)]);
    expect(same).to.deep.equal(first);
    expect(other.receipt).not.to.equal(first.receipt);
    expect([first.paidAtMs, other.paidAtMs]).to.deep.equal([DAY_MS, 2 * DAY_MS]);
  });

  it('runs cleanups and rejects pending and later calls when it is disposed', async () => {
    let isListening = false;
    const listen = fromCallback(() => {
      isListening = true;
      return () => {
        isListening = false;
      };
    });
    const listener = setup({ actors: { listen } }).createMachine({ invoke: { src: 'listen' } });
    const system = await createTestSystem({ machines: { listener } });
    const actor = await system.start('listener', { id: 'a' });
    const output = actor.output();
    expect(isListening).to.equal(true);
    await system[Symbol.asyncDispose]();
    expect(isListening).to.equal(false);
    for (const call of [output, system.advance(1), system.crash(), actor.getSnapshot()])
      expect((await rejectionOf(call)).code).to.equal('SYNOD_CLOSED');
  });
});
