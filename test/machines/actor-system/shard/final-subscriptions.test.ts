import { expect } from 'chai';
import type { Clock } from '../../../../actors/core/world.ts';
import type { Updates } from '../../../../machines/actor-system/messages/client-messages.ts';
import { Streams } from '../../../../machines/actor-system/shard/responses/streams.ts';
import { Transaction } from '../../../../machines/actor-system/shard/storage/transaction.ts';

const BYTES = Uint8Array.of(1);

/** Activates subscription 1, which needs every step, and subscription 2, which skips active states. */
function subscribed() {
  const transaction = new Transaction();
  const streams = new Streams(transaction, { now: () => 0 } as Clock);
  const stream = streams.open(1, 1, 'clients/1')!;
  for (const id of [1, 2]) streams.activate(streams.subscribe(stream, id, 'a', id === 2)!, ['absent']);
  const takeReceivers = () => {
    streams.send();
    return transaction
      .commit([])
      .flatMap((effect) => (effect.effect === 'send' ? (effect.message as Updates).updates : []))
      .flatMap(([ids]) => ids);
  };
  takeReceivers();
  return { streams, takeReceivers };
}

describe('a subscription that skips active states', () => {
  it('receives the final snapshot instead of the steps', () => {
    const { streams, takeReceivers } = subscribed();
    streams.publish('a', ['step', ['', 1], [['snapshot', BYTES]]]);
    expect(takeReceivers()).to.deep.equal([1]);
    streams.publishFinal('a', ['', 2], BYTES);
    expect(takeReceivers()).to.deep.equal([2]);
  });

  it('receives failures and stops', () => {
    const { streams, takeReceivers } = subscribed();
    streams.publish('a', ['failed', BYTES]);
    streams.publish('a', ['stopped']);
    expect(takeReceivers()).to.deep.equal([1, 2, 1, 2]);
  });

  it('does not make the executor collect notifications, and ends when it unsubscribes', () => {
    const { streams, takeReceivers } = subscribed();
    streams.unsubscribe(1, 1);
    expect(streams.isObserved('a')).to.equal(false);
    streams.unsubscribe(1, 2);
    streams.publishFinal('a', ['', 1], BYTES);
    expect(takeReceivers()).to.deep.equal([]);
  });
});
