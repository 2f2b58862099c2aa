import { Readable } from 'node:stream';
import { expect } from 'chai';
import { createMachine, fromPromise, setup } from 'xstate';
import { currentActor, fromSteps, withRetry } from '../../../../src/durable/logic/index.ts';
import { createTestSystem, interleave, testRaces } from '../../../../src/durable/testing/index.ts';
import { rejectionOf } from '../../../errors.ts';
import { type Any, type Body, fails, never, started } from '../functions/harness.ts';

const DAY_MS = 86_400_000;

class Money {
  cents: number;
  constructor(cents: number) {
    this.cents = cents;
  }
}
const codecs = {
  money: {
    test: (value: unknown) => value instanceof Money,
    encode: ({ cents }: Money) => cents,
    decode: (cents: number) => new Money(cents),
  },
};

/** Runs one step with the services, and returns its result or its error. */
async function called(services: object, code: (services: Any, context: Any) => unknown, options?: object) {
  const body: Body = (steps) =>
    steps.step('call', (context) => code(steps.services, context), options).catch((error) => error);
  const running = await started(body, { services, machines: { codecs } });
  return { ...running, result: await running.actor.output({ timeoutMs: DAY_MS }) };
}

describe('the services of a system', () => {
  it('keep `this`, may be nested, and receive and return copies with codecs', async () => {
    const kept = { items: [1] };
    class Ledger {
      readonly #rate = 2;
      convert(money: Money, given: typeof kept) {
        given.items.push(2);
        return [new Money(money.cents * this.#rate), kept];
      }
    }
    const { result } = await called(
      { db: { ledger: new Ledger() }, double: (n: number) => 2 * n },
      async ({ db, double }) => {
        const { convert } = db.ledger;
        const [money, copy] = await convert(new Money(3), kept);
        copy.items.push(3);
        return [money instanceof Money, await double(money.cents)];
      },
    );
    expect([result, kept]).to.deep.equal([[true, 12], { items: [1] }]);
  });

  it('pass on the name, message, code, cause and stack of an error', async () => {
    const thrown = Object.assign(new Error('declined', { cause: new RangeError('limit') }), {
      name: 'CardError',
      code: 'E_CARD',
      retry() {},
    });
    const { result } = await called({ charge: () => Promise.reject(thrown) }, ({ charge }) => charge(), {
      attemptsMax: 1,
    });
    expect(result).to.include({
      name: 'CardError',
      message: 'declined',
      code: 'E_CARD',
      stack: thrown.stack,
    });
    expect(result.cause).to.be.instanceOf(RangeError);
  });

  it('receive signals that follow those of the step, with their reasons', async () => {
    const reasons: unknown[] = [];
    const wait = (early: AbortSignal, { signal }: { signal: AbortSignal }) => {
      signal.addEventListener('abort', () =>
        reasons.push(early.reason, signal.reason.code, currentActor()?.step),
      );
      return never();
    };
    await called({ wait }, (services, { signal }) => services.wait(AbortSignal.abort('early'), { signal }), {
      timeoutMs: 10,
      attemptsMax: 1,
    });
    expect(reasons).to.deep.equal(['early', 'SYNOD_ATTEMPT_TIMEOUT', 'call']);
  });

  for (const [title, code, text] of [
    ['a function', ({ mail }: Any) => mail.send({ done() {} }), 'was not called'],
    ['a stream', ({ mail }: Any) => mail.send(Readable.from([])), 'Readable'],
    ['a promise', ({ mail }: Any) => mail.send([Promise.resolve()]), 'Promise'],
    ['a property that is read', ({ mail }: Any) => `${mail.send}`, 'can only be called'],
  ] as const)
    it(`name the method, and cause no retry, for ${title}`, async () => {
      let count = 0;
      const { result } = await called({ mail: { send: () => ++count } }, code);
      expect([result.code, count]).to.deep.equal(['SYNOD_BAD_SERVICE_CALL', 0]);
      expect(result.message).to.include('services.mail.send').and.include(text);
    });

  it('return the data of an instance that holds functions, and can be bound', async () => {
    const found = Object.assign(new Money(1), { rows: [1], parsers: [() => {}] });
    const pool = {
      query: () => Object.setPrototypeOf({ ...found }, class Result {}.prototype),
      call: (text: string) => text,
    };
    const { result, warnings } = await called({ pool }, async ({ pool }) => [
      (await pool.query.bind(pool)()).rows,
      await pool.call.apply(pool, ['own']),
      await pool.call('too'),
    ]);
    expect([result, warnings]).to.deep.equal([[[1], 'own', 'too'], []]);
  });

  it('refuse to read a flag, and cause no retry if that error is wrapped', async () => {
    let attempts = 0;
    const { result } = await called({ mail: { settings: { isDry: false } } }, ({ mail }) => {
      try {
        return ++attempts && mail.settings.isDry;
      } catch (cause) {
        throw new Error('wrapped', { cause });
      }
    });
    expect([result.cause.code, attempts]).to.deep.equal(['SYNOD_BAD_SERVICE_CALL', 1]);
  });

  it('cannot be called between steps', async () => {
    const { failures } = await started(({ services }: Any) => services.ping(), {
      services: { ping: fails('called') },
    });
    expect(failures.map(({ code, message }) => [code, message.startsWith('services.ping ')])).to.deep.equal([
      ['SYNOD_BAD_STEP', true],
    ]);
  });

  it('reach a statechart through provide, and a function that is not exported', async () => {
    const inner = fromSteps(({ step, services }: Any) => step('ask', () => services.name()));
    const own = fromSteps(({ services }: Any) => services);
    const chart = setup({ actors: { first: fromPromise(never), inner } }).createMachine({
      initial: 'first',
      states: {
        first: { invoke: { src: 'first', onDone: 'second' } },
        second: { invoke: { src: 'inner', onDone: 'end' } },
        end: { type: 'final' },
      },
    });
    const provide = (_: undefined, { services }: Any) => ({
      chart: { actors: { first: fromPromise(() => services.name()) } },
      own: { services: 'own' },
    });
    const steps: unknown[] = [];
    await using system: Any = await createTestSystem({
      machines: { chart, own, provide },
      services: { name: () => steps.push(currentActor()!.step) },
    });
    await (await system.start('chart', { id: 'c' })).output();
    expect([steps, await (await system.start('own', { id: 'o' })).output()]).to.deep.equal([
      ['0.(machine).first', 'ask'],
      'own',
    ]);
  });

  it('may call the system', async () => {
    const other = fromSteps(({ sleep }) => sleep('pause', 1000).then(() => 'answer'));
    const ask = async () => (await system.start('other', { id: 'o' })).output();
    const { system, actor } = await started(
      ({ sleep, step, services }: Any) => sleep('first', 1).then(() => step('ask', () => services.ask())),
      {
        services: { ask },
        machines: { other },
      },
    );
    expect(await actor.output()).to.equal('answer');
  });

  it('interleave in a search for races', async () => {
    const claim = fromSteps(({ step, services }: Any) => step('claim', () => services.claim()));
    let owners = 0;
    const services = {
      async claim() {
        if (owners > 0) return;
        await interleave();
        owners += 1;
      },
    };
    const search = testRaces({ machines: { claim }, services }, async (system) => {
      owners = 0;
      await Promise.all(['a', 'b'].map(async (id) => (await system.start('claim', { id })).output()));
      expect(owners).to.equal(1);
    });
    expect((await rejectionOf(search)).code).to.equal('SYNOD_RACE_FOUND');
  });

  it('must be objects or functions', async () => {
    for (const services of [{ mail: undefined }, { url: 'text' }, new Map(), Promise.resolve({})])
      expect((await rejectionOf(started(never, { services }))).code).to.equal('SYNOD_BAD_OPTION');
  });
});

describe('currentActor', () => {
  const seen: string[] = [];
  const note = (place: string): void =>
    void seen.push(`${place}: ${Object.values(currentActor() ?? {}).join()}`);
  beforeEach(() => seen.splice(0));

  it('describes steps and services, and marks only the code that a function has run before', async () => {
    const { actor, system } = await started(
      async ({ step, receive, services }: Any) => {
        note('first');
        await step('call', ({ attempt }: Any) =>
          attempt === 1 ? fails('busy')() : services.note('service'),
        );
        const event = receive('go', { type: 'go' });
        note('second');
        await event;
        note('third');
      },
      { services: { note } },
    );
    actor.subscribe(() => currentActor() && note('subscriber'));
    await system.advance(5000);
    await system.crash();
    await actor.send({ type: 'go' });
    note('test');
    expect(seen).to.deep.equal([
      'first: run,1,,,false',
      'service: run,1,call,2,false',
      'second: run,1,,,false',
      'first: run,1,,,true',
      'second: run,1,,,true',
      'third: run,1,,,false',
      'test: ',
    ]);
  });

  it('describes actions and promises after their awaits, also in a search for races', async () => {
    const logic = (place: string) => fromPromise(() => interleave().then(() => note(place)));
    const chart = createMachine({
      entry: () => note('action'),
      invoke: [
        { id: 'plain', src: logic('promise') },
        { id: 'retried', src: withRetry(logic('attempt')), onDone: { actions: () => note('done') } },
      ],
    });
    await testRaces({ machines: { chart }, runs: 5 }, async (system) => {
      for (const id of ['a', 'b']) await system.start('chart', { id });
      await system.advance(5000);
    });
    expect([...new Set(seen)]).to.have.members(
      ['a', 'b'].flatMap((id) => [
        `action: chart,${id},,,false`,
        `promise: chart,${id},plain,1,false`,
        `attempt: chart,${id},retried,1,false`,
        `done: chart,${id},,,false`,
      ]),
    );
  });
});

describe('onAttemptFailed', () => {
  it('receives each failed attempt with its cause, and describe has the stack', async () => {
    const reports: unknown[] = [];
    const throwing = () => Promise.reject(new Error('down', { cause: 'dns' }));
    const chart = createMachine({
      invoke: {
        id: 'ping',
        src: withRetry(fromPromise(never), { timeoutMs: 5, attemptsMax: 1 }),
        onError: {},
      },
    });
    const { actor, system } = await started(
      ({ step }) => step('mail', throwing, { id: 7, attemptsMax: 2 }).catch(() => {}),
      {
        machines: { chart },
        onAttemptFailed: ({ id }: Any, error: Any, attempt: object) =>
          reports.push([id, error.cause ?? error.code, ...Object.values(attempt)]),
      },
    );
    const { steps, invocations } = await actor.describe();
    for (const { lastError } of [steps[0], invocations[0]])
      expect(lastError.stack).to.match(/^Error: down\n +at .*services\.test\./);
    await actor.output();
    await system.start('chart', { id: 'c' });
    await system.advance(10);
    expect(reports).to.deep.equal([
      ['1', 'dns', 'mail', 1, true],
      ['1', 'dns', 'mail', 2, false],
      ['c', 'SYNOD_ATTEMPT_TIMEOUT', 'ping', 1, false],
    ]);
  });

  it('ignores a step that obeys a cancellation', async () => {
    const reports: unknown[] = [];
    const obey = ({ signal }: Any) =>
      new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
    const { actor, value } = await started(({ step }) => step('work', obey), {
      onAttemptFailed: () => reports.push(1),
    });
    await actor.cancel();
    expect([await value(), reports]).to.deep.equal(['cancelled', []]);
  });

  it('drops reports while it lags, and names their number', async () => {
    const ends: (() => void)[] = [];
    const { actor, system, warnings } = await started(
      ({ step }) =>
        step('work', fails('x'.repeat(30_000)), { attemptsMax: 400, backOffMs: 0 }).catch(() => {}),
      { onAttemptFailed: () => new Promise<void>((resolve) => ends.push(resolve)) },
    );
    await actor.output();
    expect(warnings.splice(0).map(({ code }) => code)).to.deep.equal(['SYNOD_REPORTS_DROPPED']);
    for (const end of ends) end();
    await system.advance(0);
    expect(ends.length).to.be.within(200, 399);
    expect(warnings.map(({ message }) => Number.parseInt(message, 10))).to.deep.equal([400 - ends.length]);
  });
});

describe('setState', () => {
  it('publishes copies, and nothing in a replay', async () => {
    let loads = 0;
    const { actor, system } = await started(async ({ setState, receive }) => {
      const state = { round: 0, load: ++loads };
      await receive('go', { type: 'go' });
      for (state.round = 1; state.round < 3; state.round++) {
        setState(state);
        state.load = loads;
        await receive('go', { type: 'go' });
      }
      setState('end');
    });
    expect((await actor.getSnapshot()).context).to.not.have.property('state');
    const states: unknown[] = [];
    for (let round = 0; round < 3; round++) {
      await actor.send({ type: 'go' });
      await system.crash();
      states.push((await actor.getSnapshot()).context.state);
    }
    expect(states).to.deep.equal([{ round: 1, load: 1 }, { round: 2, load: 2 }, 'end']);
  });

  it('returns to the state before a failure in a retry', async () => {
    let attempts = 0;
    const { actor } = await started(async ({ setState, step }) => {
      setState('charging');
      await step('charge', () => (++attempts === 1 ? fails('down')() : never()), { attemptsMax: 1 }).finally(
        () => setState('over'),
      );
    });
    await actor.retry();
    expect((await actor.getSnapshot()).context.state).to.equal('charging');
  });

  it('throws inside a step', async () => {
    const { failures } = await started(({ setState, step }) => step('work', () => setState(1)));
    expect(failures.map(({ code }) => code)).to.deep.equal(['SYNOD_BAD_STEP']);
  });
});

describe('a function that reads web streams between its steps', () => {
  it('continues after their `nextTick` callbacks', async () => {
    const { actor, system } = await started(async ({ sleep }) => {
      let stream = new ReadableStream({ start: (controller) => controller.close() });
      for (let stage = 0; stage < 4; stage++) [stream] = stream.tee();
      await stream.getReader().read();
      await sleep('pause', DAY_MS);
      return 'done';
    });
    await system.crash();
    expect((await system.count({ isStranded: true })).total).to.equal(0);
    expect(await actor.output({ timeoutMs: 2 * DAY_MS })).to.equal('done');
  });
});
