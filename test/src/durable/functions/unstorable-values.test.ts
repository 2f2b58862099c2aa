import { expect } from 'chai';
import { assign, createMachine, fromPromise, sendTo } from 'xstate';
import { PATCHED_BYTES_MIN } from '../../../../src/durable/data/patches/patch.ts';
import {
  actorOf,
  fromJob,
  fromOutput,
  fromRequest,
  fromSteps,
  idempotencyKey,
  reply,
  startActor,
  watch,
  withRetry,
} from '../../../../src/durable/logic/index.ts';
import { createTestSystem } from '../../../../src/durable/testing/index.ts';
import { codeOf } from '../../../errors.ts';
import { type Any, type Body, fails, started } from './harness.ts';

class Money {
  readonly currency = 'EUR';
  readonly #cents = 900;
  toCents(): number {
    return this.#cents;
  }
}
class Row {
  readonly id = 1;
  readonly reload = (): void => {};
}
class Price extends Money {
  toJSON(): number {
    return this.toCents();
  }
}
class Total extends Row {
  get cents(): number {
    return 900;
  }
}
class CardError extends Error {
  readonly amount = new Money();
}

const codecs = {
  money: { test: (value: unknown) => value instanceof Money, encode: () => 0, decode: () => new Money() },
};
const UNREADABLE = Object.defineProperty({}, 'id', { enumerable: true, get: fails('unreadable') });
const SUPERVISED = { supervision: { restartsMax: 3, backOffMs: 1 } };
const codesOf = (failures: Any[]): string[] => failures.map(({ code }) => code);

describe('a callee whose result cannot be stored', () => {
  /** Starts a function that calls a job through another function. Both have a fallback. */
  async function chain(options: object = {}, unstorable: unknown = new Money()) {
    const effects: string[] = [];
    let result = unstorable;
    const callWithFallback =
      (callee: string): Body =>
      ({ call, step }) =>
        call('charge', callee, { id: '1' }).catch(() => step('fallback', () => effects.push('fallback')));
    const charge = fromJob(({ idempotencyKey: key }) => effects.push(key) && result);
    const machines = { charge, payment: fromSteps(callWithFallback('charge')) };
    const run = await started(callWithFallback('payment'), { machines, ...options });
    await run.system.advance(60_000);
    const fix = (): void => {
      result = 900;
    };
    return { ...run, effects, fix };
  }

  for (const [title, options] of Object.entries({
    'without supervision': {},
    'with supervision': SUPERVISED,
  }))
    it(`fails its callers without their fallbacks, until a bulk retry has repaired it, ${title}`, async () => {
      const { system, actor, effects, fix, output } = await chain(options);
      expect((await actor.describe()).error).to.include({ code: 'SYNOD_ACTOR_FAILED' });
      await system.crash();
      fix();
      for (const _ of ['charge', 'payment', 'run']) {
        await system.retry({ status: 'error' });
        await system.advance(1000);
      }
      expect(await output()).to.equal(900);
      expect([effects.length, new Set(effects).size]).to.deep.equal([2, 1]);
    });

  it('fails its callers if a getter of the result throws', async () => {
    const { actor, effects } = await chain({}, UNREADABLE);
    expect([(await actor.describe()).status, effects.length]).to.deep.equal(['error', 1]);
  });

  it('passes its output to a caller whose deadline has passed in the meantime', async () => {
    let result: unknown = new Money();
    const charge = fromSteps(async ({ step, sleep }) => {
      await step('charge', () => result);
      await sleep('settle', 100);
      return 'charged';
    });
    const { system, actor, output } = await started(
      ({ call, sleep }) => Promise.race([call('charge', 'charge', { id: '1' }), sleep('deadline', 1000)]),
      { machines: { charge } },
    );
    await system.advance(60_000);
    result = 900;
    await system.get('charge', '1').retry();
    expect(await codeOf(actor.retry())).to.equal('SYNOD_ACTOR_FAILED');
    await system.advance(200);
    await actor.retry();
    expect(await output()).to.equal('charged');
  });

  it('has an unknown outcome for a caller that has cancelled it', async () => {
    const charge = fromSteps(async ({ step, sleep }) => {
      await sleep('wait', 1000, { cancellable: false }).then(() =>
        step('charge', () => new Money(), { cancellable: false }),
      );
    });
    const { system, actor, output } = await started(
      ({ call }) => call('charge', 'charge').catch(({ outcome }) => outcome),
      { machines: { charge } },
    );
    await actor.cancel();
    await system.advance(2000);
    expect(await output()).to.equal('unknown');
  });

  it('lets only a skip continue its caller once it is deleted', async () => {
    const { system, actor, effects, output } = await chain();
    await system.get('payment', '1').delete();
    expect(await codeOf(actor.retry())).to.equal('SYNOD_ACTOR_FAILED');
    await actor.retry({ skip: true });
    expect([await output(), effects.length]).to.deep.equal([undefined, 1]);
  });

  it('fails a statechart that waits for its output, without `onError`', async () => {
    let result: unknown = new Money();
    const order = createMachine({
      initial: 'paying',
      states: {
        paying: {
          invoke: {
            src: fromOutput(),
            input: ({ self }) => ({ to: startActor(self, 'charge', { id: '1' }) }),
            onDone: 'paid',
            onError: 'declined',
          },
          after: { 500: 'declined' },
        },
        paid: {},
        declined: {},
      },
    });
    const machines = { order, charge: fromJob(() => result) };
    await using system = await createTestSystem({
      machines,
      onActorFailed: () => {},
      onDeadLetter: () => {},
    });
    const actor = await system.start('order', { id: '1' });
    await system.advance(1000);
    expect(await actor.describe()).to.include({ status: 'error', value: 'paying' });
    result = 900;
    await system.get('charge', '1').retry();
    await system.advance(1000);
    await actor.retry();
    expect((await actor.getSnapshot()).value).to.equal('paid');
  });
});

