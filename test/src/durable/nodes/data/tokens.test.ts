import { deepStrictEqual, strictEqual, throws } from 'node:assert/strict';
import { Packr } from 'msgpackr/pack';
import { DataCodec } from '../../../../../src/durable/data/codec/data-codec.ts';
import { ARRAY, BINARY, FORMAT_BYTE } from '../../../../../src/durable/data/codec/tags.ts';

const codec = new DataCodec();
const packr = new Packr({ useRecords: false, encodeUndefinedAsNil: false });
const SIZES = [0, 1, 10, 11, 15, 16, 31, 32, 85, 86, 127, 128, 255, 256, 4096, 21_846, 65_535, 65_536];

/** Asserts that a value has the bytes of earlier releases, which encoded its tokens with msgpackr. */
function expectTokens(value: unknown, tokens: readonly unknown[]): void {
  const expected = new Uint8Array(Buffer.concat([Buffer.of(FORMAT_BYTE), packr.pack(tokens)]));
  deepStrictEqual(codec.pack(value), expected);
  deepStrictEqual(codec.unpack(expected), value);
}

describe('the tokens of packed data', () => {
  it('encodes numbers and constants as msgpackr does', () => {
    const powers = [7, 8, 15, 16, 31, 32, 53].flatMap((bits) => [2 ** bits - 1, 2 ** bits, 2 ** bits + 1]);
    const numbers = [0, 0.5, Number.POSITIVE_INFINITY, Number.NaN, -33, ...powers, ...powers.map((n) => -n)];
    for (const value of [...numbers, 0n, -(2n ** 63n), 2n ** 63n - 1n, true, false, null, undefined])
      expectTokens(value, [value]);
  });

  it('encodes strings, binaries and arrays of every header size as msgpackr does', () => {
    for (const size of SIZES) {
      for (const unit of ['a', 'é', '€', '😀']) expectTokens(unit.repeat(size), [unit.repeat(size)]);
      expectTokens(Buffer.alloc(size, 7), [BINARY, 'Buffer', Buffer.alloc(size, 7)]);
      const items = new Array(Math.max(0, size - 2)).fill(1);
      expectTokens(items, [ARRAY, items.length, ...items]);
    }
  });

  it('restores many strings of mixed lengths and alphabets', () => {
    const strings = Array.from({ length: 600 }, (_, n) => `${n}`.padEnd(n % 300, n % 7 === 0 ? 'é' : 'abc'));
    expectTokens(strings, [ARRAY, strings.length, ...strings]);
  });

  it('rejects data that is truncated or has trailing bytes', () => {
    const bytes = codec.pack({ text: 'a'.repeat(40), list: [1.5, 300, undefined], data: Buffer.of(1) });
    for (let end = 1; end < bytes.length; end++)
      throws(() => codec.unpack(bytes.subarray(0, end)), RangeError);
    throws(() => codec.unpack(Uint8Array.of(...bytes, 0)), RangeError);
  });

  it('allows a codec to pack and unpack another value', () => {
    const nested = new DataCodec({
      set: {
        test: (value) => value instanceof Set,
        encode: (value: Set<unknown>) => codec.pack([...value]),
        decode: (bytes: Uint8Array) => new Set(codec.unpack(bytes) as unknown[]),
      },
    });
    const value = ['before', new Set(['a'.repeat(100)]), 'after'];
    deepStrictEqual(nested.unpack(nested.pack(value)), value);
  });

  it('restores many objects of one shape, whatever their keys and children', () => {
    for (const key of [
      'a',
      'é'.repeat(20),
      '0',
      '__proto__',
      'constructor',
      '"}; throw 1; ({"',
      '\\\u2028',
      '\ud800',
    ]) {
      const items: object[] = [];
      for (let n = 0; n < 300; n++) items.push({ n, [key]: n % 2 === 0 ? n : items, last: 'z' });
      const restored = codec.unpack(codec.pack(items)) as Record<string, unknown>[];
      deepStrictEqual(restored, items);
      deepStrictEqual(restored.map(Object.keys), items.map(Object.keys));
      strictEqual(restored[299]![key], restored);
    }
  });
});
