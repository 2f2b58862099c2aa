import { expect } from 'chai';
import { createMachine, forwardTo } from 'xstate';
import { actorOf, fromSteps } from '../../../../src/durable/logic/index.ts';
import { type Any, type Body, fails, recorder, started } from './harness.ts';

const MIB = 1024 * 1024;

describe('the error of a step', () => {
  /** Returns what the function catches, before and after a crash. */
  async function caught(thrown: () => unknown, options?: object) {
    const errors = [];
    const { system, actor, warnings, failures } = await started(async ({ step, receive }) => {
      await step('book', () => Promise.reject(thrown()), { attemptsMax: 1 }).catch((error) =>
        errors.push(error),
      );
      await receive('wait', { type: 'go' });
    }, options);
    await system.crash();
    await actor.ask({ type: 'other' });
    expect(failures).to.deep.equal([]);
    expect(errors).to.have.length(2);
    expect(Object.getOwnPropertyNames(Object(errors[1]))).to.have.members(
      Object.getOwnPropertyNames(Object(errors[0])),
    );
    expect(warnings).to.deep.equal([]);
    return { error: errors[1] };
  }

  class ApiError extends Error {
    readonly #code = 'NO_SEAT';
    override name = 'ApiError';
    get code() {
      return this.#code;
    }
  }
  const details = {
    'a symbol': () => ({ value: Symbol('tag') }),
    'a function': () => ({ value: () => {} }),
    'a body of 16 MiB': () => ({ value: Buffer.alloc(16 * MIB) }),
    'a getter that throws': () => ({ get: () => JSON.parse('') }),
  };
  for (const strictData of [false, true]) {
    for (const [title, descriptor] of Object.entries(details))
      it(`loses only ${title}, with strictData: ${strictData}`, async () => {
        const create = () =>
          Object.defineProperty(Object.assign(new ApiError('no seat'), { status: 409 }), 'details', {
            enumerable: true,
            ...descriptor(),
          });
        const { error } = await caught(create, { strictData });
        expect(error)
          .to.be.instanceOf(Error)
          .and.include({ name: 'ApiError', message: 'no seat', code: 'NO_SEAT', status: 409 });
        expect(error.details).to.equal(undefined);
      });

    it(`loses its prototype and keeps its properties, with strictData: ${strictData}`, async () => {
      const create = () =>
        Object.defineProperty(new ApiError('no seat', { cause: new ApiError('full') }), 'hidden', {
          value: 1,
        });
      const { error } = await caught(create, { strictData });
      expect([error.code, error.cause.code, error.hidden]).to.deep.equal(['NO_SEAT', 'NO_SEAT', 1]);
    });
  }

  it('keeps the beginning of a huge message, and the rest of a huge cause', async () => {
    const cause = Object.assign(new ApiError('full'), { body: 'b'.repeat(16 * MIB) });
    const { error } = await caught(() => new ApiError('m'.repeat(16 * MIB), { cause }));
    expect([error.code, error.message.length, error.cause.code]).to.deep.equal(['NO_SEAT', 1000, 'NO_SEAT']);
  });

  for (const [title, thrown] of Object.entries<() => unknown>({
    'a symbol': () => Symbol('tag'),
    'a huge string': () => 's'.repeat(16 * MIB),
    'a huge array': () => [Buffer.alloc(16 * MIB)],
    'a revoked proxy': () => {
      const { proxy, revoke } = Proxy.revocable({}, {});
      revoke();
      return proxy;
    },
  }))
    it(`reaches the function if it is ${title}`, async () => {
      expect((await caught(thrown)).error).not.to.equal(undefined);
    });

  it('keeps the rest of a large response, and the getters of its class', async () => {
    class HttpError extends Error {
      readonly response = { data: 'd'.repeat(16 * MIB), status: 500, error: this };
      get isRetryable() {
        return true;
      }
    }
    const { error } = await caught(() => new HttpError('failed'));
    expect([error.response, error.isRetryable]).to.deep.equal([{ status: 500 }, true]);
    expect((await caught(() => new Response('', { status: 503 }))).error.status).to.equal(503);
  });

  it('is retried, and arrives, although its `code` throws', async () => {
    const { ran, does } = recorder();
    const error = Object.defineProperty(new Error('down'), 'code', { get: fails('no response') });
    const call = () => Promise.reject(does('call', error)());
    const { output } = await started(({ step }) => step('call', call, { attemptsMax: 2 }).catch(String));
    expect([await output(), ran]).to.deep.equal(['Error: down', ['call', 'call']]);
  });

  it('stays what it is if it is plain data', async () => {
    for (const thrown of [undefined, null, 'down', { status: 503 }, [1, 2]])
      expect(await caught(() => thrown)).to.deep.equal({ error: thrown });
  });
});

