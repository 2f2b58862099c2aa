import { expect } from 'chai';
import type { Clock } from '../../../../../actors/core/world.ts';
import { SnapshotLog } from '../../../../../src/durable/data/snapshot-log.ts';
import { uniqueName } from '../../../../../src/durable/messages/addresses.ts';
import type { Updates } from '../../../../../src/durable/messages/client-messages.ts';
import { UPDATE } from '../../../../../src/durable/messages/client-messages.ts';
import { Streams } from '../../../../../src/durable/shard/responses/streams.ts';
import { Transaction } from '../../../../../src/durable/shard/storage/transaction.ts';

const NAME = uniqueName(['m', 'a']);
const BYTES = Uint8Array.of(1);
const REVISION = { incarnation: '', steps: 1 };

/** Activates subscription 1, which needs every transition, and subscription 2, which skips active states. */
function subscribed() {
  const transaction = new Transaction();
  const streams = new Streams(transaction, { now: () => 0 } as Clock);
  const stream = streams.open(1, 1, 'clients/1')!;
  for (const id of [1, 2])
    streams.activate(
      streams.subscribe(stream, {
        kind: 'subscribe',
        machine: 'm',
        id: 'a',
        subscription: id,
        skipsActive: id === 2,
      })!,
      { kind: 'absent' },
    );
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
  it('receives the final snapshot instead of the transitions', () => {
    const { streams, takeReceivers } = subscribed();
    streams.publishMacrostep(NAME, REVISION, []);
    expect(takeReceivers()).to.deep.equal([1]);
    streams.publishFinal(NAME, REVISION, new SnapshotLog(BYTES));
    expect(takeReceivers()).to.deep.equal([2]);
  });

  it('ends with that snapshot', () => {
    const { streams } = subscribed();
    streams.publishFinal(NAME, REVISION, new SnapshotLog(BYTES));
    expect([streams.isOutputAwaited(NAME), streams.isObserved(NAME)]).to.deep.equal([false, true]);
  });

  it('receives failures and stops', () => {
    const { streams, takeReceivers } = subscribed();
    streams.publish(NAME, { kind: 'failed', error: BYTES });
    streams.publish(NAME, { kind: 'stopped' });
    expect(takeReceivers()).to.deep.equal([1, 2, 1, 2]);
  });

  it('does not make the executor collect notifications, and ends when it unsubscribes', () => {
    const { streams, takeReceivers } = subscribed();
    streams.unsubscribe(1, 1);
    expect(streams.isObserved(NAME)).to.equal(false);
    streams.unsubscribe(1, 2);
    streams.publishFinal(NAME, REVISION, new SnapshotLog(BYTES));
    expect(takeReceivers()).to.deep.equal([]);
  });
});