describe('an actor that waits for a value that cannot be stored', () => {
  const FALLBACK = 'fallback';
  /** Each receiver passes the result of `ship` to the sender of a request. */
  const receivers: Record<string, (ship: () => unknown) => Any> = {
    'the result of a step': (ship) =>
      fromSteps(async ({ receive, step, reply }: Any) => {
        const request = await receive('order', { type: 'ship' });
        await reply('answer', request, await step('ship', ship));
      }),
    'the reply of a function': (ship) =>
      fromSteps(async ({ receive, step, reply, replyWithError }: Any) => {
        const request = await receive('order', { type: 'ship' });
        try {
          await step('ship', () => {});
          await reply('answer', request, ship());
        } catch (error) {
          await replyWithError('refusal', request, error);
        }
      }),
    'the reply of a statechart': (ship) =>
      createMachine({ on: { ship: { actions: ({ event }) => reply(event, ship()) } } }),
  };
  const requests: Body = async ({ start, request, sleep }) => {
    const to = await start('open', 'warehouse', { id: '1' });
    const shipped = request('ship', to, { type: 'ship' }).catch(() => FALLBACK);
    return Promise.race([shipped, sleep('deadline', 1000).then(() => FALLBACK)]);
  };

  /** Runs `body` against the machine `warehouse`, whose value cannot be stored until `fix` is called. */
  async function waiting(body: Body, create: (ship: () => unknown) => Any, options: object = {}) {
    let result: unknown = new Money();
    const run = await started(body, { machines: { warehouse: create(() => result) }, ...options });
    await run.system.advance(60_000);
    const fix = (): void => {
      result = 900;
    };
    return { ...run, fix, status: async () => (await run.actor.describe()).status };
  }

  for (const [title, receiver] of Object.entries(receivers)) {
    it(`fails without its fallback until the receiver of its request has replied, if the value is ${title}`, async () => {
      const { system, actor, status, fix, output } = await waiting(requests, receiver);
      expect(await status()).to.equal('error');
      await system.crash();
      fix();
      expect(await codeOf(actor.retry())).to.equal('SYNOD_ACTOR_FAILED');
      await system.get('warehouse', '1').retry();
      await system.advance(1000);
      await actor.retry();
      expect(await output()).to.equal(900);
    });

    it(`can only skip its request once the receiver is deleted, if the value is ${title}`, async () => {
      const { system, actor, output } = await waiting(requests, receiver);
      await system.get('warehouse', '1').delete();
      await system.advance(0);
      expect(await codeOf(actor.retry())).to.equal('SYNOD_ACTOR_FAILED');
      await actor.retry({ skip: true });
      expect(await output()).to.equal(undefined);
    });

    it(`receives a rejection if it is outside the system, and the value is ${title}`, async () => {
      const { system } = await waiting(() => {}, receiver);
      const warehouse = await system.start('warehouse', { id: '1' });
      expect(await codeOf(warehouse.request({ type: 'ship' }))).to.equal('SYNOD_DATA_LOSS');
    });
  }

  it('fails without `onError` if it is a statechart that has sent a request', async () => {
    const order = createMachine({
      initial: 'shipping',
      states: {
        shipping: {
          invoke: {
            src: fromRequest(),
            input: ({ self }) => ({
              to: startActor(self, 'warehouse', { id: '1' }),
              event: { type: 'ship' },
            }),
            onDone: 'shipped',
            onError: FALLBACK,
          },
          after: { 500: FALLBACK },
        },
        shipped: {},
        [FALLBACK]: {},
      },
    });
    let result: unknown = new Money();
    const machines = { order, warehouse: receivers['the result of a step']!(() => result) };
    const { system } = await started(() => {}, {
      machines,
      supervision: { restartsMax: 3, backOffMs: 1000 },
    });
    const actor = await system.start('order', { id: '1' });
    await system.advance(60_000);
    expect(await actor.describe()).to.include({ status: 'error', value: 'shipping' });
    result = 900;
    for (const _ of ['warehouse', 'order']) {
      await system.retry({ status: 'error' });
      await system.advance(1000);
    }
    expect((await actor.getSnapshot()).value).to.equal('shipped');
  });

  for (const [title, answer] of Object.entries({
    'keeps that request for its own retry': { actions: ({ event }: Any) => reply(event, new Money()) },
    'has processed that request since': { target: '.shipping' },
  }))
    it(`fails without \`onError\` if its retry repeats a request, and the failed receiver ${title}`, async () => {
      let isFixed = false;
      const book = (): true => isFixed || fails('unknown currency')();
      const order = createMachine({
        initial: 'shipping',
        states: {
          shipping: {
            invoke: {
              src: fromRequest(),
              input: ({ self }) => ({ to: actorOf(self, 'warehouse', '1'), event: { type: 'ship' } }),
              onError: FALLBACK,
            },
            on: { book: { actions: book } },
          },
          [FALLBACK]: {},
        },
      });
      const warehouse = createMachine({
        initial: 'open',
        on: { ship: { guard: book, ...answer } },
        states: { open: {}, shipping: { invoke: { src: fromPromise(async () => new Money()) } } },
      });
      const { system } = await started(() => {}, { machines: { order, warehouse } });
      const receiver = await system.start('warehouse', { id: '1' });
      await receiver.pause();
      const actor = await system.start('order', { id: '1' });
      await actor.send({ type: 'book' });
      await receiver.resume();
      await system.advance(1000);
      isFixed = true;
      for (const failed of [receiver, actor]) {
        await failed.retry().catch(() => {});
        await system.advance(1000);
      }
      const { value, error } = await actor.describe();
      expect([value, error?.cause.code]).to.deep.equal(['shipping', 'SYNOD_DATA_LOSS']);
    });

  it('runs its fallback if the receiver had already failed, and so never processes the request', async () => {
    const { system } = await waiting(requests, receivers['the result of a step']!);
    const second = await system.start('run', { id: '2' });
    await system.advance(0);
    expect(await second.output()).to.equal(FALLBACK);
  });

  it('runs its fallback if a supervised restart drops the request', async () => {
    const { output } = await waiting(requests, receivers['the reply of a statechart']!, SUPERVISED);
    expect(await output()).to.equal(FALLBACK);
  });

  for (const [title, code, answer] of [
    [
      'comes from asynchronous code',
      'SYNOD_DATA_LOSS',
      async (event: Any) => reply(await event, new Money()),
    ],
    ['is too large', 'SYNOD_RECORD_TOO_LARGE', (event: Any) => reply(event, Buffer.alloc(16 << 20))],
    ['has a getter that throws', 'SYNOD_DATA_LOSS', (event: Any) => reply(event, UNREADABLE)],
  ] as const)
    it(`fails without its fallback if a reply ${title}`, async () => {
      const receiver = () => createMachine({ on: { ship: { actions: ({ event }) => answer(event) } } });
      const { system, actor, failures, output } = await waiting(requests, receiver);
      expect(codesOf(failures)).to.deep.equal([code]);
      expect(await codeOf(system.get('warehouse', '1').request({ type: 'ship' }))).to.equal(code);
      await actor.retry({ skip: true });
      expect(await output()).to.equal(undefined);
    });

  for (const [title, delayMs] of Object.entries({ before: 0, after: 500 }))
    it(`fails without its fallback if it has asked for an output ${title} the failure`, async () => {
      const { system, actor, status, fix, output } = await waiting(
        async ({ start, output, sleep }) => {
          const to = await start('open', 'warehouse', { id: '1' });
          await sleep('delay', delayMs);
          const shipped = output('ship', to).catch(() => FALLBACK);
          return Promise.race([shipped, sleep('deadline', 1000).then(() => FALLBACK)]);
        },
        (ship) => fromSteps(({ step, sleep }) => sleep('pack', 100).then(() => step('ship', ship))),
        { supervision: { restartsMax: 3, backOffMs: 1000 } },
      );
      expect(await status()).to.equal('error');
      fix();
      expect(await codeOf(actor.retry())).to.equal('SYNOD_ACTOR_FAILED');
      for (const _ of ['warehouse', 'run']) {
        await system.retry({ status: 'error' });
        await system.advance(1000);
      }
      expect(await output()).to.equal(900);
    });

  it('stays failed until all such outputs have arrived, and then receives them before its deadline', async () => {
    const { system, actor, fix, output } = await waiting(async ({ start, output, sleep }) => {
      const ship = async (id: string) => output('ship', await start('open', 'warehouse', { id }), { id });
      const shipped = Promise.all([ship('1'), ship('2')]).catch(() => FALLBACK);
      return Promise.race([shipped, sleep('deadline', 1000).then(() => FALLBACK)]);
    }, fromJob);
    fix();
    for (const id of ['1', '2']) {
      expect(await codeOf(actor.retry())).to.equal('SYNOD_ACTOR_FAILED');
      await system.get('warehouse', id).retry();
      await system.advance(1000);
    }
    await actor.retry();
    expect(await output()).to.deep.equal([900, 900]);
  });

  for (const [title, child] of Object.entries<Any>({
    'a step of a function': fromSteps(({ step }) => step('ship', () => new Money())),
    'the output of a function': fromSteps(async () => new Money()),
    'the result of a job': fromJob(() => new Money()),
    'a promise of a statechart': createMachine({ invoke: { src: fromPromise(async () => new Money()) } }),
  }))
    it(`fails without \`onError\` if it is a parent, and the value is ${title}`, async () => {
      const parent = createMachine({
        initial: 'shipping',
        states: { shipping: { invoke: { src: child, onError: FALLBACK } }, [FALLBACK]: {} },
      });
      const { system } = await started(() => {}, { machines: { parent } });
      const actor = await system.start('parent', { id: '1' }).catch(() => system.get('parent', '1'));
      await system.advance(1000);
      expect((await actor.describe()).status).to.equal('error');
    });

  it('is notified of the failure if it only watches', async () => {
    const monitor = createMachine({
      entry: ({ self }) => watch(self, startActor(self, 'warehouse', { id: '1' })),
      on: { 'xstate.error.actor.*': { actions: assign({ code: ({ event }: Any) => event.error.code }) } },
    });
    const { system } = await started(() => {}, {
      machines: { monitor, warehouse: fromJob(() => new Money()) },
    });
    const actor = await system.start('monitor', { id: '1' });
    await system.advance(1000);
    expect((await actor.getSnapshot()).context).to.deep.equal({ code: 'SYNOD_DATA_LOSS' });
  });
});

