import { expect } from 'chai';
import { Span } from '../../../../actors/encoding/span.ts';
import { packOperations } from '../../../../machines/eventual/encoding/operations.ts';
import {
  checkRun,
  packContext,
  RunReader,
  RunWriter,
  readContext,
} from '../../../../machines/eventual/encoding/run.ts';
import { VarintReader, varintBytes, writeVarint } from '../../../../machines/eventual/encoding/varint.ts';
import { UnknownMemberError } from '../../../../machines/eventual/errors.ts';
import fc from '../../../fast-check.ts';
import { clock } from '../values.ts';

const number = fc.oneof(fc.integer({ min: 0, max: 300 }), fc.maxSafeNat());

const version = fc.record({
  origin: fc.constantFrom(0, 1, 2 ** 32 + 1),
  counter: fc.integer({ min: 1, max: 300 }),
  order: clock,
  limit: clock,
  key: fc.string({ unit: 'grapheme', maxLength: 6 }),
  value: fc.option(fc.string({ maxLength: 8 }), { nil: undefined }),
});

describe('varints', () => {
  it('round-trip, and have the size that varintBytes predicts', async () => {
    await fc.assert(
      fc.property(fc.array(number), (numbers) => {
        const target = Buffer.alloc(8 * numbers.length);
        let end = 0;
        for (const value of numbers) {
          const start = end;
          end = writeVarint(value, target, end);
          expect(end - start).to.equal(varintBytes(value));
        }
        const reader = new VarintReader(target.subarray(0, end));
        expect(numbers.map(() => reader.next())).to.deep.equal(numbers);
        expect(reader.hasMore).to.equal(false);
      }),
    );
  });

  it('throw a RangeError when truncated or too large', () => {
    for (const bytes of [
      [],
      [0x80],
      [255, 255, 255, 255, 255, 255, 255, 255, 1],
      new Array<number>(20).fill(0x80),
    ]) {
      expect(() => new VarintReader(Uint8Array.from(bytes)).next()).to.throw(RangeError);
    }
  });
});

describe('a run of versions', () => {
  it('round-trips through RunWriter and RunReader', async () => {
    await fc.assert(
      fc.property(fc.array(version), (versions) => {
        const writer = new RunWriter();
        for (const { origin, counter, order, limit, key, value } of versions) {
          const packed = Buffer.from(packOperations([{ key, value }]));
          writer.add(origin, counter, { order, limit }, packed, 0, packed.byteLength);
        }
        expect(writer.count).to.equal(versions.length);
        const reader = new RunReader(writer.take());
        for (const { origin, counter, order, limit, key, value } of versions) {
          expect(reader.next()).to.equal(true);
          expect({ origin: reader.origin, counter: reader.counter, key: reader.key }).to.deep.equal({
            origin,
            counter,
            key,
          });
          expect(reader.context).to.deep.equal({ order, limit });
          expect(reader.isTombstone).to.equal(value === undefined);
          const packed = packOperations([{ key, value }]);
          expect(new Uint8Array(reader.bytes.subarray(reader.start, reader.end))).to.deep.equal(packed);
        }
        expect(reader.next()).to.equal(false);
      }),
    );
  });

  it('adds about one byte per version when the versions share a context', () => {
    const writer = new RunWriter();
    const packed = Buffer.from(packOperations([{ key: 'key', value: 'value' }]));
    const context = { order: [1, 1000, 2, 2000], limit: [2, 3] };
    for (let counter = 1; counter <= 100; counter++)
      writer.add(0, counter, context, packed, 0, packed.byteLength);
    expect(writer.take().byteLength).to.be.below(100 * (packed.byteLength + 1) + 20);
  });

  it('is rejected by checkRun when its bytes are malformed', async () => {
    await fc.assert(
      fc.property(fc.array(version, { minLength: 1 }), fc.nat(), (versions, at) => {
        const writer = new RunWriter();
        for (const { origin, counter, order, limit, key, value } of versions) {
          const packed = Buffer.from(packOperations([{ key, value }]));
          writer.add(origin, counter, { order, limit }, packed, 0, packed.byteLength);
        }
        const run = writer.take();
        checkRun(run, () => true);
        // A truncated run is either a valid shorter run or rejected as bad gossip. No other error may occur.
        const cut = run.subarray(0, at % run.byteLength);
        try {
          checkRun(cut, () => true);
        } catch (error) {
          expect(error).to.include({ code: 'SYNOD_BAD_GOSSIP' });
        }
      }),
    );
    for (const bytes of [[1], [0, 1], [0, 0, 0, 0, 0, 1, 200], [0, 0, 0, 0, 0, 1, 0, 9]]) {
      expect(() => checkRun(Uint8Array.from(bytes), () => true), String(bytes)).to.throw('cannot be decoded');
    }
  });

  it('is rejected when its origin or either clock refers to a non-member', () => {
    const packed = Buffer.from(packOperations([{ key: 'key', value: 1 }]));
    const isMember = (server: number) => server < 5;
    for (const [origin, order, limit] of [
      [9, [], []],
      [0, [9, 1], []],
      [0, [], [9, 1]],
      [0, [9 + 2 ** 32, 1], []],
    ] as const) {
      const writer = new RunWriter();
      writer.add(0, 1, { order: [], limit: [] }, packed, 0, packed.byteLength);
      writer.add(origin, 2, { order, limit }, packed, 0, packed.byteLength);
      expect(() => checkRun(writer.take(), isMember)).to.throw(UnknownMemberError);
    }
    const writer = new RunWriter();
    writer.add(4, 1, { order: [3, 1], limit: [3, 1] }, packed, 0, packed.byteLength);
    checkRun(writer.take(), isMember);
  });
});

describe('an encoded context', () => {
  it('round-trips when the target buffer is reused', async () => {
    const packed = new Span();
    await fc.assert(
      fc.property(clock, clock, (order, limit) => {
        packContext({ order, limit }, packed);
        const reader = new VarintReader(packed.bytes);
        expect(readContext(reader)).to.deep.equal({ order, limit });
        expect(reader.position).to.equal(packed.end);
      }),
    );
  });
});
