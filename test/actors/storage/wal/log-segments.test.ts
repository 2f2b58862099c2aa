import { expect } from 'chai';
import { keyBytes } from '../../../../actors/encoding/key-bytes.ts';
import { Span } from '../../../../actors/encoding/span.ts';
import { hashOf } from '../../../../actors/storage/cache/record-index.ts';
import type { JournalKey, JournalWrite } from '../../../../actors/storage/journal.ts';
import { packTransaction } from '../../../../actors/storage/lmdb/packed-transaction.ts';
import { LogSegments } from '../../../../actors/storage/wal/log-segments.ts';
import { SEGMENT_BYTES } from '../../../../actors/storage/wal/write-ahead-log.ts';

const transient = (key: JournalKey, bytes = 1): JournalWrite => ({
  key,
  value: new Uint8Array(bytes),
  isTransient: true,
});

/** Searches for two keys with the same hash, whose seed differs in each process. */
function collidingKeys(): [JournalKey, JournalKey] {
  const seen = new Map<number, number>();
  const key = new Span(keyBytes([0]));
  for (let index = 0; ; index++) {
    const number = (Math.imul(index, 0x9e3779b1) >>> 0) * 2 ** 16 + (index & 0xffff);
    key.bytes.writeUIntBE(number, 2, 6);
    const other = seen.get(hashOf(key));
    if (other !== undefined) return [[other], [number]];
    seen.set(hashOf(key), number);
  }
}

describe('the transient records of LogSegments', () => {
  let segments: LogSegments;
  const write = (...writes: JournalWrite[]) => segments.place(packTransaction(writes))!.sequence;
  const sequencesOf = (...keys: JournalKey[]) => keys.map((key) => segments.locationOf(key)?.sequence);
  beforeEach(() => {
    segments = new LogSegments({ sequence: 0, bytes: 4 * SEGMENT_BYTES });
  });

  it('distinguishes keys that have the same hash', () => {
    const [first, second] = collidingKeys();
    write(transient(first));
    write(transient(second));
    expect(sequencesOf(first, second)).to.deep.equal([1, 2]);
    write({ key: first, value: undefined });
    expect(sequencesOf(first, second)).to.deep.equal([undefined, 2]);
  });

  it('forgets the keys below a cleared prefix, but not the prefix itself', () => {
    write(transient(['a']), transient(['a', 1]), transient(['b', 1]));
    write({ clear: ['a'] });
    expect(sequencesOf(['a'], ['a', 1], ['b', 1])).to.deep.equal([1, undefined, 1]);
  });

  it('forgets only the records of a released extent, even if a later record has replaced one of them', () => {
    write(transient(['replaced']), transient(['kept'], SEGMENT_BYTES / 2));
    write(transient(['replaced'], SEGMENT_BYTES / 2));
    segments.release({ sequence: 1 });
    expect(sequencesOf(['replaced'], ['kept'])).to.deep.equal([2, undefined]);
  });
});