describe('the result of a step', () => {
  it('becomes plain data if an instance has toJSON, or only enumerable fields', async () => {
    class Rows extends Array {
      get command(): string {
        return 'SELECT';
      }
    }
    const rows = Object.defineProperty(Rows.of(new Row()), 'count', { value: 1 });
    const { output, warnings } = await started(async ({ step }) => {
      const result: Any = await step('read', () => ({ price: new Price(), rows }));
      return [result.price, result.rows[0], result.rows.count, result.rows.command, new Price()];
    });
    expect(await output()).to.deep.equal([900, { id: 1, reload: undefined }, 1, 'SELECT', 900]);
    expect(warnings).to.deep.equal([]);
  });

  for (const [title, value] of Object.entries({
    'an instance with a private field': new Money(),
    'an instance with a getter': new Total(),
    'an instance with a non-enumerable field': Object.defineProperty(new Row(), 'cents', { value: 900 }),
    'a private field within a row': Object.assign(new Row(), { price: new Money() }),
    'a subclass of Map': new (class Basket extends Map {})(),
    'a Response': new Response(),
    'a function': { run() {} },
    'a symbol': { id: Symbol() },
  }))
    it(`fails the actor, without \`catch\`, another attempt or a restart, if it is ${title}`, async () => {
      let runs = 0;
      const { system, failures, actor } = await started(
        ({ step }) => step('charge', () => ++runs && value).catch(() => 'declined'),
        SUPERVISED,
      );
      await system.advance(60_000);
      expect([codesOf(failures), runs]).to.deep.equal([['SYNOD_DATA_LOSS'], 1]);
      expect(failures[0].message).to.include("the result of step 'charge'");
      expect((await actor.describe()).status).to.equal('error');
    });

  for (const source of ['the step', 'a service'])
    it(`is asked for again with the same key after a codec is added, if it comes from ${source}`, async () => {
      const keys: string[] = [];
      const caught: unknown[] = [];
      const body = async ({ step, services }: Any) => {
        const money = await step('charge', async ({ idempotencyKey }: Any) => {
          keys.push(idempotencyKey);
          return source === 'the step' ? new Money() : services.charge().catch(caught.push.bind(caught));
        });
        return money.toCents();
      };
      const services = { charge: () => new Money() };
      const { system, actor, failures, deploy, output } = await started(body, { services });
      await system.crash();
      expect([codesOf(failures).at(-1), caught]).to.deep.equal(['SYNOD_DATA_LOSS', []]);
      await deploy(body, undefined, { codecs });
      await actor.retry();
      expect(await output()).to.equal(900);
      expect(keys).to.deep.equal([keys[0], keys[0]]);
    });

  for (const [title, source, create, text] of [
    ['a Response', 'a service', () => new Response(), 'services.charge was called'],
    ['a function', 'a service', () => ({ run() {} }), 'services.charge was called'],
    ['a stream', 'a service', () => new ReadableStream(), 'services.charge was called'],
    ['16 MiB', 'a service', () => Buffer.alloc(16 << 20), 'more than 15 MiB'],
    ['16 MiB', 'the step', () => Buffer.alloc(16 << 20), 'Store large data elsewhere'],
    ['a getter that throws', 'a service', () => UNREADABLE, 'unreadable'],
    ['a getter that throws', 'the step', () => UNREADABLE, "the result of step 'charge'"],
  ] as const)
    it(`is asked for again with the same key, unseen by \`catch\`, if ${source} returns ${title}`, async () => {
      const keys: string[] = [];
      const charge = (key: string): unknown => (keys.push(key) === 1 ? create() : 'paid');
      const { system, actor, failures, output } = await started(
        ({ step, services }) =>
          step('charge', ({ idempotencyKey: key }) =>
            source === 'the step' ? charge(key) : services.charge(key).catch(() => 'declined'),
          ).catch(() => 'declined'),
        { services: { charge }, ...SUPERVISED },
      );
      await system.advance(60_000);
      expect([failures.length, keys.length]).to.deep.equal([1, 1]);
      expect(failures[0].message).to.include(text);
      await actor.retry();
      expect([await output(), keys]).to.deep.equal(['paid', [keys[0], keys[0]]]);
    });

  it('can be skipped if it cannot be stored', async () => {
    const { actor, output } = await started(async ({ step }) => [await step('charge', () => new Money())]);
    await actor.retry({ skip: true });
    expect(await output()).to.deep.equal([undefined]);
  });

  it('does not keep a cancelled function from its cleanup if it cannot be stored', async () => {
    const charge = Promise.withResolvers();
    const { actor, output } = await started(
      ({ step }) => step('charge', () => charge.promise).catch((error) => error.outcome),
      { realWaitMs: 1 },
    );
    await actor.cancel();
    charge.resolve(new Money());
    expect(await output()).to.equal('unknown');
  });

  it('becomes a plain copy with `strictData: false`', async () => {
    const { output, warnings } = await started(({ step }) => step('charge', () => new Money()), {
      strictData: false,
    });
    expect([await output(), warnings]).to.deep.equal([{ currency: 'EUR' }, []]);
  });
});

