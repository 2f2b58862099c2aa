import { expect } from 'chai';
import type { FifoNotes } from '../../../../../src/durable/messages/limiter-messages.ts';
import { FifoChannels } from '../../../../../src/durable/shard/limiter/fifo-channels.ts';

const NOTE = { kind: 'closed', ticket: 1 } as const;

/** Connects the channels of the shards 0 and 1. */
function connected() {
  const timers: (() => void)[] = [];
  const inFlight: { from: number; message: FifoNotes }[] = [];
  const delivered: string[] = [];
  const shards = [0, 1].map((from) => {
    const options = {
      node: String(from),
      nodes: ['0', '1'],
      origin: 0,
      journal: { get() {} },
      persist() {},
      clock: { timeMs: () => 1, after: (_: number, run: () => void) => timers.push(run) },
      transaction: { send: (_: string, message: FifoNotes) => inFlight.push({ from, message }) },
    };
    return new FifoChannels(options as never, {
      connected() {},
      received: (node) => delivered.push(node),
      isBusy: () => true,
    });
  });
  /** Delivers messages until there are none, and returns the number of notes in each. */
  const exchange = (): number[] => {
    for (const shard of shards) shard.flush(false);
    const messages = inFlight.splice(0);
    for (const { from, message } of messages) shards[1 - from]!.receive(String(from), message);
    return messages.length === 0
      ? []
      : [...messages.map(({ message }) => message.notes.length), ...exchange()];
  };
  const endPeriod = (): number[] => {
    for (const run of timers.splice(0)) run();
    return exchange();
  };
  shards[0]!.connectAll();
  exchange();
  shards[0]!.push('1', NOTE);
  return { shards, timers, inFlight, delivered, exchange, endPeriod };
}

describe('the channels for permits', () => {
  it('acknowledge a note with the next one, or else in the next period, and then fall silent', () => {
    const { shards, timers, exchange, endPeriod } = connected();
    expect(exchange()).to.deep.equal([1]);
    shards[1]!.push('0', NOTE);
    expect(exchange()).to.deep.equal([1]);
    expect([endPeriod(), endPeriod()]).to.deep.equal([[0], []]);
    expect(timers).to.have.length(0);
  });

  it('repeat a lost note within two periods', () => {
    const { shards, inFlight, delivered, endPeriod } = connected();
    shards[0]!.flush(false);
    inFlight.length = 0;
    expect([endPeriod(), endPeriod()]).to.deep.equal([[], [1]]);
    expect(delivered).to.deep.equal(['0']);
  });
});
