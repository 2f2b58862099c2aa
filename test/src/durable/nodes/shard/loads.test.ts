import { expect } from 'chai';
import { Loads } from '../../../../../src/durable/shard/activations/loads.ts';

describe('the loads of a shard', () => {
  it('share the room for starts with the shards that are currently in the same process', () => {
    let shardsHere = 2;
    const loads = new Loads(
      { partitions: [] } as never,
      () => shardsHere,
      () => 8,
    );
    const load = (byteLength: number): void =>
      loads.add({ key: ['job', 'a'], mailbox: [], record: { snapshot: { byteLength } } } as never, false);
    load(10 * 1024 * 1024);
    expect(loads.isOverfull).to.equal(false);
    shardsHere = 4;
    load(0);
    expect(loads.isOverfull).to.equal(true);
  });
});
