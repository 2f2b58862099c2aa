import { expect } from 'chai';
import { fromSteps } from '../../../../src/durable/logic/index.ts';
import { describeEachSystem, idsOf } from '../operating/systems.ts';
import { type Any, type Body, fails, hangs, never, recorder, started } from './harness.ts';

describeEachSystem('a durable function', (open) => {
  it('runs each step once across crashes, and names the step that it waits for', async () => {
    const { ran, does } = recorder();
    const signUp = fromSteps(async ({ input, step, sleep, receive }) => {
      const user = await step('create', does('create', { email: input }));
      if (!(await receive('confirmation', { type: 'confirm', timeoutMs: 3000 }))) return 'expired';
      await sleep('settle in', 1000);
      await step('welcome', does(`welcome ${user.email}`));
      return 'active';
    });
    const system = await open({ machines: { signUp } as never });
    const ann = await system.start('signUp', { id: 'ann', input: 'ann' });
    const bob = await system.start('signUp', { id: 'bob', input: 'bob' });
    await ann.waitFor((snapshot) => snapshot.matches('confirmation'));
    await system.crash();
    await ann.send({ type: 'confirm' });
    expect(await idsOf(system.list({ machine: 'signUp', matches: 'settle in' }))).to.deep.equal(['ann']);
    expect((await system.count({ machine: 'signUp' })).byState).to.deep.equal({
      confirmation: 1,
      'settle in': 1,
    });
    await system.crash();
    await system.advance(3000);
    expect(await ann.getSnapshot()).to.include({ status: 'done', value: 'done', output: 'active' });
    expect((await bob.getSnapshot()).output).to.equal('expired');
    expect(ran).to.deep.equal(['create', 'create', 'welcome ann']);
  });
});

