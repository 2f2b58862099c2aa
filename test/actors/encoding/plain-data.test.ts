import { expect } from 'chai';
import { pack, unpack } from '../../../actors/encoding/codec.ts';
import { estimateBytes, plainCopy, responseCopy } from '../../../actors/encoding/plain-data.ts';
import { compareKeys } from '../../../actors/storage/cache/key-order.ts';
import {
  packable,
  payloadBytes,
  readPayload,
  writePayload,
} from '../../../actors/storage/cache/record-payload.ts';
import fc from '../../fast-check.ts';

const text = fc.string({ unit: 'binary', maxLength: 40 });

const plainData = fc.letrec((tie) => ({
  value: fc.oneof(
    { depthSize: 'small' },
    text,
    fc.double(),
    fc.integer(),
    fc.boolean(),
    fc.constant(null),
    fc.constant(undefined),
    fc.uint8Array(),
    fc.array(tie('value'), { maxLength: 4 }),
    fc.dictionary(
      text.filter((key) => key !== '__proto__'),
      tie('value'),
      { maxKeys: 4 },
    ),
  ),
})).value;

/** Writes a value as a record payload, surrounded by filler bytes. */
function stored(value: unknown): { readonly bytes: Buffer; readonly start: number; readonly end: number } {
  const packed = packable(value);
  const start = 3;
  const end = start + payloadBytes(packed);
  const bytes = Buffer.alloc(end + 2, 0xee);
  writePayload(packed, bytes, start);
  return { bytes, start, end };
}

describe('plain data', () => {
  it('copies a value to exactly what would be read back from disk', async () => {
    await fc.assert(
      fc.property(plainData, (value) => {
        const { bytes, start, end } = stored(value);
        expect(readPayload(bytes, start, end)).to.deep.equal(plainCopy(value));
        expect(plainCopy(unpack(pack(value)))).to.deep.equal(plainCopy(value));
      }),
      { numRuns: 500 },
    );
  });

  it('makes a deep copy in which binaries have their own buffers', () => {
    const frame = new Uint8Array(1000).fill(7);
    const value = { list: [frame.subarray(10, 20)] };
    const copy = plainCopy(value) as { list: Uint8Array[] };
    value.list[0]![0] = 1;
    value.list.push(frame);
    expect(copy).to.deep.equal({ list: [new Uint8Array(10).fill(7)] });
    expect(copy.list[0]!.buffer.byteLength).to.equal(10);
  });

  it('rejects values that would not be read back unchanged', () => {
    const half = '\ud800';
    const bad = [
      new Date(),
      new Map(),
      () => 0,
      Symbol('s'),
      5n,
      half,
      { [half]: 1 },
      [new Set()],
      JSON.parse('{"__proto__":1}'),
    ];
    for (const value of bad) expect(() => plainCopy(value), String(value)).to.throw(TypeError);
  });

  it('estimates a size close to the length of the contained strings and binaries', () => {
    expect(estimateBytes('x'.repeat(1000))).to.be.within(1000, 1100);
    expect(estimateBytes(new Uint8Array(1000))).to.be.within(1000, 1100);
    expect(estimateBytes([{ a: 'x'.repeat(1000) }])).to.be.within(1000, 1200);
  });

  it('ignores a field that a library has added to Object.prototype', () => {
    const bytes = estimateBytes({ own: 1 });
    Reflect.set(Object.prototype, 'inherited', 1);
    const seen = [Object.keys(plainCopy({ own: 1 }) as object), estimateBytes({ own: 1 })];
    Reflect.deleteProperty(Object.prototype, 'inherited');
    expect(seen).to.deep.equal([['own'], bytes]);
  });

  it('writes a payload as msgpack of exactly the size that payloadBytes returns', async () => {
    const value = fc.oneof(plainData, fc.string({ unit: 'binary', maxLength: 700 }));
    await fc.assert(
      fc.property(value, (value) => {
        const { bytes, start, end } = stored(value);
        expect(plainCopy(unpack(bytes.subarray(start, end)))).to.deep.equal(plainCopy(value));
        expect([...bytes.subarray(0, start), ...bytes.subarray(end)]).to.deep.equal(Array(5).fill(0xee));
      }),
    );
  });
});

describe('compareKeys', () => {
  it('orders keys by their UTF-8 bytes', async () => {
    // The boundaries of the ranges in which UTF-16 and UTF-8 sort differently.
    const letter = fc.constantFrom(
      '',
      'a',
      'ab',
      '\u07ff',
      '\ud7ff',
      '\ue000',
      '\uffff',
      '\u{10000}',
      '\u{10ffff}',
    );
    const key = fc.oneof(
      fc.array(letter, { maxLength: 5 }).map((letters) => letters.join('')),
      text,
    );
    await fc.assert(
      fc.property(key, key, (a, b) => {
        expect(Math.sign(compareKeys(a, b))).to.equal(Buffer.compare(Buffer.from(a), Buffer.from(b)));
      }),
      { numRuns: 1000 },
    );
  });
});

describe('responseCopy', () => {
  it('rejects an instance whose private state would be lost, unless it has toJSON', () => {
    class Money {
      readonly currency = 'EUR';
      readonly #cents = 900;
      toCents(): number {
        return this.#cents;
      }
    }
    expect(() => responseCopy([new Money()])).to.throw('a Money has getters or private state');
    expect(responseCopy(Object.assign(new Money(), { toJSON: () => 900 }))).to.equal(900);
  });
});
