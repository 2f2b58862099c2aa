import { expect } from 'chai';
import { assign, setup } from 'xstate';
import { actorOf, fromOutput, fromRequest, reply, watch } from '../../../../src/durable/logic/index.ts';
import { all, describeEachSystem, type Open } from './systems.ts';

const WAITS = ['output', 'request', 'watch'] as const;

/** An order waits for an invoice, in the way that its input names. The invoice has a bug until `isFixed` is set. */
async function openShop(open: Open, options: object = {}) {
  const world = { isFixed: false };
  const bug = () => {
    if (!world.isFixed) throw new Error('bug');
  };
  const keep = assign({ requests: ({ context, event }) => [...context.requests, event] });
  const answer = ({ context }: { context: { requests: never[] } }) => {
    for (const request of context.requests) reply(request, 'paid');
  };
  const invoice = setup({ actions: { bug, keep, answer } as never }).createMachine({
    context: { requests: [] },
    initial: 'open',
    on: { fail: { actions: 'bug' }, hold: '.held', release: '.open' },
    states: {
      open: {
        on: {
          bill: { actions: 'keep' },
          billBadly: { actions: ['keep', 'bug'] },
          pay: { target: 'paid', actions: 'answer' },
        },
      },
      held: {},
      paid: { type: 'final' },
    },
  } as never);
  const to = (self: never) => actorOf(self, 'invoice', 'i');
  const order = setup({
    actors: { output: fromOutput(), request: fromRequest() },
    actions: { bug },
  }).createMachine({
    initial: 'new',
    on: { fail: { actions: 'bug' } },
    states: {
      new: { on: { output: 'output', request: 'request', watch: 'watch' } },
      output: {
        invoke: { src: 'output', input: ({ self }: never) => ({ to: to(self) }), onDone: 'complete' },
      },
      request: {
        invoke: {
          src: 'request',
          input: ({ self, event }: never) => ({
            to: to(self),
            event: { type: (event as { send?: string }).send ?? 'bill' },
          }),
          onDone: 'complete',
        },
      },
      watch: { entry: ({ self }: never) => watch(self, to(self)), on: { 'xstate.done.actor.*': 'complete' } },
      complete: { type: 'final' },
    },
  } as never);
  const system = await open({ machines: { order, invoice } as never, idleMs: 100, ...options });
  const actors = { order: await system.start('order', { id: 'o' }), invoice: system.get('invoice', 'i') };
  return {
    world,
    system,
    ...actors,
    startInvoice: () => system.start('invoice', { id: 'i' }),
    /** Returns the status of the order, after everything has settled and restarted. */
    async status() {
      await system.advance(1000);
      await system.crash();
      return (await actors.order.describe()).status;
    },
    requests: async () => (await actors.invoice.getSnapshot()).context.requests.length,
    [Symbol.asyncDispose]: () => system[Symbol.asyncDispose](),
  };
}

describeEachSystem('retry of an actor that waits for another', (open) => {
  for (const type of WAITS) {
    for (const isPaidFirst of [true, false])
      it(`finishes a ${type} if the other actor is repaired, and finishes ${isPaidFirst ? 'before' : 'after'} the retry`, async () => {
        await using t = await openShop(open);
        await t.startInvoice();
        await t.order.send({ type });
        await t.invoice.send({ type: 'fail' });
        expect(await t.status()).to.equal('error');
        await t.order.retry();
        expect(await t.status(), 'while the invoice is still failed').to.equal('error');
        t.world.isFixed = true;
        await t.invoice.retry();
        if (isPaidFirst) await t.invoice.send({ type: 'pay' });
        await t.order.retry();
        expect(await t.status()).to.equal(isPaidFirst ? 'done' : 'active');
        if (!isPaidFirst) await t.invoice.send({ type: 'pay' });
        expect(await t.status()).to.equal('done');
        expect(await t.requests()).to.equal(type === 'request' ? 1 : 0);
      });

    it(`finishes a ${type} if the other actor did not exist at first`, async () => {
      await using t = await openShop(open);
      await t.order.send({ type });
      expect(await t.status()).to.equal('error');
      await t.startInvoice();
      await t.order.retry();
      expect(await t.status()).to.equal('active');
      await t.invoice.send({ type: 'pay' });
      expect(await t.status()).to.equal('done');
    });

    for (const hasFailed of [false, true])
      it(`finishes a ${type} whose other actor has ${hasFailed ? 'failed, recovered and ' : ''}finished during an unrelated failure`, async () => {
        await using t = await openShop(open);
        await t.startInvoice();
        for (const event of [type, 'fail']) await t.order.send({ type: event });
        await t.system.advance(1000);
        if (hasFailed) await t.invoice.send({ type: 'fail' });
        expect(await t.status()).to.equal('error');
        t.world.isFixed = true;
        if (hasFailed) await t.invoice.retry();
        await t.invoice.send({ type: 'pay' });
        await t.order.retry();
        expect(await t.status()).to.equal('done');
      });
  }

  for (const skip of [false, true])
    it(`processes a request once if it made the receiver throw, which then ${skip ? 'skips' : 'retries'} it`, async () => {
      await using t = await openShop(open);
      await t.startInvoice();
      await t.order.send({ type: 'request', send: 'billBadly' });
      expect(await t.status()).to.equal('error');
      t.world.isFixed = true;
      await Promise.all([t.invoice.retry({ skip }), t.order.retry()]);
      expect(await t.status()).to.equal('active');
      await t.invoice.send({ type: 'pay' });
      expect(await t.status()).to.equal('done');
      expect(await t.requests()).to.equal(1);
    });

  it('escalates a failure to a supervised watcher, which can then be retried', async () => {
    await using t = await openShop(open, { supervision: { restartsMax: 1, backOffMs: 0 } });
    await t.startInvoice();
    await t.order.send({ type: 'watch' });
    for (let failures = 0; failures < 2; failures++) await t.invoice.send({ type: 'fail' });
    expect(await t.status()).to.equal('error');
    await t.invoice.retry({ skip: true });
    await t.order.retry();
    await t.invoice.send({ type: 'pay' });
    expect(await t.status()).to.equal('done');
  });

  it('sends nothing to a watcher that was stopped', async () => {
    await using t = await openShop(open);
    await t.startInvoice();
    await t.order.ask({ type: 'watch' });
    await t.order.delete();
    await t.system.advance(1000);
    await t.invoice.send({ type: 'pay' });
    await t.system.advance(1000);
    expect(await all(t.system.deadLetters())).to.deep.equal([]);
  });

  it('sends a request again that the receiver had no transition for', async () => {
    await using t = await openShop(open);
    await (await t.startInvoice()).send({ type: 'hold' });
    await t.order.send({ type: 'request' });
    expect(await t.status()).to.equal('error');
    await t.invoice.send({ type: 'release' });
    await t.order.retry();
    await t.status();
    expect(await t.requests()).to.equal(1);
  });

  it('waits for the output of an actor that was stopped and started again', async () => {
    await using t = await openShop(open);
    await t.startInvoice();
    await t.order.send({ type: 'output' });
    await t.system.advance(1000);
    await t.invoice.delete();
    expect(await t.status()).to.equal('error');
    await (await t.startInvoice()).send({ type: 'pay' });
    await t.order.retry();
    expect(await t.status()).to.equal('done');
  });

  it('no longer describes an invocation whose rejection was skipped', async () => {
    await using t = await openShop(open);
    await t.order.send({ type: 'output' });
    await t.status();
    await t.order.retry({ skip: true });
    await t.status();
    expect(await t.order.describe()).to.deep.include({ status: 'active', invocations: [] });
  });
});
