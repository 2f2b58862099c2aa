import type { Random } from '../../../../actors/core/world.ts';
import type { Injector, WeightedInjections } from '../../../tools/simulation/faults/fault.ts';
import type { Strengths } from '../../../tools/simulation/faults/index.ts';
import type { System } from '../../../tools/simulation/system.ts';
import type { PostgresWorld } from '../worlds/postgres-world.ts';

const LATE_PROBABILITY_MAX = 0.3;
/** Before a failover, the standby falls behind for up to this long, and members give up on many requests. */
const LAG_MS_MAX = 200;
const LAG_LOSS_PROBABILITY = 0.5;

/** Returns what the faults do to a system on PostgreSQL, in addition to their usual effects. */
export function postgresInjections(
  world: PostgresWorld,
  faults: Strengths,
): NonNullable<System['injections']> {
  const { server, network, host } = world;
  const { clock } = host;
  const { loss = 0, delay = 0, late = 0, 'slow-disk': slowDisk = 0 } = faults;
  const weighted = (weight: number, inject: (injector: Injector) => void): WeightedInjections => [
    [weight, async (injector) => inject(injector)],
  ];
  const upTo = (max: number, random: Random): number => (random.next() < 0.3 ? 0 : random.next() * max);
  const aroundLeaseMs = (random: Random): number => 2 * random.next() * world.settings.leaseMs;
  const cut = (injector: Injector): void => {
    network.cutUntilMs.set(injector.randomNode(), clock.now() + aroundLeaseMs(injector.random));
  };
  return {
    loss: weighted(3, ({ random }) => {
      network.requestLossProbability = upTo(loss, random);
      network.responseLossProbability = upTo(loss, random);
    }),
    delay: weighted(1, ({ random }) => {
      network.latencyMsMax = 0.5 + upTo(delay, random);
    }),
    late: weighted(3, ({ random }) => {
      network.lateProbability = upTo(LATE_PROBABILITY_MAX, random);
      network.lateMsMax = late;
      network.timeoutProbability = upTo(1, random);
    }),
    'slow-disk': weighted(1, ({ random }) => {
      server.flushMsMax = 1 + upTo(slowDisk, random);
    }),
    cut: weighted(2, cut),
    partition: weighted(1, ({ random }) => server.failOver(random.next() * aroundLeaseMs(random), 1)),
    'half-flush': weighted(2, ({ random }) => {
      const [lagMs, keptPart] = [random.next() * LAG_MS_MAX, upTo(1, random)];
      const outageMs = random.next() * LAG_MS_MAX;
      server.flushMsMax = 4 * LAG_MS_MAX;
      network.responseLossProbability = LAG_LOSS_PROBABILITY;
      world.later(lagMs, () => {
        network.responseLossProbability = 0;
        server.flushMsMax = 1;
        server.failOver(outageMs, keptPart);
      });
    }),
    pause: weighted(2, (injector) => host.pause(injector.randomNode(), aroundLeaseMs(injector.random))),
    // Leases end before their members expect it, so that only the fence stops a previous owner.
    drift: weighted(2, (injector) => {
      server.clockAheadMs += aroundLeaseMs(injector.random);
      if (injector.random.next() < 0.5) cut(injector);
    }),
    members: weighted(4, ({ random }) => world.replaceMember(random)),
  };
}