describe('a function at the size limit of its actor', () => {
  const TOO_LARGE = 'SYNOD_RECORD_TOO_LARGE';
  const codesOf = (failures: Any[]): string[] => failures.map(({ code }) => code);

  for (const skip of [false, true])
    it(`fails unseen by \`catch\` if a result does not fit, and continues after retry({ skip: ${skip} })`, async () => {
      const keys: string[] = [];
      let bytes = 4 * MIB;
      const download = ({ idempotencyKey }: Any) => keys.push(idempotencyKey) && 'p'.repeat(bytes);
      const body: Body = async ({ step }) => {
        const pages = [1, 2, 3, 4].map((id) => step('download', download, { id }).catch(() => 'caught'));
        return (await Promise.all(pages)).map((page) => page?.length);
      };
      const { system, actor, failures, output } = await started(body, { supervision: { restartsMax: 3 } });
      await system.advance(60_000);
      expect([codesOf(failures), keys.length]).to.deep.equal([[TOO_LARGE], 4]);
      await system.crash();
      bytes = 1;
      await actor.retry({ skip });
      expect(await output()).to.deep.equal([4 * MIB, 4 * MIB, 4 * MIB, skip ? undefined : 1]);
      expect(keys.slice(4)).to.deep.equal(skip ? [] : [keys[3]]);
    });

  it('fails the statechart that has invoked it, unseen by `onError`', async () => {
    const { ran, does } = recorder();
    const src = fromSteps(async ({ step }) => {
      for (;;) await step('page', () => 'p'.repeat(8 * MIB));
    });
    const parent = createMachine({ invoke: { src, onError: { actions: does('onError') } } });
    const { system, failures } = await started(() => {}, { machines: { parent } });
    await system.start('parent', { id: '1' });
    await system.advance(0);
    expect([codesOf(failures), ran]).to.deep.equal([[TOO_LARGE], []]);
  });

  it('fails if the output of a callee does not fit, which a retry can skip', async () => {
    const callee = fromSteps(async () => 'o'.repeat(8 * MIB));
    const { actor, failures, output } = await started(
      async ({ call }) => [await call('report', 'callee').catch(() => 'caught')],
      { input: 'i'.repeat(8 * MIB), machines: { callee } },
    );
    expect(codesOf(failures)).to.deep.equal([TOO_LARGE]);
    await actor.retry({ skip: true });
    expect(await output()).to.deep.equal([undefined]);
  });

  for (const cause of ['a failed step', 'a cancellation'])
    it(`keeps the results of a compensation for ${cause} after small results have filled it`, async () => {
      const body: Body = async ({ step, sleep }) => {
        try {
          for (const id of [1, 2, 3, 4, 5, 6, 7]) await step('page', () => 'p'.repeat(20_000), { id });
          if (cause === 'a failed step') await step('book', fails('full'), { attemptsMax: 1 });
          await sleep('wait', 60_000);
        } catch {}
        return (await step('refund', () => 'r'.repeat(50_000))).length;
      };
      const { actor, output } = await started(body, { input: 'i'.repeat(14.6 * MIB) });
      if (cause === 'a cancellation') await actor.cancel();
      expect(await output()).to.equal(50_000);
    });

  it('cleans up after a cancellation although the result of the cancelled step does not fit', async () => {
    const page = Promise.withResolvers();
    const { actor, output } = await started(
      ({ step }) => step('page', () => page.promise).catch((error) => error.outcome),
      { input: 'i'.repeat(8 * MIB), realWaitMs: 1 },
    );
    await actor.cancel();
    page.resolve('p'.repeat(8 * MIB));
    expect(await output()).to.equal('unknown');
  });

  it('starts no step whose rejection would not fit', async () => {
    const { ran, does } = recorder();
    const { failures } = await started(({ step }) => step('mail', does('mail')), {
      input: 'i'.repeat(15 * MIB - 2000),
    });
    expect([failures.map(({ code }) => code), ran]).to.deep.equal([['SYNOD_RECORD_TOO_LARGE'], []]);
  });
});

