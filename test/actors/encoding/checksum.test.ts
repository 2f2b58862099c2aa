import { crc32 } from 'node:zlib';
import { expect } from 'chai';
import { checksumOf } from '../../../actors/encoding/checksum.ts';
import { Span } from '../../../actors/encoding/span.ts';

describe('checksumOf', () => {
  it('equals the CRC-32 of zlib, which stored records and digests contain, at any length and offset', () => {
    const bytes = Uint8Array.from(
      { length: 640 },
      (_, index) => Math.imul(index, 0x9e3779b1) >>> 24,
    ).subarray(3);
    const span = new Span(bytes);
    for (let length = 0; length <= 600; length++) {
      const start = length % 11;
      expect(checksumOf(span, start, start + length)).to.equal(crc32(bytes.subarray(start, start + length)));
    }
  });
});
