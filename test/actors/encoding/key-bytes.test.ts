import { expect } from 'chai';
import {
  boundsBelow,
  encodeKey,
  keyBytes,
  keyBytesMax,
  keyOf,
  writeKey,
} from '../../../actors/encoding/key-bytes.ts';
import type { JournalKey } from '../../../actors/storage/journal.ts';
import fc from '../../fast-check.ts';

const part = fc.oneof(
  fc.nat(),
  fc.maxSafeNat(),
  fc.string({ unit: 'binary' }),
  fc.constantFrom('', '\x00', '\x01', '\x00\x00', '\x01\x01', 'a\x00', 'ÿ', '\u{10ffff}'),
);
const keys = fc.array(part, { minLength: 1, maxLength: 4 });

describe('key encoding', () => {
  it('decodes an encoded key to the original key', async () => {
    await fc.assert(
      fc.property(keys, (key) => {
        expect(keyOf(keyBytes(key))).to.deep.equal(key);
      }),
    );
  });

  it('writes the same bytes with writeKey as with keyBytes, within keyBytesMax', async () => {
    await fc.assert(
      fc.property(keys, (key) => {
        const target = Buffer.alloc(keyBytesMax(key) + 2, 0xee);
        const end = writeKey(key, target, 1);
        expect(target.subarray(1, end).equals(keyBytes(key))).to.equal(true);
        expect([target[0], target.at(-1)]).to.deep.equal([0xee, 0xee]);
      }),
    );
    expect(() => writeKey([0.5], Buffer.alloc(8), 0)).to.throw(RangeError);
  });

  it('sorts key bytes in the same order as encoded key strings', async () => {
    await fc.assert(
      fc.property(keys, keys, (a, b) => {
        const order = encodeKey(a) < encodeKey(b) ? -1 : encodeKey(a) > encodeKey(b) ? 1 : 0;
        expect(keyBytes(a).compare(keyBytes(b))).to.equal(order);
      }),
    );
  });

  it('places a key within the bounds of a prefix exactly when it extends that prefix', async () => {
    await fc.assert(
      fc.property(keys, fc.array(part, { maxLength: 3 }), keys, (prefix, rest, other) => {
        const { start, end } = boundsBelow(prefix);
        const isBelow = (key: JournalKey): boolean => {
          const bytes = keyBytes(key);
          return bytes.compare(start) >= 0 && bytes.compare(end) < 0;
        };
        expect(isBelow([...prefix, ...rest])).to.equal(rest.length > 0);
        const hasPrefix =
          other.length > prefix.length && prefix.every((item, index) => item === other[index]);
        expect(isBelow(other)).to.equal(hasPrefix);
      }),
    );
  });

  it('throws a RangeError for bytes that are not a valid key', () => {
    expect(() => keyOf(Buffer.from([7]))).to.throw(RangeError);
    expect(() => keyOf(Buffer.from([1, 0, 0]))).to.throw(RangeError);
    expect(() => keyOf(Buffer.from([2, 65]))).to.throw(RangeError);
  });
});
