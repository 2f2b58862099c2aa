import { expect } from 'chai';
import { pack } from '../../../../actors/encoding/codec.ts';
import { checkedWrite } from '../../../../actors/storage/cache/record-store.ts';
import { ChangeFeeds } from '../../../../machines/replication/watches/change-feeds.ts';

describe('ChangeFeeds', () => {
  it('keeps only the bytes of a watched value, so that its limit bounds its memory', () => {
    const feeds = new ChangeFeeds();
    const feed = feeds.create('clients/anna', 'feed', 'start', '');
    feeds.beginWatch(feed, 1, { application: 'shop', key: '', isPrefix: true }, 0);
    feeds.keysOf('shop').noteWrite('pen', checkedWrite('pen', { stock: 3 }), 1);
    const entry = feed.entries.at(1)!;
    const value = 'writes' in entry ? (entry.writes[0]![1] as Uint8Array) : undefined;
    expect(new Uint8Array(value!.buffer)).to.deep.equal(pack({ stock: 3 }));
  });
});