describe('the unreceived events of a function', () => {
  /** Waits for `begin`, and then returns the numbers of all items. */
  const collector: Body = async ({ receive }) => {
    await receive('begin', { type: 'begin' });
    const numbers = [];
    for (;;) {
      const item = await receive('item', { type: 'item', timeoutMs: 1000 });
      if (item === undefined) return numbers;
      numbers.push(item.number);
    }
  };
  const outcomeOf = (call: Promise<unknown>) =>
    call.then(
      () => 'ok',
      ({ code }) => code,
    );
  const FULL = 'SYNOD_MAILBOX_FULL';

  const situations = {
    'in memory': async () => {},
    evicted: ({ system }) => system.advance(3_600_000),
    paused: ({ actor }) => actor.pause(),
  };
  for (const [situation, prepare] of Object.entries(situations))
    for (const [limit, options, body] of [
      ['mailboxMax', { mailboxMax: 3 }, ''],
      ['the size limit', {}, 'b'.repeat(3 * MIB)],
    ] as const)
      it(`are rejected beyond ${limit} while it is ${situation}, and all accepted ones arrive`, async () => {
        const run = await started(collector, { ...options, idleMs: 1000 });
        const { actor, output, letters } = run;
        await actor.ask({ type: 'item', number: 0, body });
        await prepare(run);
        const sends = [1, 2, 3].map((number) => outcomeOf(actor.send({ type: 'item', number, body })));
        expect(await Promise.all(sends)).to.deep.equal(['ok', 'ok', FULL]);
        await actor.resume();
        await actor.getSnapshot();
        await actor.send({ type: 'begin' });
        expect([await output(), letters]).to.deep.equal([[0, 1, 2], []]);
      });

  for (const [situation, prepare] of Object.entries(situations))
    it(`lose no event that was accepted with a key, one at a time and after crashes, while it is ${situation}`, async () => {
      const run = await started(collector, { idleMs: 1000 });
      const { system, actor, output, letters } = run;
      const outcomes = [];
      for (const number of [0, 1, 2, 3, 4]) {
        await prepare(run);
        await system.crash();
        const event = { type: 'item', number, body: 'b'.repeat(3 * MIB) };
        outcomes.push(await outcomeOf(actor.send(event, { idempotencyKey: `key ${number}` })));
        await system.advance(0);
      }
      expect(outcomes).to.deep.equal(['ok', 'ok', 'ok', FULL, FULL]);
      await actor.resume();
      await actor.getSnapshot();
      await actor.send({ type: 'begin' });
      expect([await output(), letters]).to.deep.equal([[0, 1, 2], []]);
    });

  it('leave room for the results of steps', async () => {
    const body: Body = async ({ sleep, step }) => {
      await sleep('busy', 1000);
      return (await step('report', () => 'r'.repeat(2 * MIB))).length;
    };
    const { actor, output } = await started(body);
    while ((await outcomeOf(actor.send({ type: 'item', body: 'b'.repeat(MIB) }))) === 'ok');
    expect(await output()).to.equal(2 * MIB);
  });

  it('are rejected for every kind of call, even if only `where` does not match', async () => {
    const { actor, output } = await started(
      ({ receive }) => receive('wait', { type: 'go', where: ({ isRight }) => isRight }),
      { mailboxMax: 1 },
    );
    await actor.ask({ type: 'noise' });
    for (const type of ['noise', 'go'])
      for (const method of ['send', 'ask', 'request'])
        expect(await outcomeOf(actor[method]({ type })), `${method} ${type}`).to.equal(FULL);
    expect(await outcomeOf(actor.send({ type: 'noise' }, { idempotencyKey: 'k' }))).to.equal(FULL);
    await actor.send({ type: 'go', isRight: true });
    expect((await output()).isRight).to.equal(true);
  });

  /** Sends items of 3 MiB to the function, which has room for three of them. */
  const bulkSender = createMachine({
    on: {
      go: {
        actions: ({ self, event: { number } }) =>
          actorOf(self, 'run', '1').send({ type: 'item', number, body: 'b'.repeat(3 * MIB) }),
      },
    },
  });

  it('fail the actor if one from another actor does not fit, and all arrive after a retry', async () => {
    const { system, actor, output, failures } = await started(collector, {
      machines: { sender: bulkSender },
    });
    const sender = await system.start('sender', { id: '1' });
    for (const number of [1, 2, 3, 4]) await sender.send({ type: 'go', number });
    await system.crash();
    expect(failures.map(({ code }) => code)).to.deep.equal(['SYNOD_RECORD_TOO_LARGE']);
    await actor.retry();
    await actor.send({ type: 'begin' });
    expect(await output()).to.deep.equal([1, 2, 3, 4]);
  });

  it('stay with the failed actor beyond its size limit, until each is skipped', async () => {
    const { system, actor, output } = await started(collector, { machines: { sender: bulkSender } });
    const sender = await system.start('sender', { id: '1' });
    for (const number of [1, 2, 3, 4, 5, 6]) await sender.send({ type: 'go', number });
    await actor.retry();
    expect(await outcomeOf(actor.retry())).to.equal('SYNOD_RECORD_TOO_LARGE');
    expect(await actor.describe()).to.include({ status: 'error', mailboxDepth: 1 });
    for (const _ of [5, 6]) await actor.retry({ skip: true });
    await actor.send({ type: 'begin' });
    expect(await output()).to.deep.equal([1, 2, 3, 4]);
  });

  it('fail the parent of the function, unseen by its onError, if a forwarded one does not fit', async () => {
    const parent = createMachine({
      invoke: { id: 'work', src: fromSteps(collector), onError: { actions: () => {} } },
      on: { item: { actions: forwardTo('work') } },
    });
    const { system, failures } = await started(collector, { machines: { parent } });
    const actor = await system.start('parent', { id: '1' });
    for (const number of [1, 2, 3, 4]) await actor.send({ type: 'item', number, body: 'b'.repeat(3 * MIB) });
    expect(failures.map(({ code }) => code)).to.deep.equal(['SYNOD_RECORD_TOO_LARGE']);
    expect((await actor.describe()).status).to.equal('error');
  });

  it('are kept beyond mailboxMax if another actor or a parent has sent them', async () => {
    const parent = createMachine({
      invoke: { id: 'work', src: fromSteps(collector) },
      on: { item: { actions: forwardTo('work') } },
    });
    const sender = fromSteps(async ({ send, actorOf }) => {
      for (const machine of ['run', 'parent'])
        for (const number of [1, 2, 3]) await send('item', actorOf(machine, '1'), { type: 'item', number });
    });
    const { system, actor, output, letters, failures } = await started(collector, {
      mailboxMax: 2,
      machines: { parent, sender },
    });
    await system.start('parent', { id: '1' });
    await system.start('sender', { id: '1' });
    await system.advance(0);
    await system.crash();
    await actor.send({ type: 'begin' });
    expect([await output(), letters, failures]).to.deep.equal([[1, 2, 3], [], []]);
  });
});
