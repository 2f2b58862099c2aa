import { AsyncLocalStorage } from 'node:async_hooks';
import { PassThrough } from 'node:stream';
import { inspect, types } from 'node:util';
import { expect } from 'chai';
import { pino } from 'pino';
import { createMachine, fromPromise } from 'xstate';
import { currentActor, fromSteps, withRetry } from '../../../../src/durable/logic/index.ts';
import fc from '../../../fast-check.ts';
import { type Any, fails, started } from '../functions/harness.ts';
import { testRaces } from '../testing/patient.ts';

const REFUSED = 'SYNOD_BAD_SERVICE_CALL';

/** Runs one step with a service that records its arguments. An unhandled rejection would fail the actor. */
async function called(code: (query: Any) => unknown, { returns, ...options }: Any = {}) {
  const calls: Any[][] = [];
  const query = (...values: unknown[]) => calls.push(values) && returns;
  const { actor, system, warnings } = await started(
    async ({ step, sleep, services }) => {
      const result = await step('call', () => code(services.query)).catch((error) => error);
      await sleep('afterwards', 1);
      return result;
    },
    { services: { query }, ...options },
  );
  const result = await actor.output({ timeoutMs: 60_000 });
  await system.close();
  return { result, calls, warnings };
}

describe('the pending result of a service', () => {
  interface Call {
    nested: { call: Call; wrap: (part: unknown) => unknown }[];
    chained: Call[][];
    isCopyable: boolean;
  }
  class Holder {
    part: unknown;
  }
  const wrap = fc.constantFrom<(part: unknown) => unknown>(
    (part) => part,
    (part) => [{ part }],
    (part) => ({ [Symbol('or')]: part }),
    (part) => new Map([[1, new Set([part])]]),
    (part) => Object.assign(new Holder(), { part }),
  );
  const few = <Item>(item: fc.Arbitrary<Item>) => fc.oneof(fc.constant([]), fc.array(item, { maxLength: 2 }));
  const callOfDepth = (depth: number): fc.Arbitrary<Call> =>
    fc.record({
      nested: depth === 0 ? fc.constant([]) : few(fc.record({ call: callOfDepth(depth - 1), wrap })),
      chained: few(depth === 0 ? fc.constant([]) : few(callOfDepth(depth - 1))),
      isCopyable: fc.nat(5).map(Boolean),
    });

  function evaluate(query: Any, { nested, chained, isCopyable }: Call, label: unknown = 'part'): Any {
    const first = query(
      isCopyable ? label : Symbol(),
      ...nested.map(({ call, wrap }) => wrap(evaluate(query, call))),
    );
    return chained.reduce((link, parts) => link.not.where(parts.map((part) => evaluate(query, part))), first);
  }

  it('withdraws every part of a chained or nested expression, while the calls around it run in order', async () => {
    const property = fc.property(fc.array(callOfDepth(2), { minLength: 4 }), async (program) => {
      const { result, calls, warnings } = await called((query) =>
        Promise.all(
          program.map((call, index) =>
            evaluate(query, call, index).then(
              () => index,
              ({ code }: Any) => code,
            ),
          ),
        ),
      );
      const expected = program.map(({ nested, chained, isCopyable }, index) =>
        isCopyable && nested.length + chained.length === 0 ? index : REFUSED,
      );
      expect(result).to.deep.equal(expected);
      expect(calls.flat()).to.deep.equal(expected.filter((each) => each !== REFUSED));
      expect(warnings.map(({ code }) => code)).to.not.include(REFUSED);
    });
    await fc.assert(property, { numRuns: 25 });
  });

  for (const [title, use] of Object.entries<(pending: Any, query: Any) => unknown>({
    'a chained method': (pending) => pending.where(),
    toString: (pending: Any) => pending.toString(),
    async 'a loop'(pending) {
      for await (const _ of pending);
    },
    'an awaited property': (pending) => pending.rows,
    'another call': (pending, query) => query(pending),
  })) {
    it(`names the remedy for ${title}`, async () => {
      const { result, calls } = await called((query) => use(query(), query));
      expect(result.message).to.include('was withdrawn').and.include('a method of your own');
      expect(calls).to.deep.equal([]);
    });

    it(`says that the call may have run if ${title} comes too late`, async () => {
      const { result, calls } = await called(async (query) => {
        const pending = query();
        await undefined;
        return use(pending, query);
      });
      expect(result.message).to.include('may have run').and.not.include('withdrawn');
      expect(calls).to.have.length(1);
    });
  }

  it('is withdrawn even if the argument of a chained method throws or awaits', async () => {
    for (const code of [
      (query: Any) => query().where(fails('no id')()),
      async (query: Any) => query().where(await 1),
    ]) {
      const { result, calls } = await called(code);
      expect([result.code, calls]).to.deep.equal([REFUSED, []]);
    }
  });

  it('says that the calls behind other promises may have run', async () => {
    const { result, calls } = await called((query) => query([query(1).then(String), query(2)]));
    expect(result.message).to.include('may have run');
    expect(calls).to.deep.equal([[1]]);
  });

  it('is undefined if a stream returns itself', async () => {
    const services = { query: new PassThrough() };
    expect((await called((stream) => stream.end('line'), { services })).result).to.equal(undefined);
  });

  it('fails an attempt that never awaits its refusal', async () => {
    const { result, calls, warnings } = await called((query) => void query().run());
    expect([result.code, warnings.map(({ code }) => code), calls]).to.deep.equal([REFUSED, [REFUSED], []]);
  });

  it('can be inspected, and belongs to a call with the arguments of that instant', async () => {
    const { result, calls } = await called(async (query) => {
      const filter = { id: 1 };
      const pending = query(filter);
      filter.id = 2;
      pino({}, { write() {} }).info(pending);
      expect(() => expect(pending).to.deep.equal({})).to.throw('Promise');
      query(filter);
      const seen = [
        types.isPromise(pending),
        inspect(pending).slice(0, 9),
        JSON.stringify(pending),
        `${pending}`,
      ];
      await pending.finally(() => {});
      pending.cancel?.();
      return seen;
    });
    expect(result).to.deep.equal([true, 'Promise {', '{}', '[object Promise]']);
    expect(calls.flat()).to.deep.equal([{ id: 1 }, { id: 2 }]);
  });
});

