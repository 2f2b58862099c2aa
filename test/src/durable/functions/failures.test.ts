import { expect } from 'chai';
import { createMachine, forwardTo } from 'xstate';
import { fromSteps } from '../../../../src/durable/logic/index.ts';
import { rejectionOf } from '../../../errors.ts';
import { type Any, type Body, fails, recorder, started } from './harness.ts';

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
});

describe('the events that have arrived while a function was busy', () => {
  class Money {
    readonly cents: number;
    constructor(cents: number) {
      this.cents = cents;
    }
  }
  const money = {
    test: (value: unknown) => value instanceof Money,
    encode: ({ cents }: Money) => cents,
    decode: (cents: number) => new Money(cents),
  };
  const add = (name: string) => ({ type: 'add', name, price: new Money(5) });
  const lettersOf = (reason: string, ...names: string[]) =>
    names.map((name) => ({ event: add(name), reason }));

  /** Starts a function that needs a second for each event, and sends it events whose names are also their keys. */
  async function busy(names: string[], options?: Any) {
    const world = { isBroken: true };
    const body: Body = async ({ receive, sleep, setState }) => {
      const seen: string[] = [];
      for (;;) {
        const event = await receive('next', { type: 'add', where: (event) => !('synod.key' in event) });
        expect(event).to.deep.equal(add(event.name));
        if (event.name === 'end') return;
        seen.push(event.name);
        setState(seen);
        const work = sleep('work', 1000);
        if (world.isBroken && event.name.startsWith('bad')) throw new Error('bug');
        await work;
      }
    };
    const run = await started(body, { ...options, machines: { codecs: { money }, ...options?.machines } });
    const send = async (...sent: string[]): Promise<void> => {
      for (const name of sent) await run.actor.send(add(name), { idempotencyKey: name });
    };
    const seen = async (): Promise<string[]> => {
      await run.system.advance(10_000);
      return (await run.actor.describe()).context.state;
    };
    /** Returns the names that a new actor with the same id receives if all events are sent again. */
    const resent = async (): Promise<string[]> => {
      world.isBroken = false;
      await run.system.start('run', { id: '1' });
      await send(...names);
      return seen();
    };
    await send(...names);
    return { ...run, world, send, seen, resent };
  }

  for (const isPaused of [false, true])
    it(`become dead letters and free their keys if a ${isPaused ? 'paused' : 'running'} function is deleted`, async () => {
      const { system, actor, letters, send, resent } = await busy(['first', 'second', 'third']);
      if (isPaused) await actor.pause();
      await send('last');
      await actor.delete();
      await system.advance(0);
      expect(letters).to.deep.equal(lettersOf('stopped', 'second', 'third', 'last'));
      expect(await resent()).to.deep.equal(['second', 'third']);
    });

  for (const retention of [undefined, { failedMs: 5000 }])
    it(`become dead letters and free their keys if ${retention ? 'the retention' : 'a caller'} deletes a failed function`, async () => {
      const { system, actor, letters, resent } = await busy(['first', 'bad', 'behind'], { retention });
      await system.advance(10_000);
      if (retention === undefined) await actor.delete();
      await system.advance(0);
      expect(letters).to.deep.equal([...lettersOf('threw', 'bad'), ...lettersOf('failed', 'behind')]);
      expect(await resent()).to.deep.equal(['bad', 'behind']);
    });

  it('become dead letters if a stranded function is deleted', async () => {
    const { system, actor, letters, deploy, whyStranded } = await busy(['first', 'behind']);
    await deploy(({ sleep }) => sleep('other', 1000));
    await system.advance(1000);
    await whyStranded();
    await actor.delete();
    await system.advance(0);
    expect(letters).to.deep.equal(lettersOf('stopped', 'behind'));
  });

  it('become dead letters if the statechart that has invoked the function is deleted', async () => {
    const src = fromSteps(({ sleep }) => sleep('work', 1000));
    const run = createMachine({ invoke: { id: 'work', src }, on: { add: { actions: forwardTo('work') } } });
    const { system, actor, letters, resent } = await busy(['behind'], { machines: { run } });
    await actor.delete();
    await system.advance(0);
    expect(letters).to.deep.equal(lettersOf('stopped', 'behind'));
    // The statechart has processed the event, so its key stays used.
    await resent();
    expect(letters).to.have.length(1);
  });

  it('free their keys when the function ends', async () => {
    const { system, actor, letters, resent } = await busy(['first', 'end', 'behind']);
    await system.advance(1000);
    await actor.delete();
    expect(await resent()).to.deep.equal(['behind']);
    expect(letters).to.deep.equal(lettersOf('ended', 'behind'));
  });

  it('free the key of a request when the function ends', async () => {
    const { system, actor, seen } = await busy(['first', 'end']);
    const request = (): Promise<Any> =>
      rejectionOf(actor.request({ type: 'other' }, { idempotencyKey: 'k', timeoutMs: 5000 }));
    const first = request();
    await system.advance(1000);
    await first;
    await actor.delete();
    await system.start('run', { id: '1' });
    const second = request();
    await seen();
    await second;
    expect((await actor.describe()).context.events).to.have.length(1);
  });

  for (const isFixed of [false, true])
    it(`are dropped by a skip if they have made the function throw, ${isFixed ? 'even after' : 'without'} a fix`, async () => {
      const { system, actor, world, letters, send, seen } = await busy(['first', 'bad', 'behind']);
      await system.advance(1000);
      expect((await actor.describe()).failedEvent).to.deep.equal(add('bad'));
      world.isBroken = !isFixed;
      await actor.retry({ skip: true });
      expect(await seen()).to.deep.equal(['first', 'behind']);
      expect(letters).to.deep.equal(lettersOf('threw', 'bad'));
      world.isBroken = false;
      await send('first', 'bad', 'behind');
      expect(await seen()).to.deep.equal(['first', 'behind', 'bad']);
    });

  it('keep their keys through retries, and are processed once after a fix', async () => {
    const { system, actor, world, send, seen } = await busy(['first', 'bad', 'behind']);
    await system.advance(1000);
    expect((await rejectionOf(actor.retry())).code).to.equal('SYNOD_ACTOR_FAILED');
    expect((await actor.describe()).failedEvent).to.deep.equal(add('bad'));
    world.isBroken = false;
    await actor.retry();
    await send('bad', 'behind');
    expect(await seen()).to.deep.equal(['first', 'bad', 'behind']);
    expect((await actor.describe()).context).not.to.have.property('thrownEvent');
  });

  it('keep their keys beyond keysMs while the function is failed, and for a period afterwards', async () => {
    const retention = { keysMs: 100_000 };
    const { system, actor, world, send, seen } = await busy(['first', 'bad', 'behind'], { retention });
    await system.advance(290_000);
    world.isBroken = false;
    await actor.retry();
    await system.advance(90_000);
    await send('first', 'bad', 'behind');
    expect(await seen()).to.deep.equal(['first', 'bad', 'behind', 'first']);
    await system.advance(100_000);
    await send('bad', 'behind');
    expect((await seen()).slice(4)).to.deep.equal(['bad', 'behind']);
  });

  it('keep the key of the last event beyond keysMs if that has made the function throw', async () => {
    const { system, actor, world, send, seen } = await busy(['first', 'bad'], {
      retention: { keysMs: 5000 },
    });
    await system.advance(60_000);
    world.isBroken = false;
    await actor.retry();
    await send('bad');
    expect(await seen()).to.deep.equal(['first', 'bad']);
  });

  it('are skipped one at a time if several make the function throw', async () => {
    const { system, actor, seen } = await busy(['first', 'bad 1', 'bad 2', 'behind']);
    for (const name of ['bad 1', 'bad 2']) {
      await system.advance(1000);
      expect((await actor.describe()).failedEvent).to.deep.equal(add(name));
      await actor.retry({ skip: true });
    }
    expect(await seen()).to.deep.equal(['first', 'behind']);
  });

  it('are skipped instead of the later event that has led the function to them', async () => {
    const { system, actor, output } = await started(async ({ receive }) => {
      await receive('start', { type: 'go' });
      return (await receive('login', { type: 'login' })).user.name;
    });
    await actor.send({ type: 'login' });
    await actor.send({ type: 'go' });
    await system.advance(0);
    expect((await actor.describe()).failedEvent).to.deep.equal({ type: 'login' });
    await actor.retry({ skip: true });
    await actor.send({ type: 'login', user: { name: 'Ann' } });
    expect(await output()).to.equal('Ann');
  });
});
