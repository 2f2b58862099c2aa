import { AsyncLocalStorage } from 'node:async_hooks';
import { expect } from 'chai';
import { assign, createMachine, setup } from 'xstate';
import { cron, fromSteps, reply, startActor } from '../../../../src/durable/logic/index.ts';
import { testCrashes } from '../../../../src/durable/testing/index.ts';
import { rejectionOf } from '../../../errors.ts';
import { type Any, type Body, started } from './harness.ts';

const counter = setup({}).createMachine({
  context: { count: 0 },
  initial: 'open',
  states: {
    open: {
      on: {
        add: {
          actions: [
            assign({ count: ({ context }) => context.count + 1 }),
            ({ context, event }) => reply(event, context.count),
          ],
        },
        close: 'closed',
      },
    },
    closed: { type: 'final' },
  },
  output: ({ context }) => context.count,
});

describe('`sleep`', () => {
  it('takes milliseconds, a date and a schedule', async () => {
    const startMs = Date.UTC(2030, 0, 1);
    const { actor, system } = await started(
      async ({ sleep }) => {
        await sleep('delay', 5000);
        await sleep('date', new Date(startMs + 60_000));
        await sleep('past', new Date(0));
        await sleep('schedule', cron('0 9 * * *'));
      },
      { startMs },
    );
    await system.advance(30_000);
    await system.crash();
    await system.advance(86_400_000);
    const { steps } = await actor.describe();
    const seconds = steps.map(({ endedAt }) => Math.floor((endedAt - startMs) / 1000));
    expect(seconds).to.deep.equal([5, 60, 60, 9 * 3600]);
  });
});

