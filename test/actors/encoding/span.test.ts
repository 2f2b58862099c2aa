import { crc32 } from 'node:zlib';
import { expect } from 'chai';
import { checksumOf } from '../../../actors/encoding/checksum.ts';
import { isPlainKeyText } from '../../../actors/encoding/key-bytes.ts';
import { Span } from '../../../actors/encoding/span.ts';

describe('Span', () => {
  const source = new Span(Uint8Array.from({ length: 700 }, (_, offset) => offset * 89 + 7).subarray(3));

  it("copies exactly its own bytes and matches zlib's CRC-32 at every length", () => {
    for (let length = 0; length < 600; length++) {
      const bytes = source.bytes.subarray(5, 5 + length);
      const target = new Span(Buffer.alloc(length + 2));
      expect(new Span().pointAt(source, 5, 5 + length).copyTo(target, 1)).to.equal(1 + length);
      expect(target.bytes.equals(Buffer.of(0, ...bytes, 0))).to.equal(true);
      expect(checksumOf(source, 5, 5 + length)).to.equal(crc32(bytes));
    }
  });

  it('copies byte patterns that look like NaN or -0 unchanged', () => {
    for (const number of ['010000000000f07f', 'ffffffffffffffff', '0000000000000080', '0100000000000000']) {
      const bytes = Buffer.alloc(67, number, 'hex').fill(1, 0, 24);
      const target = new Span(Buffer.alloc(bytes.length));
      new Span(bytes).copyTo(target, 0);
      expect(target.bytes).to.deep.equal(bytes);
    }
  });

  it('detects a non-ASCII byte only within a long span', () => {
    const isAscii = (offset: number): boolean => {
      const all = new Span(Buffer.alloc(1000, 2).fill(128, offset, offset + 1));
      return new Span().pointAt(all, 1, 999).isAscii();
    };
    expect([0, 1, 998, 999].map(isAscii)).to.deep.equal([true, false, false, true]);
  });

  it('detects a non-ASCII, escaped or differing byte at every offset', () => {
    const plain = new Span(Buffer.alloc(23, 2));
    for (let offset = 0; offset < plain.length; offset++) {
      for (let byte = 0; byte < 256; byte++) {
        const span = new Span(Buffer.from(plain.bytes).fill(byte, offset, offset + 1));
        expect([span.isAscii(), isPlainKeyText(span), span.isAt(plain, 0)]).to.deep.equal([
          byte < 128,
          byte > 1 && byte < 128,
          byte === 2,
        ]);
      }
    }
  });
});