describe('the values in a call of a service', () => {
  class Marker {
    toString() {
      return 'null';
    }
  }
  class Literal extends Marker {
    text = 'now()';
  }

  for (const [title, value] of Object.entries({
    'a symbol': Symbol('all'),
    'a symbol in a property of an array': Object.assign([], { mode: Symbol() }),
    'a symbol key': { [Symbol('or')]: [] },
    'a symbol key of an instance': Object.assign(new Literal(), { [Symbol()]: 1 }),
    'an instance with only inherited methods': new (class extends Marker {})(),
    'an instance with private state': new URLSearchParams('id=1'),
  }))
    it(`cannot include ${title}`, async () => {
      const { result, calls } = await called((query) => query({ where: value }));
      expect(result.message).to.include('was not called').and.include('[0].where');
      expect(calls).to.deep.equal([]);
    });

  it('can include other instances only with `strictData: false`', async () => {
    const code = (query: Any) => query(new Literal(), new (class Empty {})());
    const [lenient, strict] = [await called(code, { strictData: false }), await called(code)];
    expect([lenient.calls, lenient.warnings]).to.deep.equal([[[{ text: 'now()' }, {}]], []]);
    expect([strict.result.code, strict.calls]).to.deep.equal([REFUSED, []]);
  });

  it('become plain data in a result if they are instances with only enumerable fields', async () => {
    const rows = Object.assign(class Rows extends Array {}.of(new Literal()), { parse() {} });
    const { result, warnings } = await called(async (query) => [...(await query())], { returns: rows });
    expect([result, warnings]).to.deep.equal([[{ text: 'now()' }], []]);
  });

  it('cause no second call if a codec cannot decode the result', async () => {
    const codecs = {
      marker: { test: (value: unknown) => value instanceof Marker, encode: String, decode: fails('bug') },
    };
    let calls = 0;
    const { failures } = await started(
      ({ step, services }) => step('call', () => services.query().catch(() => 'declined')),
      { services: { query: () => ++calls && new Marker() }, machines: { codecs } },
    );
    expect(failures[0].message).to.include('was called, but its result is lost');
    expect(calls).to.equal(1);
  });

  it('keep the raw strings of a template, also inside an object', async () => {
    const fragment = (strings: TemplateStringsArray) => ({ strings });
    const { calls } = await called((query) => query`a\n${fragment`\d`}`);
    const [strings, inner] = calls[0]!;
    expect([Object.values(strings), strings.raw, inner.strings.raw]).to.deep.equal([
      ['a\n', ''],
      ['a\\n', ''],
      ['\\d'],
    ]);
  });

  it('can include any error', async () => {
    class HttpError extends Error {
      config = { url: '/hook', validate() {}, body: new ReadableStream(), [Symbol()]: Symbol() };
      body = 'x'.repeat(6_000_000);
    }
    const create = () =>
      Object.defineProperty(new HttpError('503'), 'bad', { get: fails('bug'), enumerable: true });
    const { calls, warnings } = await called((query) => query([create(), create(), create()]));
    expect(calls[0]![0].map(({ message, config }: Any) => message + config.url)).to.deep.equal(
      Array(3).fill('503/hook'),
    );
    expect(warnings).to.deep.equal([]);
  });
});

describe('a lazy result', () => {
  it('starts in the context of its call in a step, in withRetry and in a service', async () => {
    const tenant = new AsyncLocalStorage<string>();
    const seen = new Set<unknown>();
    const lazy = (read = () => currentActor()?.step): Any => ({
      // biome-ignore lint/suspicious/noThenProperty: a lazy query
      then: (resolve: Any) => resolve(void seen.add(read())),
    });
    const job = fromSteps(async ({ step, services }: Any) => {
      await tenant.run('acme', () =>
        step('own', () => lazy(() => `${tenant.getStore()} ${currentActor()?.step}`)),
      );
      await step('served', () => services.lazy());
    });
    const chart = createMachine({ invoke: { id: 'retried', src: withRetry(fromPromise(() => lazy())) } });
    await testRaces({ machines: { job, chart }, services: { lazy }, runs: 3 }, async (system: Any) => {
      for (const machine of ['job', 'chart']) await system.start(machine, { id: '1' });
      await system.advance(60_000);
    });
    expect([...seen]).to.have.members(['acme own', 'served', 'retried']);
  });
});
