import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { placeActor } from '../../../../src/durable/messages/placement.ts';
import { ActorReader } from '../../../../src/durable/operating/actor-reader.ts';

describe('the selection for a bulk action', () => {
  it('asks all shards concurrently, and then only those with a match', async () => {
    const failed = { machine: 'job', id: 'a', status: 'error', state: '"run"', enteredAt: 0 };
    const inFlightAtStarts: number[] = [];
    let inFlight = 0;
    const shards = Array.from({ length: 4 }, () => ({
      async inquire(): Promise<object> {
        inFlightAtStarts.push(inFlight++);
        await nextTurn();
        inFlight--;
        return { actors: placeActor(['job', 'a'], shards) === this ? [failed] : [] };
      },
    }));
    const reader = new ActorReader({ shards, machines: {}, warn() {} } as never);
    expect((await Array.fromAsync(reader.select({ status: 'error' }))).map(({ id }) => id)).to.deep.equal([
      'a',
    ]);
    expect(inFlightAtStarts).to.deep.equal([0, 1, 2, 3, 0]);
  });
});