describe('the steps of a durable function', () => {
  it('retries with one key, and describes the attempts', async () => {
    const keys: string[] = [];
    const { system, actor, output } = await started(({ step }) =>
      step(
        'charge',
        ({ attempt, idempotencyKey }) => {
          keys.push(idempotencyKey);
          if (attempt < 3) throw new Error(`declined ${attempt}`);
          return 'paid';
        },
        { backOffMs: 1000 },
      ),
    );
    const [waiting] = (await actor.describe()).steps;
    expect(waiting).to.include({ kind: 'step', name: 'charge', status: 'running', attempts: 2 });
    expect(waiting.lastError.message).to.equal('declined 1');
    await system.crash();
    expect(await output()).to.equal('paid');
    expect(keys).to.deep.equal([keys[0], keys[0], keys[0]]);
    const [done] = (await actor.describe()).steps;
    expect(done).to.include({ status: 'done', attempts: 3, output: 'paid' });
    expect(done.endedAt).to.be.above(done.startedAt);
  });

  it('stores the last error, so that `catch` and `finally` compensate once', async () => {
    const { ran, does } = recorder();
    const { system, output } = await started(async ({ step, sleep }) => {
      try {
        await step('ship', fails('no stock'), { attemptsMax: 1 });
      } catch (error) {
        await step('refund', does(`refund: ${(error as Error).message}`));
        await sleep('wait', 1000);
        return error instanceof Error && error.message;
      } finally {
        await step('close', does('close'));
      }
    });
    await system.crash();
    expect(await output()).to.equal('no stock');
    expect(ran).to.deep.equal(['refund: no stock', 'close']);
  });

  it('gives a result the same form in the first run as after a restart', async () => {
    class Price {
      cents = 5;
    }
    class Declined extends Error {
      code = 'DECLINED';
    }
    const seen: unknown[] = [];
    const { system, actor } = await started(async ({ step, receive }) => {
      const result = await step('read', () => ({ price: new Price(), at: new Date(5), list: [1] }));
      const error = await step('fail', () => Promise.reject(new Declined('no')), { attemptsMax: 1 }).catch(
        (thrown) => thrown,
      );
      result.list.push(2);
      seen.push([
        result.price instanceof Price,
        structuredClone(result),
        error instanceof Declined,
        error.code,
      ]);
      await receive('end', { type: 'end' });
    });
    await system.crash();
    await actor.send({ type: 'end' });
    expect(seen[0]).to.deep.equal([
      false,
      { price: { cents: 5 }, at: new Date(5), list: [1, 2] },
      false,
      'DECLINED',
    ]);
    expect(seen).to.deep.equal([seen[0], seen[0]]);
  });

  it('numbers a repeated name, and gives each step its own key', async () => {
    const { actor, output } = await started(async ({ step }) => {
      const keys = await Promise.all(['a', 'b'].map((id) => step('ship', (c) => c.idempotencyKey, { id })));
      for (let round = 0; round < 2; round++) keys.push(await step('poll', (c) => c.idempotencyKey));
      return keys;
    });
    expect(new Set(await output()).size).to.equal(4);
    const { steps } = await actor.describe();
    expect(steps.map(({ name, id, number }) => [name, id, number])).to.deep.equal([
      ['ship', 'a', undefined],
      ['ship', 'b', undefined],
      ['poll', undefined, undefined],
      ['poll', undefined, 2],
    ]);
  });

  it('names a limit after the export and the step', async () => {
    const { ran, does } = recorder();
    const { system } = await started(({ input, step }) =>
      step(input ?? 'mail', hangs(does(input ?? 'mail')), { concurrencyMax: 1 }),
    );
    await system.start('run', { id: '2', input: 'mail' });
    await system.start('run', { id: '3', input: 'text' });
    await system.advance(0);
    expect(ran).to.deep.equal(['mail', 'text']);
    expect((await system.get('run', '2').describe()).invocations[0].isWaitingForPermit).to.equal(true);
  });

  it('passes stored results in their original order', async () => {
    const winners: string[] = [];
    const { system, actor } = await started(async ({ sleep, receive }) => {
      const timers = [2000, 1000].map((ms) => sleep('timer', ms, { id: ms }).then(() => `${ms}`));
      winners.push(await Promise.race(timers));
      await receive('end', { type: 'end' });
    });
    await system.advance(5000);
    await system.crash();
    await actor.send({ type: 'end' });
    expect(new Set(winners)).to.deep.equal(new Set(['1000']));
    expect(winners).to.have.length.above(1);
  });

  it('aborts unfinished steps when the function returns', async () => {
    const signals: AbortSignal[] = [];
    const { actor, output } = await started(({ step, sleep }) =>
      Promise.race([
        step(
          'slow',
          hangs(({ signal }) => signals.push(signal)),
        ),
        sleep('limit', 1000),
      ]),
    );
    await output();
    expect(signals[0]!.aborted).to.equal(true);
    expect((await actor.describe()).steps.map(({ status }) => status)).to.deep.equal(['aborted', 'done']);
  });

  it('runs no `catch` or `finally` on eviction or deletion', async () => {
    const { ran, does } = recorder();
    const { system, actor } = await started(
      async ({ receive, sleep }) => {
        does('body')();
        try {
          await Promise.all([receive('first', { type: 'go' }), sleep('long', 1e9)]);
        } finally {
          does('finally')();
        }
      },
      { idleMs: 1000 },
    );
    await system.advance(60_000);
    await actor.send({ type: 'go' });
    await actor.delete();
    await system.advance(1000);
    expect(ran).to.deep.equal(['body', 'body']);
  });

  it('lets a step emit', async () => {
    const { actor } = await started(
      async ({ step, receive }) => {
        await receive('go', { type: 'go' });
        await step('work', ({ emit }) => emit({ type: 'progress', percent: 50 }));
        await receive('end', { type: 'end' });
      },
      { emitted: { eventsMax: 10 } },
    );
    const next = actor.events()[Symbol.asyncIterator]().next();
    await actor.getSnapshot();
    await actor.send({ type: 'go' });
    expect((await next).value.event).to.deep.equal({ type: 'progress', percent: 50 });
  });

  it('explains a step inside a step, without retrying', async () => {
    const { failures } = await started(({ step }) =>
      step('outer', async () => {
        await Promise.resolve();
        await step('inner', () => 1);
      }),
    );
    expect(failures[0].message).to.contain("step('inner') was called inside a step");
  });

  it('fails a function that awaits anything but its steps', async () => {
    const { system, failures } = await started(async ({ step }) => {
      await step('first', () => 1);
      await never();
    });
    await system.advance(1);
    expect(failures[0].message).to.contain('awaits something other than its steps');
  });

  it('fails a function that another promise wakes after an eviction, until a retry', async () => {
    const { promise, resolve: wake } = Promise.withResolvers<void>();
    const foreign = [promise];
    const { system, actor, failures, output } = await started(
      async ({ step, sleep }) => {
        void foreign.pop()?.then(() => step('late', () => 1));
        await sleep('long', 1e6);
        return 'ended';
      },
      { idleMs: 1000 },
    );
    await system.advance(60_000);
    wake();
    await system.advance(1);
    expect(failures.map(({ code }) => code)).to.deep.equal(['SYNOD_BAD_STEP']);
    await actor.retry();
    await system.advance(1e6);
    expect(await output()).to.equal('ended');
  });

  it('fails a function that returns before a step that it never awaits can start, until a deploy awaits it', async () => {
    const { ran, does } = recorder();
    const { system, actor, failures, deploy, output } = await started(async ({ step }) => {
      await step('charge', does('charge'));
      void step('audit', does('audit')).catch(() => {});
    });
    await system.crash();
    await system.advance(1000);
    expect(failures[0].message).to.contain("the step 'audit' was not awaited, and the function returned");
    await deploy(async ({ step }) => {
      await step('charge', does('charge'));
      await step('audit', does('audit'));
    });
    await actor.retry();
    await output();
    expect(ran).to.deep.equal(['charge', 'audit']);
  });

  it('fails a function that returns while a step that it never awaits is unfinished, until a deploy awaits it', async () => {
    const keys: string[] = [];
    const invoice = ({ idempotencyKey }: Any) => (keys.push(idempotencyKey) === 1 ? never() : 'sent');
    const { system, actor, failures, deploy, output } = await started(async ({ step, sleep }) => {
      void step('invoice', invoice);
      await sleep('rest', 1000);
    });
    await system.advance(2000);
    expect(failures.map(({ code }) => code)).to.deep.equal(['SYNOD_BAD_STEP']);
    expect(failures[0].message).to.contain("the step 'invoice' was not awaited");
    await deploy(async ({ step, sleep }) => {
      const sent = step('invoice', invoice);
      await sleep('rest', 1000);
      return await sent;
    });
    await actor.retry();
    expect(await output()).to.equal('sent');
    expect(keys).to.deep.equal([keys[0], keys[0]]);
  });

  it('fails a function that returns while a step that it never awaits is queued', async () => {
    const { ran, does } = recorder();
    const { system, failures } = await started(async ({ step, sleep }) => {
      step('invoice', never, { id: 1, concurrencyMax: 1 }).catch(() => {});
      void step('invoice', does('invoice'), { id: 2, concurrencyMax: 1 });
      await sleep('rest', 1000);
    });
    await system.advance(2000);
    expect(ran).to.deep.equal([]);
    expect(failures[0].message).to.contain('the function returned before it had finished');
  });

  for (const rounds of [1, 2])
    it(`fails a function that returns ${rounds} sleeps after the failure of a step that it never awaits, until a deploy catches it`, async () => {
      const body =
        (handle: (promise: Promise<unknown>) => unknown): Body =>
        async ({ step, sleep }) => {
          handle(step('invoice', fails('no'), { attemptsMax: 1 }));
          for (let round = 0; round < rounds; round++) await sleep('rest', 1000);
          return 'ended';
        };
      const { system, actor, failures, deploy, output } = await started(body(() => {}));
      await system.advance(3000);
      expect(failures[0].message).to.contain("the step 'invoice' has failed, and the function never awaited");
      await deploy(body((promise) => promise.catch(() => {})));
      await actor.retry();
      expect(await output()).to.equal('ended');
    });

  it('repeats the failed step that a function has never awaited, once a deploy awaits it', async () => {
    const { system, actor, deploy, output } = await started(async ({ step, sleep }) => {
      void step('invoice', fails('no'), { attemptsMax: 1 });
      await sleep('rest', 1000);
    });
    await system.advance(2000);
    await deploy(async ({ step, sleep }) => {
      const sent = step('invoice', () => 'sent');
      await sleep('rest', 1000);
      return await sent;
    });
    await actor.retry();
    expect(await output()).to.equal('sent');
  });

  it('fails a cancelled function that returns if a cleanup step that it never awaits then fails', async () => {
    const { system, actor, failures } = await started(async ({ step, sleep }) => {
      await sleep('rest', 1000).catch(() => {});
      void step('refund', fails('no'), { attemptsMax: 1 });
    });
    await actor.cancel();
    await system.advance(1000);
    expect(failures[0].message).to.contain("the step 'refund' has failed");
  });

  it('lets a function return without the steps that have succeeded, have a `catch`, are aborted or have lost a race', async () => {
    const { output, warnings } = await started(async ({ step, sleep }) => {
      const unneeded = new AbortController();
      void step('finished', () => 1);
      void step('caught', fails('no'), { attemptsMax: 1 }).catch(() => {});
      void step('optional', never).catch(() => {});
      void step('aborted', never, { signal: unneeded.signal });
      await Promise.race([step('slow', never), sleep('rest', 1000)]);
      unneeded.abort();
      await Promise.race([step('loser', never).then(String), Promise.resolve()]);
      return 'ended';
    });
    expect(await output()).to.equal('ended');
    expect(warnings).to.deep.equal([]);
  });

  it('resumes the branches that wait for one step in the same order as for a plain promise', async () => {
    const orderOn = async (promise: Promise<unknown>): Promise<number[]> => {
      const order: number[] = [];
      const branches = [
        promise.finally(() => {}),
        (async () => promise.then(String))(),
        promise.then(() => promise),
        (async () => promise)(),
        Promise.all([promise]),
        Promise.race([promise.catch(String)]),
        promise.then(String).then(String),
        (async () => await promise)(),
        promise,
      ];
      await Promise.all(
        branches.map(async (branch, index) => {
          await branch;
          order.push(index);
        }),
      );
      return order;
    };
    const { output } = await started(({ step }) => orderOn(step('work', () => 1)));
    expect(await output()).to.deep.equal(await orderOn(new Promise(setImmediate)));
  });

  it('names the remedy past the limit on steps', async () => {
    const { failures } = await started(({ sleep }) =>
      Promise.all(Array.from({ length: 10_001 }, () => sleep('rest', 1))),
    );
    expect(failures[0].message).to.match(/limit of 10000 steps.* invoke it from a state that loops/);
  });

  it('lets the others continue if one of several steps fails, awaited or not', async () => {
    const { output } = await started(async ({ step, sleep }) => {
      void step('ignored', fails('no'), { attemptsMax: 1 }).catch(() => {});
      const slow = sleep('rest', 1000).then(() => step('slow', () => 'finished'));
      const error = await Promise.all([slow, step('quick', fails('no'), { attemptsMax: 1 })]).catch(String);
      return [error, await slow];
    });
    expect(await output()).to.deep.equal(['Error: no', 'finished']);
  });

  it('leaves the time of the next attempt to the function if `retryIf` declines', async () => {
    let calls = 0;
    const call = () =>
      ++calls < 3 ? Promise.reject(Object.assign(new Error('busy'), { waitMs: 1000 })) : calls;
    const { system, value, output } = await started(async ({ step, sleep }) => {
      for (;;) {
        try {
          return await step('call', call, { retryIf: () => false });
        } catch (error) {
          await sleep('delay', (error as { waitMs: number }).waitMs);
        }
      }
    });
    await system.advance(1999);
    expect([await value(), calls]).to.deep.equal(['delay', 2]);
    expect(await output()).to.equal(3);
  });

  it('rejects bad arguments, naming them', async () => {
    const { output } = await started(({ step, sleep, receive, send }) =>
      [
        () => step('', () => 1),
        () => step('a', 1 as never),
        () => step('a', () => 1, { attemptMax: 1 } as never),
        () => sleep('a', new Date(Number.NaN)),
        () => receive('a', {} as never),
        () => send('a', 'order' as never, { type: 'go' }),
      ].map((call) => {
        try {
          return call();
        } catch (error) {
          return (error as Error).message.split(':')[0];
        }
      }),
    );
    expect(await output()).to.deep.equal(['name', 'code', 'attemptMax', 'until', 'type', 'to']);
  });
});
