import { deepStrictEqual, notStrictEqual, ok, strictEqual, throws } from 'node:assert/strict';
import { inspect } from 'node:util';
import { runInNewContext } from 'node:vm';
import { createActor, createMachine } from 'xstate';
import { ClosedError, SynodError } from '../../../../../actors/support/errors.ts';
import { checkOption } from '../../../../../actors/support/options.ts';
import {
  CODECS_RULE,
  type Codec,
  DataCodec,
  type DataLoss,
  formatPath,
  hasReferences,
} from '../../../../../src/durable/data/codec/data-codec.ts';
import { RemoteActor } from '../../../../../src/durable/logic/remote-actor.ts';

class Amount {
  readonly cents: unknown;
  constructor(cents: unknown) {
    this.cents = cents;
  }
}
class Wrapper extends Amount {
  toJSON(): unknown {
    return this.cents;
  }
}
class HttpError extends RangeError {
  override readonly name = 'HttpError';
  readonly status = 404;
}
class List extends Array<number> {}
class Tags extends Set<number> {}
class Registry extends Map<number, number> {}
class Day extends Date {}

const amountCodec: Codec<Amount, unknown[]> = {
  test: (value) => value instanceof Amount,
  encode: (amount) => [amount.cents],
  decode: ([cents]) => new Amount(cents),
};
const plain = new DataCodec();
const withAmount = new DataCodec({ amount: amountCodec });

function roundTrip<Value>(value: Value, codec = plain): { back: Value; losses: DataLoss[] } {
  const losses: DataLoss[] = [];
  return { back: codec.unpack(codec.pack(value, (loss) => losses.push(loss))) as Value, losses };
}

function expectRoundTrip<Value>(value: Value, codec = plain): Value {
  const { back: restored, losses } = roundTrip(value, codec);
  deepStrictEqual(losses, []);
  deepStrictEqual(restored, value);
  return restored;
}

function range(length: number): number[] {
  return Array.from({ length }, (_, index) => index);
}

function withHoles(length: number, fields: object): unknown[] {
  return Object.assign([], { length }, fields);
}

const ODD_STRINGS = [
  '',
  '\ud800',
  'a\udc00b',
  `${'é'.repeat(99)}\ud800`,
  '\ufeff',
  `\ufeff${'x'.repeat(99)}`,
  '😀',
];
const ODD_KEYS = ['__proto__', 'constructor', 'toJSON', 'hasOwnProperty', ...ODD_STRINGS];
const VIEWS = [Int8Array, Uint8Array, Uint8ClampedArray, Int16Array, Uint16Array, Int32Array, Uint32Array];