describe('the ending of a promise', () => {
  async function invoking(src: Any, options: object = {}) {
    const keep = assign({ kept: ({ event }: Any) => event.output ?? event.error });
    const machine = createMachine({
      initial: 'paying',
      states: {
        paying: {
          invoke: {
            src,
            onDone: { target: 'paid', actions: keep },
            onError: { target: 'declined', actions: keep },
          },
        },
        paid: {},
        declined: {},
      },
    } as Any);
    const failures: Any[] = [];
    const system: Any = await createTestSystem({
      machines: { machine },
      onActorFailed: (_, error) => void failures.push(error),
      ...options,
    });
    const actor = await system.start('machine', { id: 'a' });
    await system.advance(60_000);
    return { system, actor, failures, machine };
  }

  for (const [title, wrap] of Object.entries<(logic: Any) => Any>({
    fromPromise: (logic) => logic,
    withRetry: (logic) => withRetry(logic, { attemptsMax: 2 }),
  })) {
    it(`gives the context a plain copy of a row, with ${title}`, async () => {
      const { actor } = await invoking(wrap(fromPromise(async () => [new Price(), new Row()])));
      const { value, context } = await actor.getSnapshot();
      expect([value, context.kept]).to.deep.equal(['paid', [900, { id: 1, reload: undefined }]]);
    });

    it(`fails the actor unseen by \`onError\`, and keeps its key for a retry, with ${title}`, async () => {
      const keys: string[] = [];
      const src = wrap(fromPromise(async ({ self }) => keys.push(idempotencyKey(self)) && new Money()));
      const { system, actor, failures, machine } = await invoking(src, SUPERVISED);
      expect(codesOf(failures)).to.deep.equal(['SYNOD_DATA_LOSS']);
      await system.deploy({ machines: { machine, codecs } });
      await actor.retry();
      await system.advance(0);
      expect((await actor.getSnapshot()).context.kept.toCents()).to.equal(900);
      expect(keys).to.deep.equal([keys[0], keys[0]]);
    });

    it(`fails the actor without a restart if a getter of the result throws, with ${title}`, async () => {
      let runs = 0;
      const { failures } = await invoking(wrap(fromPromise(async () => ++runs && UNREADABLE)), SUPERVISED);
      expect([failures.length, runs]).to.deep.equal([1, 1]);
    });

    it(`reaches \`onError\` and the context whatever the error is, with ${title}`, async () => {
      for (const [error, expected] of [
        [new CardError('declined', { cause: new Money() }), { message: 'declined' }],
        [new Response('', { status: 402 }), { status: 402 }],
      ]) {
        const { actor } = await invoking(wrap(fromPromise(() => Promise.reject(error))));
        const { value, context } = await actor.getSnapshot();
        expect(value).to.equal('declined');
        expect(context.kept).to.include(expected);
      }
    });
  }
});

