import { expect } from 'chai';
import { pause, seededRandom } from '../../../../actors/core/world.ts';
import { lockService } from '../../../../src/applications/locks/application.ts';
import { type Lock, openLocks } from '../../../../src/applications/locks/client.ts';
import type { Client } from '../../../../src/client/client.ts';
import { PROTOCOL_NAMES, type ProtocolName } from '../../../../src/cluster/protocols.ts';
import { hasTypicalSeeds, seeds } from '../../../seeds.ts';
import { FAULTY_NETWORK, Service } from '../../client/watches/instances.ts';

const LEASE_MS = 1000;

interface Conditions {
  /** The nodes' clocks run faster by up to this part, and the instances' clocks slower. */
  readonly drift: number;
  readonly pauseMsMax: number;
  /** Whether a holder reads `signal.aborted`, instead of listening for the event. */
  readonly readsSignal?: boolean;
}

/** Together, drift and pauses use up almost the tenth of the lease that the manual allows. */
const WITHIN_BOUNDS: Conditions = { drift: 0.02, pauseMsMax: 0.05 * LEASE_MS };

function nothingReached() {
  return { grants: 0, directHandovers: 0, losses: 0, abandonedWaits: 0 };
}

function observeResults(client: Client, observe: (result: unknown) => void): void {
  client.execute = new Proxy(client.execute, {
    async apply(execute, _, parameters) {
      const result = await Reflect.apply(execute, client, parameters);
      observe(result);
      return result;
    },
  });
}

/** Three instances compete for two locks. Returns the violations. */
async function violationsOf(
  protocol: ProtocolName,
  seed: number,
  conditions: Conditions,
  reached = nothingReached(),
): Promise<string[]> {
  const random = seededRandom(seed);
  const drift = (): number => conditions.drift * random.integer(0, 2) * 0.5;
  const clockRates = { 0: 1 + drift(), 1: 1 + drift(), 2: 1 + drift() };
  await using service = await Service.start(protocol, { seed, network: FAULTY_NETWORK, clockRates });
  const { clock } = service.world;
  const violations: string[] = [];
  const lastHolders = new Map<string, { readonly token: number; readonly isAborted: () => boolean }>();
  const tokensInResults = new Set<unknown>();
  const hold = async (lock: Pick<Lock, 'name' | 'token' | 'signal'>): Promise<void> => {
    const { name, token, signal } = lock;
    let hasEvent = false;
    signal.onabort = () => {
      hasEvent = true;
    };
    const last = lastHolders.get(name);
    if (last !== undefined && token <= last.token) violations.push(`token ${token} follows ${last.token}`);
    if (last?.isAborted() === false) violations.push(`two holders: ${last.token} and ${token}`);
    lastHolders.set(name, {
      token,
      isAborted: () => (conditions.readsSignal ? signal.aborted : hasEvent),
    });
    reached.grants += 1;
    if (!tokensInResults.has(token)) reached.directHandovers += 1;
    await pause(clock, random.integer(0, 3 * LEASE_MS));
    if (signal.aborted) reached.losses += 1;
  };
  let isRunning = true;
  const compete = async (): Promise<void> => {
    const { client } = service.add(1 - drift());
    observeResults(client, (result) => tokensInResults.add(Object(result).token));
    const locks = openLocks(client);
    while (isRunning) {
      const name = random.next() < 0.8 ? 'a' : 'b';
      const impatient = new AbortController();
      clock.after(random.integer(0, 8 * LEASE_MS), () => impatient.abort());
      const options = { leaseMs: LEASE_MS, signal: impatient.signal };
      const way = random.integer(0, 2);
      try {
        if (way === 0) await locks.whileHolding(name, hold, options);
        else {
          await using lock = await (way === 1 ? locks.acquire : locks.tryAcquire)(name, options);
          await (lock === undefined ? pause(clock, 100) : hold(lock));
        }
      } catch (error) {
        expect(Object(error).code).to.be.oneOf(['SYNOD_GIVEN_UP', 'SYNOD_TIMEOUT']);
        reached.abandonedWaits += 1;
      }
    }
  };
  const competitors = Promise.all([compete(), compete(), compete()]);
  for (let step = 0; step < 15; step++) await service.disturb(random, 3 * LEASE_MS, conditions.pauseMsMax);
  isRunning = false;
  await service.drive(competitors);
  await service.wait(5 * LEASE_MS);
  // No request is left to block the locks.
  const locks = openLocks(service.add().client);
  await service.drive(Promise.all([locks.acquire('a'), locks.acquire('b')]), 10 * LEASE_MS);
  return violations;
}

async function finds(protocol: ProtocolName, conditions: Conditions, kind: string): Promise<boolean> {
  for (let seed = 1; seed <= 30; seed++)
    if ((await violationsOf(protocol, seed, conditions)).some((violation) => violation.startsWith(kind)))
      return true;
  return false;
}

for (const protocol of PROTOCOL_NAMES)
  describe(`the locks of a ${protocol} cluster under faults`, () => {
    it('have one holder and rising tokens while clocks and pauses stay within the bounds', async () => {
      const reached = nothingReached();
      for (const seed of seeds(5, 300))
        expect(await violationsOf(protocol, seed, WITHIN_BOUNDS, reached)).to.deep.equal([]);
      if (hasTypicalSeeds) expect(Math.min(...Object.values(reached))).to.be.above(0);
    });

    it('have one holder after any pause, if the holder reads its signal', async () => {
      const conditions = { drift: 0.02, pauseMsMax: 5 * LEASE_MS, readsSignal: true };
      for (const seed of seeds(2, 100))
        expect(await violationsOf(protocol, seed, conditions)).to.deep.equal([]);
    });

    it('have two holders when clocks drift beyond the bounds', async () => {
      expect(await finds(protocol, { drift: 0.4, pauseMsMax: 1 }, 'two holders')).to.equal(true);
    });

    it('repeat a token when the application does not store the last one', async () => {
      const { apply } = lockService;
      lockService.apply = (operation, state) => {
        state.delete('lastToken');
        return apply(operation, state);
      };
      try {
        expect(await finds(protocol, WITHIN_BOUNDS, 'token')).to.equal(true);
      } finally {
        lockService.apply = apply;
      }
    });
  });
