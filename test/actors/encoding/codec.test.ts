import { expect } from 'chai';
import type { Envelope } from '../../../actors/core/address.ts';
import {
  FRAME_BYTES_MAX,
  pack,
  packBorrowed,
  packFrames,
  packPooled,
  unpack,
  unpackCopy,
  unpackFrame,
} from '../../../actors/encoding/codec.ts';

const envelope = (number: number, fields: object = {}): Envelope => ({
  to: '1/role',
  from: '0/role',
  message: Object.assign({ type: `${number}` }, fields),
});

/** Packs the envelopes and returns the message types in each frame. */
const packed = (envelopes: readonly Envelope[]) =>
  packFrames(envelopes).map((frame) => unpackFrame(frame).map(({ message }) => message.type));

describe('packFrames', () => {
  it('gives each large envelope its own frame, and keeps all envelopes in order', () => {
    const isLarge = true;
    expect(packed([1, 2, 3].map((number) => envelope(number)))).to.deep.equal([['1', '2', '3']]);
    expect(
      packed([envelope(1), envelope(2), envelope(3, { isLarge }), envelope(4, { isLarge }), envelope(5)]),
    ).to.deep.equal([['1', '2'], ['3'], ['4'], ['5']]);
    expect(packed([envelope(1, { isLarge })])).to.deep.equal([['1']]);
  });

  it('splits an oversized frame, and rejects a single oversized envelope', () => {
    const bytes = new Uint8Array(FRAME_BYTES_MAX / 2);
    expect(packed([envelope(1, { bytes }), envelope(2, { bytes })])).to.deep.equal([['1'], ['2']]);
    expect(() => packFrames([envelope(1, { bytes: new Uint8Array(FRAME_BYTES_MAX) })]))
      .to.throw()
      .with.property('code', 'SYNOD_BAD_FRAME');
  });
});

describe('pack', () => {
  it('round-trips an object with fields named constructor and toJSON', () => {
    const value = [{ inner: { constructor: 'Ferrari', toJSON: true } }];
    expect(unpack(pack(value))).to.deep.equal(value);
  });

  it("leaves earlier results intact, except a borrowed one, while msgpackr's buffer fills and grows", () => {
    const values = Array.from({ length: 60 }, (_, index) => ({ index, text: 'x'.repeat(index ** 3) }));
    const results = values.flatMap((value) => {
      const { bytes, start, end } = packBorrowed(value);
      expect(unpack(bytes.subarray(start, end))).to.deep.equal(value);
      return [packPooled(value), pack(value)];
    });
    expect(results.map(unpack)).to.deep.equal(values.flatMap((value) => [value, value]));
  });

  it('is reversed by `unpackCopy` into binaries that have their own memory', () => {
    const bytes = Buffer.from(pack({ list: [Uint8Array.of(1, 2)] }));
    const value = unpackCopy(bytes) as { list: Uint8Array[] };
    bytes.fill(0);
    expect(value).to.deep.equal({ list: [Uint8Array.of(1, 2)] });
    expect(value.list[0]!.constructor).to.equal(Uint8Array);
  });

  it('round-trips an object with more than 65,535 fields', () => {
    const value = { ...new Array(65_536).fill(0) };
    expect(Object.keys(unpack(pack(value)) as object)).to.have.length(65_536);
  });
});