describe('an instance outside a result', () => {
  it('makes a call reject', async () => {
    const { actor } = await started(({ receive }) => receive('go', { type: 'go' }));
    expect(await codeOf(actor.send({ type: 'go', row: new Row() }))).to.equal('SYNOD_DATA_LOSS');
  });

  it('fails a function unseen by `catch` if it is its state', async () => {
    const { failures } = await started(async ({ setState, sleep }) => {
      try {
        setState(new Row());
        await sleep('later', 1000);
      } catch {}
    });
    expect(codesOf(failures)).to.deep.equal(['SYNOD_DATA_LOSS']);
  });

  it('fails the sender of an event, which a retry then delivers', async () => {
    const sender = createMachine({
      on: {
        go: { actions: sendTo(({ self }) => actorOf(self, 'run', '1'), { type: 'pay', money: new Money() }) },
      },
    });
    const body = async ({ receive }: Any) => (await receive('pay', { type: 'pay' })).money.toCents();
    const { system, failures, deploy, output } = await started(body, { machines: { sender } });
    const actor = await system.start('sender', { id: 's' });
    await actor.send({ type: 'go' });
    expect(codesOf(failures)).to.deep.equal(['SYNOD_DATA_LOSS']);
    await deploy(body, undefined, { codecs });
    await actor.retry();
    expect(await output()).to.equal(900);
  });
});

