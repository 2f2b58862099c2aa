import { expect } from 'chai';
import { Packr } from 'msgpackr/pack';
import { pack, unpack } from '../../../actors/encoding/codec.ts';
import fc from '../../fast-check.ts';

const msgpackr = new Packr({ useRecords: false, mapsAsObjects: true });
const sized = fc.constantFrom(0, 15, 16, 31, 32, 127, 128, 255, 256, 4096, 4097, 65_535, 65_536);
const text = fc.oneof(
  fc.string(),
  fc.string({ unit: 'binary' }),
  sized.map((length) => 'x'.repeat(length)),
);
const anything = fc.anything({
  key: fc.oneof(fc.string(), fc.constant('__proto__')),
  values: [
    text,
    sized,
    fc.integer(),
    fc.integer({ min: -40_000, max: 0 }),
    fc.double(),
    fc.boolean(),
    fc.constantFrom(null, undefined),
    fc.uint8Array(),
    fc.date({ noInvalidDate: true }),
    fc.bigInt({ min: -(2n ** 62n), max: 2n ** 62n }),
  ],
  maxKeys: 20,
  maxDepth: 3,
});

describe('PackedReader', () => {
  it('decodes arbitrary values exactly as msgpackr does', async () => {
    await fc.assert(
      fc.property(anything, (value) => {
        const bytes = pack([value, 'behind it']);
        expect(unpack(bytes)).to.deep.equal(msgpackr.unpack(bytes));
      }),
      { numRuns: 1000 },
    );
  });

  it('preserves a leading byte order mark in strings of any length', () => {
    for (const length of [0, 10, 61, 62, 600, 70_000]) {
      const marked = `\ufeff${'x'.repeat(length)}`;
      expect(unpack(pack({ [marked]: marked }))).to.deep.equal({ [marked]: marked });
    }
  });

  it('rejects truncated data and trailing bytes', async () => {
    await fc.assert(
      fc.property(anything, fc.nat(), (value, cut) => {
        const bytes = pack(value);
        expect(() => unpack(bytes.subarray(0, cut % bytes.length))).to.throw();
        expect(() => unpack(Buffer.concat([bytes, Buffer.of(0)]))).to.throw(RangeError);
      }),
      { numRuns: 500 },
    );
  });

  it('rejects nested arrays whose declared lengths exceed the input size', () => {
    expect(() => unpack(Buffer.alloc(90_000, Buffer.of(0xdc, 0xff, 0xff)))).to.throw(
      'in the middle of an array',
    );
  });
});