const EXACT: Readonly<Record<string, unknown>> = {
  undefined: undefined,
  numbers: [-0, 0, Number.NaN, -Infinity, -1.5, 2 ** 53, 2 ** 32, ...range(200).map((n) => n - 70)],
  BigInts: [0n, -1n, 2n ** 63n, -(2n ** 63n), -(2n ** 63n) - 1n, 7n ** 50_000n],
  'strings with lone surrogates or a byte order mark': ODD_STRINGS,
  'objects with unusual keys': range(5).map(() => Object.fromEntries(ODD_KEYS.map((key) => [key, { key }]))),
  'an object without a prototype': Object.assign(Object.create(null), { b: 1, a: 2 }),
  'sparse arrays': [withHoles(3, { 1: undefined }), withHoles(5, {}), withHoles(2, { 0: 1, name: 2 })],
  'an array with named properties': /(?<x>a)/.exec('ba'),
  'an object with 120,000 fields': Object.fromEntries(range(120_000).map((n) => [`k${n}`, n])),
  'objects with thousands of different shapes': range(10_000).map((n) => ({ [`k${n % 5000}`]: n })),
  'Map and Set': [
    new Map<unknown, unknown>([
      [{ a: 1 }, new Set([-1, {}])],
      [-2, undefined],
    ]),
    new Map(),
    new Set(),
  ],
  dates: [new Date(0), new Date(-1), new Date(8.64e15), new Date(-8.64e15)],
  'a RegExp': Object.assign(/a\/b/gu, { lastIndex: 2 }),
  'boxed primitives': [Object('ab'), Object(-0), Object(false), Object(2n ** 70n)],
  'typed arrays': [...VIEWS, Float16Array, Float32Array, Float64Array, BigInt64Array, BigUint64Array].map(
    (View) => new View(Uint8Array.from(range(32)).buffer, 8, 2),
  ),
  'Buffers, ArrayBuffers and DataViews': [
    Buffer.from('abc'),
    Buffer.alloc(0),
    Buffer.alloc(9000, 1),
    new ArrayBuffer(3),
    new DataView(Uint8Array.of(1, 2).buffer),
  ],
  'a URL': new URL('https://example.com/a?b#c'),
  'built-in errors': [
    new Error(),
    new TypeError('m', { cause: new URIError('c') }),
    new AggregateError([new Error('a')], 'm'),
  ],
  'an error with custom properties': Object.assign(new Error('m'), {
    errors: { email: ['taken'] },
    code: 'E',
    at: new Date(1),
  }),
  'a SynodError': new SynodError('SYNOD_CLOSED', 'm'),
  'an object with the keys of an actor': { sessionId: 1, send: 2, ref: 3, system: 4 },
};

const LOSSES: readonly (readonly [value: unknown, what: string, becomes: string, back: unknown])[] = [
  [() => 1, 'a function', 'undefined', undefined],
  [Symbol('s'), 'a symbol', 'undefined', undefined],
  [new Amount(1), 'an instance of Amount', 'a plain object', { cents: 1 }],
  [new Wrapper([1]), 'an instance of Wrapper', 'the result of its toJSON()', [1]],
  [new WeakMap(), 'an instance of WeakMap', 'a plain object', {}],
  [
    Object.assign(Promise.resolve(), { [Symbol('async_id')]: 1 }),
    'an instance of Promise',
    'a plain object',
    {},
  ],
  [List.of(1), 'an instance of List', 'an array', [1]],
  [new Tags([1]), 'an instance of Tags', 'an instance of Set', new Set([1])],
  [new Day(5), 'an instance of Day', 'an instance of Date', new Date(5)],
  [new Registry([[1, 2]]), 'an instance of Registry', 'a plain object', {}],
  [{ a: 1, [Symbol('s')]: 2 }, 'a property with the key Symbol(s)', 'undefined', { a: 1 }],
  [createActor(createMachine({})), 'an actor that is not part of the actor system', 'undefined', undefined],
  [
    new HttpError('m'),
    'an instance of HttpError',
    'an instance of RangeError',
    Object.assign(new RangeError('m'), { name: 'HttpError', status: 404 }),
  ],
];