describe('a getter of a plain object', () => {
  const cartOf = () => ({
    items: [900],
    get total(): number {
      return this.items.reduce((sum, cents) => sum + cents);
    },
  });
  const shop = createMachine({ on: { fill: { actions: assign({ cart: cartOf }) } } });

  async function fill(machine: Any, options: object = {}) {
    const run = await started(() => {}, { machines: { shop: machine }, ...options });
    const actor = await run.system.start('shop', { id: '1' });
    await Promise.allSettled([actor.send({ type: 'fill' })]);
    await run.system.advance(1000);
    const cart = run.failures.length > 0 ? undefined : (await actor.getSnapshot()).context.cart;
    return { ...run, cart };
  }

  for (const [path, machine] of Object.entries({
    'context.cart.total': shop,
    'children.shop.context.cart.total': createMachine({
      invoke: { id: 'shop', src: shop },
      on: { fill: { actions: sendTo('shop', { type: 'fill' }) } },
    }),
  }))
    it(`fails the actor at ${path}`, async () => {
      const { failures } = await fill(machine);
      expect(codesOf(failures)).to.deep.equal(['SYNOD_DATA_LOSS']);
      expect(failures[0].message).to.include(`: ${path} is a getter`);
    });

  it('fails the actor if it belongs to an array', async () => {
    const cart = () => Object.defineProperty([900], 'total', { enumerable: true, get: () => 900 });
    const { failures } = await fill(createMachine({ on: { fill: { actions: assign({ cart }) } } }));
    expect(failures[0].message).to.include(': context.cart.total is a getter');
  });

  it('fails an actor whose snapshots are stored as patches', async () => {
    const large = createMachine({ ...shop.config, context: { text: 'x'.repeat(PATCHED_BYTES_MIN) } } as Any);
    expect(codesOf((await fill(large)).failures)).to.deep.equal(['SYNOD_DATA_LOSS']);
  });

  it('becomes its value in a context with `strictData: false`', async () => {
    expect((await fill(shop, { strictData: false })).cart.total).to.equal(900);
  });

  it('becomes its value in the data of a codec', async () => {
    const machine = createMachine({ on: { fill: { actions: assign({ cart: () => new Money() }) } } });
    const machines = { shop: machine, codecs: { money: { ...codecs.money, encode: cartOf } } };
    expect((await fill(machine, { machines })).cart).to.be.instanceOf(Money);
  });

  const load = fromPromise(async () => cartOf());
  for (const [title, src] of Object.entries({
    'a promise': load,
    'a promise with retries': withRetry(load),
    'a step': fromSteps(({ step }: Any) => step('load', cartOf)),
  }))
    it(`becomes its value in the result of ${title}, which a context can keep`, async () => {
      const onDone = { actions: assign({ cart: ({ event }: Any) => event.output }) };
      const { failures, cart } = await fill(createMachine({ invoke: { src, onDone } } as Any));
      expect(failures).to.deep.equal([]);
      expect(cart).to.deep.equal({ items: [900], total: 900 });
    });
});

describe('an input or a request of a function that cannot be stored', () => {
  const input = new Money();
  const bodies: Record<string, Body> = {
    call: ({ call }) => call('other', 'run', { input }),
    start: ({ start }) => start('other', 'run', { id: '2', input }),
    request: ({ request, self }) => request('other', self, { type: 'pay', input }),
  };
  for (const [method, body] of Object.entries(bodies))
    it(`rejects \`${method}\` with an error that the function can catch`, async () => {
      const { output } = await started((steps) => codeOf(body(steps) as Promise<unknown>));
      expect(await output()).to.equal('SYNOD_DATA_LOSS');
    });
});
