import { expect } from 'chai';
import { createMachine } from 'xstate';
import { fromSteps } from '../../../../src/durable/logic/index.ts';
import { rejectionOf } from '../../../errors.ts';
import { type Body, fails, recorder, started } from './harness.ts';

describe('a failed durable function', () => {
  const flaky = (world: { isBroken: boolean }) => () => {
    if (world.isBroken) throw new Error('down');
    return 'shipped';
  };

  it('repeats only the failed step on `retry`', async () => {
    const { ran, does } = recorder();
    const world = { isBroken: true };
    const { actor, output } = await started(async ({ step }) => {
      await step('charge', does('charge'));
      return step('ship', flaky(world), { attemptsMax: 1 });
    });
    expect(await actor.describe()).to.include({ status: 'error', value: 'ship' });
    world.isBroken = false;
    await actor.retry();
    expect(await output()).to.equal('shipped');
    expect(ran).to.deep.equal(['charge']);
  });

  it('skips the result of an invoked function after a retry has failed again', async () => {
    const world = { isBroken: true };
    const { ran, does } = recorder();
    const src = fromSteps(({ step }) => step('ship', does('ship')));
    const order = createMachine({
      initial: 'shipping',
      states: {
        shipping: { invoke: { src, onDone: { target: 'shipped', actions: flaky(world) } } },
        shipped: { type: 'final' },
      },
    });
    const { system } = await started(() => {}, { machines: { order } });
    const actor = await system.start('order', { id: '1' });
    await system.advance(100);
    expect(await rejectionOf(actor.retry())).to.include({ code: 'SYNOD_ACTOR_FAILED' });
    world.isBroken = false;
    await actor.retry({ skip: true });
    expect(await actor.describe()).to.include({ status: 'done' });
    expect(ran).to.deep.equal(['ship']);
  });

  it('continues without a result on `retry({ skip: true })`', async () => {
    const { actor, output } = await started(async ({ step }) => [
      await step('ship', fails('down'), { attemptsMax: 1 }),
    ]);
    await actor.retry({ skip: true });
    expect(await output()).to.deep.equal([undefined]);
  });

  it('refuses `retry` once a later step has started', async () => {
    const { ran, does } = recorder();
    const world = { isBroken: true };
    const { actor } = await started(async ({ step }) => {
      try {
        await step('ship', flaky(world), { attemptsMax: 1 });
      } catch (error) {
        await step('refund', does('refund'));
        throw error;
      }
    });
    world.isBroken = false;
    const error = await rejectionOf(actor.retry());
    expect(error.code).to.equal('SYNOD_CANNOT_RETRY');
    expect(error.message).to.contain("'ship', because 'refund' has started");
    expect((await actor.describe()).status).to.equal('error');
    expect((await rejectionOf(actor.retry({ skip: true }))).code).to.equal('SYNOD_CANNOT_RETRY');
    expect(ran).to.deep.equal(['refund']);
  });

  it('repeats failed parallel steps with their keys, and with all their attempts', async () => {
    const keys: string[] = [];
    const { system, actor, output } = await started(async ({ step, sleep }) => {
      const ship = ({ idempotencyKey }) =>
        keys.push(idempotencyKey) < 4 ? Promise.reject(new Error('down')) : 'shipped';
      const shipped = step('ship', ship, { attemptsMax: 2, backOffMs: 1 });
      await Promise.allSettled([shipped, sleep('slow', 1000)]);
      return shipped;
    });
    await system.advance(2000);
    expect((await actor.describe()).steps[0]).to.include({ status: 'error', attempts: 2 });
    await actor.retry();
    expect(await output()).to.equal('shipped');
    expect(keys).to.deep.equal(Array(4).fill(keys[0]));
  });

  it('keeps the result that preceded its error, through supervised restarts and a skip', async () => {
    const { ran, does } = recorder();
    const world = { isBroken: true };
    const { system, actor, output } = await started(
      async ({ step }) => [await step('charge', does('charge', 'receipt')), flaky(world)()],
      { supervision: { restartsMax: 2 } },
    );
    await system.advance(60_000);
    expect(await actor.describe()).to.include({ status: 'error', restartAt: undefined });
    expect((await actor.describe()).steps[0]).to.include({ status: 'done', output: 'receipt' });
    world.isBroken = false;
    await actor.retry({ skip: true });
    expect([await output(), ran]).to.deep.equal([['receipt', 'shipped'], ['charge']]);
  });

  for (const where of [undefined, ({ user }) => user.name !== ''])
    it(`drops an early event that has made ${where ? '`where`' : 'it'} throw on a skip`, async () => {
      const { system, actor, output, letters } = await started(async ({ sleep, receive }) => {
        await sleep('busy', 1000);
        return (await receive('login', { type: 'login', where })).user.name;
      });
      await actor.send({ type: 'login' });
      await actor.send({ type: 'login', user: { name: 'Ann' } });
      await system.advance(1000);
      await actor.retry({ skip: true });
      expect(await output()).to.equal('Ann');
      expect(letters).to.deep.include({ event: { type: 'login' }, reason: 'threw' });
    });

  const causes: Record<string, Body> = {
    'step ship:1': ({ step }) => step('ship', fails('down'), { id: 1, attemptsMax: 1 }),
    'sleep rest': ({ sleep }) => sleep('rest', 0).then(fails('bug')),
    'output result': ({ output, actorOf }) => output('result', actorOf('run', 'missing')),
    // The limit on the size fails the step in which the result arrives.
    'step large': ({ step }) => step('large', () => 'r'.repeat(8 * 1024 * 1024)),
  };
  for (const [type, body] of Object.entries(causes))
    for (const isInvoked of [false, true].slice(0, type === 'step large' ? 1 : 2))
      it(`names the ${type}${isInvoked ? ' of an invoked function' : ''} as the failed event`, async () => {
        const machines = isInvoked ? { run: createMachine({ invoke: { src: fromSteps(body) } }) } : {};
        const { system, actor, letters } = await started(body, { machines });
        await system.advance(0);
        const event = { type, step: /\w+ (\w+)/.exec(type)![1] };
        expect((await actor.describe()).failedEvent).to.deep.equal(event);
        expect(letters).to.deep.equal([{ event, reason: 'threw' }]);
      });

  it('can catch the error of a getter in a result, which is not retried', async () => {
    const { ran, does } = recorder();
    const result = Object.defineProperty({}, 'id', { enumerable: true, get: fails('unreadable') });
    const { output } = await started(({ step }) => step('read', does('read', result)).catch(String));
    expect(await output()).to.contain("the result of step 'read'");
    expect(ran).to.deep.equal(['read']);
  });
});
