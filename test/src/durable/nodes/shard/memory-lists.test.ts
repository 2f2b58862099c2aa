import { expect } from 'chai';
import { MemoryLists } from '../../../../../src/durable/shard/queries/memory-lists.ts';

describe('the lists of an in-memory shard', () => {
  it('order the actors with the same entry time by the UTF-8 bytes of their ids, as the index does', () => {
    const ids = ['a', '\uff21', '\u{1f600}'];
    const summary = { status: 'active', state: '"idle"', enteredAt: 1 };
    const all = ids.map((id) => ({ key: ['m', id], summary })).reverse();
    const lists = new MemoryLists({ all } as never);
    const { actors } = lists.page({}, { kind: 'time', enteredAt: 0, indexedId: '' }, 10, () => false);
    expect(actors.map(({ id }) => id)).to.deep.equal(ids);
  });
});