describe('`receive`', () => {
  it('takes the oldest matching event, also one that arrived earlier', async () => {
    const { actor, system, output } = await started(async ({ sleep, receive }) => {
      await sleep('busy', 1000);
      return [
        await receive('big', { type: 'bid', where: ({ amount }) => amount > 5 }),
        await receive('any', { type: ['bid', 'ask'] }),
        await receive('any', { type: ['bid', 'ask'] }),
        await receive('none', { type: 'bid', timeoutMs: 0 }),
      ].map((event) => event?.amount);
    });
    for (const [type, amount] of [
      ['ask', 1],
      ['bid', 2],
      ['bid', 9],
    ])
      await actor.send({ type, amount });
    await system.crash();
    expect(await output()).to.deep.equal([9, 1, 2, undefined]);
  });

  it('swallows no later event once its signal is aborted', async () => {
    const { actor, system, output } = await started(async ({ sleep, receive }) => {
      const race = new AbortController();
      await Promise.race([receive('early', { type: 'go', signal: race.signal }), sleep('limit', 1000)]);
      race.abort();
      return (await receive('late', { type: 'go' })).type;
    });
    await system.advance(2000);
    await system.crash();
    await actor.send({ type: 'go' });
    expect(await output()).to.equal('go');
  });

  for (const [title, options] of [
    ['', {}],
    [', before its timeout', { timeoutMs: 1e6 }],
  ] as const)
    it(`leaves an event to a later call once it has lost a race${title}`, async () => {
      const { actor, system, output, warnings } = await started(async ({ sleep, receive }) => {
        for (let round = 1; round <= 3; round++) {
          const late = sleep('limit', 1000).then(() => undefined);
          if (await Promise.race([receive('decision', { type: 'go', ...options }), late])) return round;
          await sleep('pause', 1000);
        }
        return 'ignored';
      });
      await system.advance(3500);
      await system.crash();
      await actor.send({ type: 'go' });
      expect(await output()).to.equal(3);
      expect(warnings).to.deep.equal([]);
    });

  it('turns an event into a dead letter if only the loser of a race matches it', async () => {
    const { actor, system, letters } = await started(async ({ sleep, receive }) => {
      await Promise.race([receive('decision', { type: 'go' }), sleep('limit', 1000)]);
      await sleep('pause', 1000);
    });
    await system.advance(1500);
    await actor.send({ type: 'go' });
    await system.advance(1000);
    expect(letters).to.deep.equal([{ event: { type: 'go' }, reason: 'ended' }]);
  });

  for (const timeoutMs of [undefined, 1800])
    it(`resolves if the function awaits it again after a lost race, with the timeout ${timeoutMs}`, async () => {
      const { actor, system, output } = await started(async ({ sleep, receive }) => {
        const decision = receive('decision', { type: 'go', timeoutMs });
        await Promise.race([decision, sleep('limit', 1000)]);
        await sleep('pause', 1000);
        return await decision;
      });
      await system.advance(1500);
      await actor.send({ type: 'go' });
      expect(await output()).to.deep.equal({ type: 'go' });
    });

  it('keeps waiting after a lost race if another branch awaits it or has a handler for it', async () => {
    const { actor, system, output } = await started(async ({ sleep, receive }) => {
      const calls = ['a', 'b', 'c'].map((type) => receive(type, { type }));
      const branches = [(async () => await calls[0])(), calls[1]!.then(Object), Promise.all([calls[2]])];
      await Promise.race([...calls, sleep('limit', 1000)]);
      return (await Promise.all(branches)).flat().map(({ type }) => type);
    });
    await system.advance(1500);
    for (const type of ['a', 'b', 'c']) await actor.send({ type });
    expect(await output()).to.deep.equal(['a', 'b', 'c']);
  });

  it('leaves an event to a later call once it has lost a race, even at its timeout', async () => {
    const { actor, system, output } = await started(async ({ sleep, receive }) => {
      const early = receive('early', { type: 'go', timeoutMs: 2000 });
      await Promise.race([early, sleep('limit', 1000)]);
      await sleep('pause', 5000);
      return [await receive('late', { type: 'go', timeoutMs: 1000 }), await early];
    });
    await system.advance(1500);
    await actor.send({ type: 'go' });
    await system.advance(1000);
    await system.crash();
    expect(await output()).to.deep.equal([{ type: 'go' }, undefined]);
  });

  it('times out after a lost race if no matching event has arrived in time', async () => {
    const { actor, system, output } = await started(async ({ sleep, receive }) => {
      const decision = receive('decision', { type: 'go', where: ({ isValid }) => isValid, timeoutMs: 2000 });
      await Promise.race([decision, sleep('limit', 1000)]);
      await sleep('pause', 5000);
      return (await decision) ?? 'expired';
    });
    await system.advance(1500);
    await actor.send({ type: 'go', isValid: false });
    await system.advance(1000);
    await actor.send({ type: 'go', isValid: true });
    expect(await output()).to.equal('expired');
  });

  it('gets no event from after its timeout if another call has consumed the timely one', async () => {
    const { actor, system, output } = await started(async ({ sleep, receive }) => {
      const early = receive('early', { type: 'go', timeoutMs: 2000 });
      await Promise.race([early, sleep('limit', 1000)]);
      await sleep('pause', 5000);
      const first = await receive('first', { type: 'go' });
      return [first, await early, await receive('second', { type: 'go', timeoutMs: 1 })];
    });
    for (const number of [1, 2]) {
      await system.advance(1500);
      await actor.send({ type: 'go', number });
    }
    await system.crash();
    expect(await output()).to.deep.equal([{ type: 'go', number: 1 }, undefined, { type: 'go', number: 2 }]);
  });

  it('gets no late event that overtakes its postponed timeout', async () => {
    const { actor, system, output } = await started(async ({ sleep, receive }) => {
      const early = receive('early', { type: 'go', timeoutMs: 2000 });
      await Promise.race([early, sleep('limit', 1000)]);
      await receive('next', { type: 'next' });
      await receive('first', { type: 'go' });
      return (await early) ?? 'expired';
    });
    await system.advance(1500);
    await actor.send({ type: 'go' });
    await system.advance(60_000);
    await Promise.all([actor.send({ type: 'next' }), actor.send({ type: 'go' })]);
    expect(await output()).to.equal('expired');
  });

  it('gets an event that arrived in time while the actor was paused, although it has lost a race', async () => {
    const { actor, system, output } = await started(async ({ sleep, receive }) => {
      const losers = ['x', 'y'].map((type) => receive(type, { type, timeoutMs: 1000 }));
      await Promise.race([...losers, sleep('limit', 100)]);
      await sleep('pause', 5000);
      return Promise.all(losers);
    });
    await system.advance(200);
    await actor.pause();
    for (const type of ['x', 'y']) await actor.send({ type });
    await system.advance(2000);
    await actor.resume();
    expect(await output()).to.deep.equal([{ type: 'x' }, { type: 'y' }]);
  });

  it('does not keep a cancelled function from ending once it has lost a race', async () => {
    const { actor, system, letters, value } = await started(async ({ sleep, receive }) => {
      await sleep('work', 1e6).catch(() => {});
      await Promise.race([receive('decision', { type: 'go', timeoutMs: 2000 }), sleep('limit', 1000)]);
      await sleep('pause', 5000);
    });
    await actor.cancel();
    await system.advance(1500);
    await actor.send({ type: 'go' });
    await system.advance(10_000);
    expect(await value()).to.equal('done');
    expect(letters).to.deep.equal([{ event: { type: 'go' }, reason: 'ended' }]);
  });

  it('fails the run for an event between rounds if a helper hides the race, until a deploy aborts the losers', async () => {
    const body =
      (aborts: boolean): Body =>
      async ({ sleep, receive }) => {
        for (let round = 1; round <= 3; round++) {
          const losers = new AbortController();
          const decide = async () => await receive('decision', { type: 'go', signal: losers.signal });
          const event = await Promise.race([decide(), sleep('limit', 1000)]);
          if (aborts) losers.abort();
          if (event) return event;
          await sleep('pause', 1000);
        }
        return 'ignored';
      };
    const { actor, system, failures, deploy, output } = await started(body(false));
    await system.advance(3500);
    await system.crash();
    await actor.send({ type: 'go' });
    await system.advance(0);
    expect(failures.map(({ code }) => code)).to.deep.equal(['SYNOD_BAD_STEP']);
    expect(failures[0].message).to.contain("the receive 'decision' was called again");
    await deploy(body(true));
    await actor.retry();
    expect(await output()).to.deep.equal({ type: 'go' });
  });

  for (const optionsOf of [
    (item: number) => ({ id: item }),
    (item: number) => ({ where: (event: Any) => event.item === item }),
  ])
    it(`serves concurrent branches with one name that differ in \`${Object.keys(optionsOf(0))}\``, async () => {
      const { actor, system, output, warnings } = await started(({ sleep, receive }) =>
        Promise.all(
          [1, 2].map(async (item) => {
            await sleep('ship', item, { id: item });
            return (await receive('delivery', { type: 'delivered', ...optionsOf(item) })).item;
          }),
        ),
      );
      await system.advance(1000);
      for (const item of [1, 2]) await actor.send({ type: 'delivered', item });
      expect(await output()).to.deep.equal([1, 2]);
      expect(warnings).to.deep.equal([]);
    });

  it('serves calls with one name in their order if the function awaits them together', async () => {
    const { actor, system, output } = await started(async ({ sleep, receive }) => {
      const first = receive('vote', { type: 'vote' });
      await sleep('pause', 1000);
      return (await Promise.all([first, receive('vote', { type: 'vote' })])).map(({ number }) => number);
    });
    await system.advance(1500);
    for (const number of [1, 2]) await actor.send({ type: 'vote', number });
    expect(await output()).to.deep.equal([1, 2]);
  });

  it('turns the events that the function never receives into dead letters', async () => {
    const { actor, system, letters, output } = await started(({ receive }) =>
      receive('end', { type: 'end' }),
    );
    await actor.send({ type: 'noise' });
    await actor.send({ type: 'end' });
    await output();
    await system.advance(0);
    expect(letters).to.deep.equal([{ event: { type: 'noise' }, reason: 'ended' }]);
  });

  it('processes nothing while the actor is paused', async () => {
    const { actor, system, value, output } = await started(async ({ receive, step }) => {
      await receive('first', { type: 'go' });
      return step('work', () => 1);
    });
    await actor.pause();
    await actor.send({ type: 'go' });
    await system.advance(1000);
    expect(await value()).to.equal('first');
    await actor.resume();
    expect(await output()).to.equal(1);
  });
});

