import { expect } from 'chai';
import { keyBytes } from '../../../../actors/encoding/key-bytes.ts';
import { payloadOf, RECORD_BYTES_MAX, unpackWrites } from '../../../../actors/encoding/packed-writes.ts';
import { packRun, packTransaction } from '../../../../actors/storage/lmdb/packed-transaction.ts';

const value = (text: string): Uint8Array => new TextEncoder().encode(text);

describe('packed transactions', () => {
  it('preserves the order of writes', () => {
    const packed = packRun([
      { key: ['a', 1], value: value('one') },
      { key: ['b'], value: undefined },
      { clear: ['c'] },
      { key: ['d'], value: value('') },
    ]);
    const writes = [...unpackWrites(packed)].map((write) => [
      write.operation,
      Buffer.from(write.key).toString('hex'),
      write.operation === 'put' ? Buffer.from(payloadOf(write.key, write.record)!).toString() : undefined,
    ]);
    expect(writes).to.deep.equal([
      ['put', keyBytes(['a', 1]).toString('hex'), 'one'],
      ['delete', keyBytes(['b']).toString('hex'), undefined],
      ['clear', keyBytes(['c']).toString('hex'), undefined],
      ['put', keyBytes(['d']).toString('hex'), ''],
    ]);
  });

  it('passes an already packed run through unchanged and in order', () => {
    const [before, packed, after] = ['a', 'b', 'c'].map((key) => ({ key: [key], value: value(key) }));
    const run = packRun([packed!]);
    expect(packTransaction([before!, { packed: run }, after!])).to.deep.equal([
      packRun([before!]),
      run,
      packRun([after!]),
    ]);
    expect(packTransaction([{ packed: run }])[0]).to.equal(run);
    expect(packTransaction([])).to.have.length(1);
  });

  it('gives each run its own buffer, whatever its size', () => {
    const sizes = [10, 5_000_000, 10, 70_000, 0];
    const packed = sizes.map((size, index) =>
      packRun([{ key: [index], value: new Uint8Array(size).fill(index) }]),
    );
    packed.forEach((bytes, index) => {
      const [put] = unpackWrites(bytes);
      const { key, record } = put as { key: Uint8Array; record: Uint8Array };
      const payload = payloadOf(key, record)!;
      expect(payload.byteLength).to.equal(sizes[index]);
      expect(payload.every((byte) => byte === index)).to.equal(true);
      expect(bytes.buffer.byteLength).to.equal(bytes.byteLength);
    });
  });

  it('rejects invalid keys and oversized keys or records, and reports the size', () => {
    expect(() => packRun([{ key: ['k'.repeat(2000)], value: value('x') }])).to.throw(/key of 2002 bytes/);
    expect(() => packRun([{ key: ['k'], value: new Uint8Array(RECORD_BYTES_MAX + 1) }])).to.throw(
      /record of/,
    );
    expect(() => packRun([{ key: [-1], value: value('x') }])).to.throw(RangeError);
  });
});

describe('record checksums', () => {
  const [put] = unpackWrites(packRun([{ key: ['a'], value: value('payload') }]));
  const { key, record } = put as { key: Uint8Array; record: Uint8Array };

  it('rejects a record with any bit flipped', () => {
    for (let bit = 0; bit < record.byteLength * 8; bit++) {
      const changed = record.slice();
      changed[bit >>> 3]! ^= 1 << (bit & 7);
      expect(payloadOf(key, changed), `bit ${bit}`).to.equal(undefined);
    }
  });

  it('rejects a record that is truncated or read under another key', () => {
    expect(payloadOf(keyBytes(['b']), record)).to.equal(undefined);
    expect(payloadOf(key, record.subarray(0, record.byteLength - 1))).to.equal(undefined);
    expect(payloadOf(key, record.subarray(0, 2))).to.equal(undefined);
  });
});
