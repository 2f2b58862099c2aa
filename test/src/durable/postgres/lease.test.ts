import { expect } from 'chai';
import { derivedRandom } from '../../../../actors/hosts/simulated/seed.ts';
import { VirtualClock } from '../../../../actors/hosts/simulated/virtual-clock.ts';
import type { Database } from '../../../../src/durable/backends/fleet/database.ts';
import type { DatabaseClock } from '../../../../src/durable/backends/fleet/leases/database-clock.ts';
import { Fitness } from '../../../../src/durable/backends/fleet/leases/fitness.ts';
import { Lease, type LeaseHolder } from '../../../../src/durable/backends/fleet/leases/lease.ts';

const LEASE_MS = 600;

describe('the lease of a member that is too busy for a turn', () => {
  for (const responseMs of [1, LEASE_MS / 3])
    it(`is renewed in time if each response takes ${responseMs} ms`, () => {
      const clock = new VirtualClock();
      const database: Pick<Database, 'renew'> = {
        renew: (_, respond) => void clock.after(responseMs, () => respond({ members: [], shards: [] })),
      };
      const losses: string[] = [];
      const holder: Pick<LeaseHolder, 'lost' | 'renewed'> = {
        lost: (reason) => void losses.push(reason),
        renewed() {},
      };
      const lease = new Lease(
        {
          member: 'a',
          release: undefined,
          leaseMs: LEASE_MS,
          database: database as Database,
          clock,
          databaseClock: { isDue: false } as DatabaseClock,
          fitness: new Fitness(LEASE_MS, clock),
          random: derivedRandom(1, 'lease'),
          wake() {},
        },
        holder as LeaseHolder,
      );
      lease.advance();
      while (clock.now() < 5 * LEASE_MS && losses.length === 0) clock.step();
      expect(losses).to.deep.equal([]);
    });
});
