import { expect } from 'chai';
import type { Gateway } from '../../../../src/client/gateway.ts';
import { ShardConnection } from '../../../../src/durable/client/shard-connection.ts';

describe('a client that waits for dead letters and failures on PostgreSQL', () => {
  it('polls a shard only if that has written since the last poll', () => {
    const timers: (() => void)[] = [];
    const clock = { now: () => 0, poll: (_ms: number, run: () => void) => timers.push(run) };
    const sent: string[] = [];
    let sequence: number | undefined = 1;
    const connection = new ShardConnection({
      gateway: { nodes: ['0'], clock, isUp: () => true, requestFlush() {} } as unknown as Gateway,
      node: '0',
      clientId: 'client',
      needsNotices: true,
      onNotice() {},
      send: ({ type }) => void sent.push(type),
      sequenceOf: () => sequence,
    });
    connection.flush();
    const pollsAt = (next: number | undefined): boolean => {
      sequence = next;
      sent.length = 0;
      timers.shift()!();
      connection.flush();
      return sent.includes('poll');
    };
    const sequences = [1, 1, 2, 2, 1, undefined, undefined];
    expect(sequences.map(pollsAt)).to.deep.equal([false, false, true, false, true, true, true]);
  });
});