describe('DataCodec', () => {
  for (const [title, value] of Object.entries(EXACT)) {
    it(`restores ${title}`, () => {
      // Comparing the output of inspect also checks key order, and an error's stack, cause and errors.
      strictEqual(inspect(expectRoundTrip(value), { depth: 9 }), inspect(value, { depth: 9 }));
    });
  }

  for (const [value, what, becomes, expected] of LOSSES) {
    it(`reports that ${what} becomes ${becomes}`, () => {
      const shared = {};
      const { back: restored, losses } = roundTrip({ items: [value, shared, shared] });
      deepStrictEqual(
        losses.map(({ part: _, lacks: __, ...loss }) => loss),
        [{ path: ['items', 0], what, becomes, wasAccepted: what !== 'a symbol' }],
      );
      deepStrictEqual(restored, { items: [expected, {}, {}] });
      strictEqual(restored.items[1], restored.items[2]);
    });
  }

  it('restores an invalid date, a very long sparse array and a detached buffer', () => {
    const detached = new Uint8Array(8);
    structuredClone(detached, { transfer: [detached.buffer] });
    const { back: restored } = roundTrip([
      new Date(Number.NaN),
      withHoles(2 ** 32 - 1, { 7: 1 }),
      detached,
    ] as const);
    ok(Number.isNaN(restored[0].getTime()));
    deepStrictEqual(
      [restored[1].length, Object.keys(restored[1]), restored[2].length],
      [2 ** 32 - 1, ['7'], 0],
    );
  });

  it('preserves shared references and cycles', () => {
    const root = {
      many: range(50).map(() => new Date(0)),
      map: new Map(),
      set: new Set(),
      error: new Error('m'),
    };
    root.map.set(root, root.map);
    root.set.add(root.set).add(root.many[0]).add(root.many[49]);
    root.error.cause = root.error;
    const { back: restored } = roundTrip(root);
    strictEqual(restored.map.get(restored), restored.map);
    ok(
      restored.set.has(restored.set) &&
        restored.set.has(restored.many[0]) &&
        restored.set.has(restored.many[49]),
    );
    strictEqual(restored.error.cause, restored.error);
  });

  it('restores values from another realm as values of the current realm', () => {
    const source =
      '({ a: [1], b: new Map([[1, new Set()]]), c: new Date(1), d: /a/, e: new TypeError("m"), f: Int8Array.of(1) })';
    const { back: restored, losses } = roundTrip(runInNewContext(source));
    deepStrictEqual(losses, []);
    deepStrictEqual(restored, {
      a: [1],
      b: new Map([[1, new Set()]]),
      c: new Date(1),
      d: /a/,
      e: new TypeError('m'),
      f: Int8Array.of(1),
    });
  });

  it('stores real and fake dates without a loss while fake timers replace Date', () => {
    const RealDate = Date;
    const dates = [new Date(1)];
    // Imitates @sinonjs/fake-timers.
    globalThis.Date = class ClockDate extends RealDate {
      static readonly isFake = true;
    } as unknown as DateConstructor;
    try {
      dates.push(new Date(2));
      const { back: restored, losses } = roundTrip(dates);
      deepStrictEqual(losses, []);
      deepStrictEqual(restored, [new Date(1), new Date(2)]);
    } finally {
      globalThis.Date = RealDate;
    }
  });

  it('restores binaries with their original class and their own memory, whatever the type of the source buffer', () => {
    for (const size of [1, 9000]) {
      const value = [Buffer.alloc(size, 1), new Uint8Array(size).fill(2)];
      const packed = plain.pack(value);
      strictEqual(packed.buffer.byteLength, packed.byteLength);
      for (const bytes of [Buffer.from(packed), Uint8Array.of(0, ...packed).subarray(1)]) {
        const restored = plain.unpack(bytes);
        bytes.fill(0);
        expectRoundTrip('overwrites internal buffers');
        deepStrictEqual(restored, value);
      }
    }
  });

  it('keeps the name and message of a DOMException', () => {
    const { back: restored, losses } = roundTrip(new DOMException('m', 'AbortError'));
    ok(restored instanceof DOMException);
    deepStrictEqual([restored.name, restored.message, losses], ['AbortError', 'm', []]);
  });

  it('restores a subclass of SynodError as a SynodError without reporting a loss', () => {
    const { back: restored, losses } = roundTrip(new ClosedError('x'));
    ok(restored instanceof SynodError);
    deepStrictEqual([restored.name, restored.code, losses], ['ClosedError', 'SYNOD_CLOSED', []]);
  });

  it('drops instances inside the properties of an error, but not inside its cause', () => {
    const error = Object.assign(new Error('m', { cause: new Amount(1) }), {
      request: { id: 1, socket: new Wrapper(2) },
    });
    const { back: restored, losses } = roundTrip(error);
    deepStrictEqual([restored.cause, restored.request], [{ cents: 1 }, { id: 1, socket: undefined }]);
    deepStrictEqual(
      losses.map(({ path }) => formatPath(path)),
      ['cause', 'request.socket'],
    );
  });

  it('restores actor references, and tracks which values contain them', () => {
    class Handle extends RemoteActor {}
    const { back: restored, losses } = roundTrip({ to: new Handle('m', 'i', ['c']) });
    deepStrictEqual([restored, losses], [{ to: new RemoteActor('m', 'i', ['c']) }, []]);
    ok(hasReferences(restored));
    ok(!hasReferences(expectRoundTrip({ machine: 'm', id: 'i', path: [] })));
  });

  it('terminates on a cycle through toJSON', () => {
    class Link {
      toJSON(): object {
        return { next: this };
      }
    }
    const restored = roundTrip<object>(new Link()).back as { next: unknown };
    strictEqual(restored.next, restored);
  });

  it('restores 100,000 levels of nesting, and rejects deeper values with their path', () => {
    type Chain = { next: Chain } | null;
    let chain: Chain = null;
    for (let level = 0; level < 100_000; level++) chain = { next: chain };
    let depth = 0;
    for (let link = roundTrip<Chain>(chain).back; link !== null; link = link.next) depth++;
    strictEqual(depth, 100_000);
    throws(() => plain.pack({ chain }), /chain\.next\.next.* nested more than 100000 levels/);
  });

  it('rejects a toJSON method that generates instances endlessly', () => {
    class Endless {
      toJSON(): unknown {
        return [new Endless()];
      }
    }
    throws(() => roundTrip(new Endless()), /nested more than/);
  });

  it('names the path of a getter that throws', () => {
    const value = {
      get total(): never {
        throw new Error('no');
      },
    };
    throws(() => plain.pack({ items: [value] }), { message: 'items[0].total cannot be saved: no' });
  });

  it('rethrows an error from onLoss unchanged, and remains usable afterwards', () => {
    const error = new Error('stop');
    const reject = (): never => {
      throw error;
    };
    throws(
      () => plain.pack([Symbol()], reject),
      (thrown) => thrown === error,
    );
    expectRoundTrip({ a: 1 });
  });

  it('packs a known value into the expected bytes', () => {
    strictEqual(Buffer.from(plain.pack({ a: [-1] })).toString('hex'), 'c198fa0001a161f801ffff');
  });

  describe('with codecs', () => {
    it('restores nested and shared instances, including inside errors', () => {
      const amount = new Amount(new Amount(5n));
      const restored = expectRoundTrip(
        [amount, amount, Object.assign(new Error('m'), { amount })],
        withAmount,
      );
      strictEqual(restored[0], restored[1]);
      notStrictEqual(restored[0], amount);
    });

    it('reports a cycle that leads back to the encoded instance', () => {
      const inner: unknown[] = [];
      inner.push(new Amount(inner));
      const { back: restored, losses } = roundTrip(inner[0], withAmount);
      deepStrictEqual([restored, losses.length], [new Amount([undefined]), 1]);
    });

    it('rejects data from an unknown codec unless isLenient is set', () => {
      const bytes = withAmount.pack({ price: new Amount(5) });
      throws(() => plain.unpack(bytes), /codec "amount"/);
      deepStrictEqual(new DataCodec({}, { isLenient: true }).unpack(bytes), { price: [5] });
    });

    it('rejects an invalid codec and names the invalid entry', () => {
      checkOption(CODECS_RULE, { amount: amountCodec }, 'codecs');
      throws(() => checkOption(CODECS_RULE, { a: undefined }, 'codecs'), /codecs\.a:/);
      throws(
        () => checkOption(CODECS_RULE, { a: { ...amountCodec, decode: 1 } }, 'codecs'),
        /codecs\.a\.decode:/,
      );
    });
  });
});

describe('formatPath', () => {
  it('formats a path in JavaScript syntax', () => {
    strictEqual(formatPath(['context', 'items', 3, 'odd key']), 'context.items[3]["odd key"]');
  });
});
