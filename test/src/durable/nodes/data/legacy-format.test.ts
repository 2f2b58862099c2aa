import { deepStrictEqual, ok, strictEqual } from 'node:assert/strict';
import { SynodError } from '../../../../../actors/support/errors.ts';
import { DataCodec, hasReferences } from '../../../../../src/durable/data/codec/data-codec.ts';
import { RemoteActor } from '../../../../../src/durable/logic/remote-actor.ts';

const codec = new DataCodec();
const cycle: Record<string, unknown> = { n: 1 };
cycle.self = cycle;

/** These bytes were written by an earlier release and must never be regenerated. */
const CASES: readonly (readonly [title: string, hex: string, expected: unknown])[] = [
  ['records', '93d4724091a161014002d4724191a162d40000', [{ a: 1 }, { a: 2 }, { b: undefined }]],
  [
    'built-in classes',
    '95810102d473009101d7ff7735940000000001d4780092a161a167d84200000000000000400000000000000000',
    [new Map([[1, 2]]), new Set([1]), new Date(1500), /a/g, 2n ** 70n],
  ],
  ['binaries', '93c4020102c702740103c7037403fcff', [Buffer.of(1, 2), Uint8Array.of(3), Int16Array.of(-4)]],
  ['a cycle', 'd66900000001d4724092a16ea473656c6601d67000000001', cycle],
  [
    'an array of separately packed parts',
    'dd00000004d4724091a16101d66900000001d4724092a16ea473656c6601d67000000001d4724091a16202d66900000001d4724092a16ea473656c6601d67000000001',
    [{ a: 1 }, cycle, { b: 2 }, cycle],
  ],
  [
    'an error',
    'd4550096a9547970654572726f72a16da17301d40000d4724091a4636f6465a145',
    Object.assign(new TypeError('m', { cause: 1 }), { code: 'E' }),
  ],
  [
    'an AggregateError',
    'd4550096ae4167677265676174654572726f72a16da173d400009101d4724090',
    new AggregateError([1], 'm'),
  ],
  [
    'an error whose `errors` is an object',
    'd4550096a54572726f72a16da173d40000d4724091a5656d61696ca574616b656ed4724190',
    Object.assign(new Error('m'), { errors: { email: 'taken' } }),
  ],
  [
    'an error whose `errors` is null',
    'd4550096a54572726f72a16da173d40000c0d4724091a66572726f7273c0',
    Object.assign(new Error('m'), { errors: null }),
  ],
  [
    'a SynodError',
    'd4530094ac53594e4f445f434c4f534544ab436c6f7365644572726f72a16da173',
    Object.assign(new SynodError('SYNOD_CLOSED', 'm'), { name: 'ClosedError' }),
  ],
];

describe('DataCodec with the legacy format', () => {
  for (const [title, hex, expected] of CASES) {
    it(`reads ${title}`, () => {
      const bytes = new Uint8Array(Buffer.from(hex, 'hex'));
      const value = codec.unpack(bytes);
      bytes.fill(0);
      deepStrictEqual(value, expected);
      if (value instanceof Error) strictEqual(value.stack, 's');
      ok(!hasReferences(value as object));
    });
  }

  it('reads a reference to an actor', () => {
    const value = codec.unpack(Buffer.from('d4724091a2746fd4540093a16da169a163', 'hex'));
    deepStrictEqual(value, { to: new RemoteActor('m', 'i', ['c']) });
    ok(hasReferences(value as object));
  });
});