describe('the messages of a durable function', () => {
  it('take effect exactly once, whenever it crashes', async () => {
    const run = fromSteps(async ({ start, send, request, output, receive, reply }) => {
      const asked = await receive('request', { type: 'ask' });
      const child = await start('open', 'counter', { id: 'c' });
      await send('add', child, { type: 'add' });
      const count = await request('add again', child, { type: 'add' });
      await send('close', child, { type: 'close' });
      await reply('reply', asked, [count, await output('total', child)]);
    });
    await testCrashes({ machines: { run, counter } }, async (system) => {
      const actor = await system.start('run', { id: '1' });
      expect(await actor.request({ type: 'ask' })).to.deep.equal([2, 2]);
    });
  });

  it('reject a request with an error', async () => {
    const { actor } = await started(async ({ receive, replyWithError }) => {
      await replyWithError('refuse', await receive('request', { type: 'ask' }), new Error('sold out'));
      await receive('end', { type: 'end' });
    });
    expect((await rejectionOf(actor.request({ type: 'ask' }))).message).to.contain('sold out');
  });

  it('throw in the function if the receiver does not exist', async () => {
    const { output } = await started(
      ({ request, actorOf }) =>
        request('add', actorOf('counter', 'missing'), { type: 'add' }).catch(({ code }) => code),
      { machines: { counter } },
    );
    expect(await output()).to.equal('SYNOD_NO_SUCH_ACTOR');
  });

  it('are sent even if the function throws or returns straight afterwards', async () => {
    const { system, actor } = await started(
      async ({ start, send, receive }) => {
        const child = await start('open', 'counter', { id: 'c' });
        await receive('go', { type: 'go' });
        await send('add', child, { type: 'add' });
        throw new Error('bug');
      },
      { machines: { counter } },
    );
    await actor.send({ type: 'go' });
    await system.advance(0);
    expect((await system.get('counter', 'c').getSnapshot()).context.count).to.equal(1);
  });

  it('cannot be sent with the imported functions, which would repeat', async () => {
    const { actor, output } = await started(
      async ({ receive, actorOf, self }) => {
        const event = await receive('request', { type: 'ask' });
        return [
          () => reply(event, 1),
          () => startActor(self as never, 'counter', { id: 'c' }),
          () => actorOf('counter', 'c').send({ type: 'add' }),
        ].map((call) => {
          try {
            return call();
          } catch (error) {
            return (error as { code: string }).code;
          }
        });
      },
      { machines: { counter } },
    );
    await actor.send({ type: 'ask' });
    expect(await output()).to.deep.equal(Array(3).fill('SYNOD_BAD_STEP'));
  });
});

