import { expect } from 'chai';
import type { Clock } from '../../../../actors/core/world.ts';
import type { Updates } from '../../../../machines/actor-system/messages/client-messages.ts';
import { UPDATE } from '../../../../machines/actor-system/messages/client-messages.ts';
import { Streams } from '../../../../machines/actor-system/shard/responses/streams.ts';
import { Transaction } from '../../../../machines/actor-system/shard/storage/transaction.ts';

const BYTES = Uint8Array.of(1);
const REVISION = { incarnation: '', steps: 1 };

/** Activates subscription 1, which needs every step, and subscription 2, which skips active states. */
function subscribed() {
  const transaction = new Transaction();
  const streams = new Streams(transaction, { now: () => 0 } as Clock);
  const stream = streams.open(1, 1, 'clients/1')!;
  for (const id of [1, 2])
    streams.activate(streams.subscribe(stream, id, 'a', id === 2)!, { kind: 'absent' });
  const takeReceivers = () => {
    streams.send();
    return transaction
      .commit([])
      .flatMap((effect) => (effect.effect === 'send' ? (effect.message as Updates).updates : []))
      .flatMap((update) => UPDATE.decode(update).subscriptions);
  };
  takeReceivers();
  return { streams, takeReceivers };
}

describe('a subscription that skips active states', () => {
  it('receives the final snapshot instead of the steps', () => {
    const { streams, takeReceivers } = subscribed();
    streams.publish('a', {
      kind: 'step',
      revision: REVISION,
      notifications: [{ kind: 'snapshot', data: BYTES }],
    });
    expect(takeReceivers()).to.deep.equal([1]);
    streams.publishFinal('a', REVISION, BYTES);
    expect(takeReceivers()).to.deep.equal([2]);
  });

  it('receives failures and stops', () => {
    const { streams, takeReceivers } = subscribed();
    streams.publish('a', { kind: 'failed', error: BYTES });
    streams.publish('a', { kind: 'stopped' });
    expect(takeReceivers()).to.deep.equal([1, 2, 1, 2]);
  });

  it('does not make the executor collect notifications, and ends when it unsubscribes', () => {
    const { streams, takeReceivers } = subscribed();
    streams.unsubscribe(1, 1);
    expect(streams.isObserved('a')).to.equal(false);
    streams.unsubscribe(1, 2);
    streams.publishFinal('a', REVISION, BYTES);
    expect(takeReceivers()).to.deep.equal([]);
  });
});
