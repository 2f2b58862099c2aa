import { expect } from 'chai';
import type { KeyRecord } from '../../../../../src/durable/data/key-record.ts';
import { keysInMemory } from '../../../../../src/durable/shard/storage/key-records.ts';

describe('the idempotency keys of an in-memory shard', () => {
  it('are full at 1 GiB, until one is deleted', () => {
    const records = keysInMemory();
    const record = { id: 'a', reply: { kind: 'response', data: new Uint8Array(2 ** 20) } } as KeyRecord;
    let count = 0;
    while (!records.isFull && count < 2000) records.set(String(count++), record, undefined);
    expect(count).to.equal(1024);
    records.set('0', null, 0);
    expect(records.isFull).to.equal(false);
  });
});