describe('a call of a durable function', () => {
  const inbox = createMachine({
    context: ({ input }) => ({ seen: [input.number] }),
    on: {
      '*': {
        actions: [
          assign({ seen: ({ context, event }) => [...context.seen, event.number] }),
          ({ event }) => reply(event, 'ok'),
        ],
      },
    },
  });

  it('sends the value from the time of the call, in the order of the calls', async () => {
    const { system, output } = await started(
      ({ start, send, request, step, actorOf }) => {
        const event = { type: 'note', number: 0 };
        const to = actorOf('inbox', 'i');
        const calls = [step('first', () => {}), start('open', 'inbox', { id: 'i', input: event })];
        for (const method of [request, send, request, request, send]) {
          event.number += 1;
          calls.push(method('note', to, event));
        }
        return Promise.all(calls);
      },
      { machines: { inbox } },
    );
    await output();
    expect((await system.get('inbox', 'i').getSnapshot()).context.seen).to.deep.equal([0, 1, 2, 3, 4, 5]);
  });

  it('replies with the value from the time of the call', async () => {
    const { actor } = await started(async ({ receive, reply }) => {
      const value = { cents: 1 };
      const replied = reply('price', await receive('ask', { type: 'ask' }), value);
      value.cents = 2;
      await replied;
    });
    expect(await actor.request({ type: 'ask' })).to.deep.equal({ cents: 1 });
  });

  it('runs each attempt of a step in the async context of the call, and leaves no context to others', async () => {
    const tenant = new AsyncLocalStorage<string>();
    const outside: unknown[] = [];
    const { system, output } = await started(({ step }) => {
      outside.push(tenant.getStore());
      const read = ({ attempt }) => (attempt === 1 ? Promise.reject(new Error('busy')) : tenant.getStore());
      return Promise.all(['north', 'south'].map((id) => tenant.run(id, () => step('read', read, { id }))));
    });
    await system.crash();
    expect([await output(), outside]).to.deep.equal([
      ['north', 'south'],
      [undefined, undefined],
    ]);
  });
});
