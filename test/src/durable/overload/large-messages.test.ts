import { expect } from 'chai';
import { VirtualClock } from '../../../../actors/hosts/simulated/virtual-clock.ts';
import type { JournalView } from '../../../../actors/storage/journal.ts';
import type { ShardClock } from '../../../../src/durable/shard/clock.ts';
import { Outbox } from '../../../../src/durable/shard/delivery/outbox.ts';
import { ReplyChannel } from '../../../../src/durable/shard/responses/reply-channel.ts';
import type { Transaction } from '../../../../src/durable/shard/storage/transaction.ts';

const NODES = ['0', '1', '2', '3', '4', '5'];
const SILENCE_MS = 30_000;
const LARGE = new Uint8Array(3_000_000);

/** Returns the times at which an outbox sends an event to a shard that never responds. */
function forwardTimes(data: Uint8Array): number[] {
  const times: number[] = [];
  const clock = new VirtualClock();
  const outbox = new Outbox({
    nodes: NODES,
    origin: 0,
    journal: { get() {}, range: () => [] } as unknown as JournalView,
    transaction: { require() {}, send: () => void times.push(clock.now()) } as unknown as Transaction,
    clock: clock as unknown as ShardClock,
  });
  outbox.push('1', { kind: 'send', machine: 'm', id: 'a', data, path: [] });
  for (; clock.now() < SILENCE_MS; clock.step()) outbox.send();
  return times;
}

/** Returns the times at which a reply is sent to a client that requests it four times a second. */
function replyTimes(data: Uint8Array): number[] {
  const times: number[] = [];
  const channel = new ReplyChannel(NODES.length, 0);
  for (let nowMs = 0; nowMs < SILENCE_MS; nowMs += 250) {
    channel.push(1, { kind: 'response', data }, nowMs);
    if (channel.take(nowMs).length > 0) times.push(nowMs);
  }
  return times;
}

describe('a shard that gets no response', () => {
  it('repeats a large event at growing intervals, and a small one quickly', () => {
    expect(forwardTimes(LARGE)).to.deep.equal([0, 2000, 5250, 11_750, 24_750]);
    expect(forwardTimes(new Uint8Array(100)).slice(0, 6)).to.deep.equal([0, 500, 750, 1000, 1250, 1500]);
  });

  it('repeats a large reply at growing intervals, and a small one at each request', () => {
    expect(replyTimes(LARGE)).to.deep.equal([0, 1750, 5000, 11_500, 24_500]);
    expect(replyTimes(new Uint8Array(100))).to.have.length(SILENCE_MS / 250);
  });
});
