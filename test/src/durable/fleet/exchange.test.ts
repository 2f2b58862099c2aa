import { expect } from 'chai';
import type { Clock } from '../../../../actors/core/world.ts';
import type { Database } from '../../../../src/durable/backends/fleet/database.ts';
import { Exchange } from '../../../../src/durable/backends/fleet/exchange/exchange.ts';
import { PostgresError } from '../../../../src/durable/backends/postgres/errors.ts';

describe('the exchange of parcels between members', () => {
  it('reports an error that only the requests with parcels get, until one of them succeeds', () => {
    const timers: (() => void)[] = [];
    const clock: Clock = {
      now: () => 0,
      soon: (run) => void timers.push(run),
      after(_, run) {
        timers.push(run);
        return () => {};
      },
    };
    let error: PostgresError | undefined = new PostgresError('SYNOD_POSTGRES_DISK_FULL', 'no space');
    const database: Partial<Database> = {
      listen() {},
      exchange: ({ parcels }, respond) =>
        respond((parcels.size > 0 && error) || { parcels: [], hasMore: false, inboxes: [] }),
    };
    const callbacks = { wake() {}, receive() {}, beginInboxReads: () => [] };
    const exchange = new Exchange({ member: 'a', database: database as Database, clock, ...callbacks });
    const request = () => {
      exchange.advance();
      for (const run of timers.splice(0)) run();
      return exchange.requester.problem;
    };
    exchange.send('b', { kind: 'toShard', shard: 0, from: 'a', frame: Uint8Array.of(1) });
    expect([request(), request(), request()]).to.deep.equal([undefined, error, error]);
    error = undefined;
    expect([request(), exchange.isIdle]).to.deep.equal([undefined, true]);
  });
});
