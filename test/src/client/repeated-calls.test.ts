import { expect } from 'chai';
import { pause, seededRandom } from '../../../actors/core/world.ts';
import { PROTOCOL_NAMES, type ProtocolName } from '../../../src/cluster/protocols.ts';
import { kv, openKeyValueStore } from '../../../src/index.ts';
import { createSimulatedCluster } from '../../../src/simulation.ts';
import { driverOf } from '../../drive.ts';
import { type CodedError, codeOf, rejectionOf } from '../../errors.ts';
import { counter } from '../../machines/replication/counter.ts';
import { hasTypicalSeeds, seeds } from '../../seeds.ts';

const HOUR_MS = 3_600_000;
const REQUESTS = 40;

/** A lagging node needs a snapshot, in many pieces. */
const SHORT_LOG = {
  raft: { logKeptBytes: 0, catchUpBytesMax: 2000, writeBehindMs: 100 },
  paxos: { decisionBytesMax: 1, catchUpBytesMax: 2000, writeBehindMs: 100 },
};
const UNRELIABLE = {
  lossProbability: 0.02,
  clientLossProbability: 0.05,
  duplicateProbability: 0.05,
  reorderProbability: 0.05,
};

async function startCluster(protocol: ProtocolName, options: object = {}) {
  const warnings: string[] = [];
  const { cluster, world } = createSimulatedCluster({
    protocol,
    nodes: 3,
    application: [counter, kv],
    seed: 1,
    onWarning: ({ message }) => void warnings.push(message),
    ...options,
  });
  const drive = driverOf(world, 600_000);
  await drive(cluster.start());
  return {
    cluster,
    world,
    drive,
    warnings,
    /** Adds 1 through a new client, as another instance of a service would. */
    async add(idempotencyKey: string): Promise<number> {
      await using client = await drive(cluster.client());
      return await drive(client.execute(counter, ['a', 1], { idempotencyKey }));
    },
    [Symbol.asyncDispose]: () => drive(cluster.close()),
  };
}

for (const protocol of PROTOCOL_NAMES) {
  describe(`a call with an idempotency key to ${protocol}`, () => {
    it('takes effect once and returns one result, although clients repeat and abort it under faults', async () => {
      const seen = new Set<string | undefined>();
      for (const seed of seeds(4, 200)) {
        const trace = (event: object): void => {
          if (JSON.stringify(event).includes('snapshotPiece')) seen.add('snapshot');
        };
        const settings = SHORT_LOG[protocol];
        await using running = await startCluster(protocol, { seed, network: UNRELIABLE, settings, trace });
        const { cluster, world, drive } = running;
        const random = seededRandom(seed);
        const wait = (msMax: number) => pause(world.clock, random.integer(0, msMax));

        /** Repeats a request on new clients until one gets a result. */
        async function request(idempotencyKey: string): Promise<number> {
          await wait(4000);
          for (;;) {
            await using client = await cluster.client({ timeoutMs: 60_000 });
            const stopper = new AbortController();
            if (random.next() < 0.3) void wait(3).then(() => stopper.abort());
            const options = { idempotencyKey, signal: stopper.signal, timeoutMs: 200 };
            try {
              return await client.execute(counter, ['a', 1], options);
            } catch (error) {
              const { code } = error as CodedError;
              expect(code).to.be.oneOf(['SYNOD_GIVEN_UP', 'SYNOD_TIMEOUT', 'SYNOD_NO_QUORUM']);
              seen.add(code);
            }
          }
        }

        async function injectFaults(): Promise<void> {
          for (let fault = 0; fault < 8; fault++) {
            const { nodes } = await cluster.status();
            const leader = nodes.findIndex(({ leads }) => leads);
            const node = leader >= 0 && random.next() < 0.7 ? leader : random.integer(0, 2);
            const others = cluster.nodes.filter((other) => other !== node);
            if (random.next() < 0.3) {
              for (const other of others) await cluster.disconnect(node, other);
              await wait(600);
              for (const other of others) await cluster.connect(node, other);
            } else {
              const crashed = random.next() < 0.2 ? cluster.nodes : [node];
              for (const each of crashed) await cluster.crash(each);
              await wait(600);
              await Promise.all(crashed.map((each) => cluster.restart(each)));
            }
            await wait(300);
          }
        }

        const keys = Array.from({ length: REQUESTS }, (_, number) => `request-${number}`);
        const requests = Promise.all(
          keys.map((key) => Promise.all([request(key), request(key), request(key)])),
        );
        const [results] = await drive(Promise.all([requests, injectFaults()]));
        const sums = results.map(([sum]) => sum);
        expect(results).to.deep.equal(sums.map((sum) => [sum, sum, sum]));
        expect(sums).to.have.members(keys.map((_, number) => number + 1));
        await drive(cluster.settled());
        const client = await drive(cluster.client());
        for (const node of cluster.nodes)
          expect(await drive(client.query(counter, '', { node, consistency: 'stale' }))).to.deep.equal([
            ['a', REQUESTS],
          ]);
        expect(running.warnings.filter((message) => message.includes('different data'))).to.deep.equal([]);
      }
      if (hasTypicalSeeds)
        expect([...seen]).to.include.members(['snapshot', 'SYNOD_GIVEN_UP', 'SYNOD_TIMEOUT']);
    });

    it('is remembered for 24 hours of an idle cluster, and not by the wall clock', async () => {
      await using running = await startCluster(protocol);
      const { world, add } = running;
      expect(await add('k')).to.equal(1);
      world.timeMs += 1000 * HOUR_MS;
      await world.run(world.clock.now() + 24 * HOUR_MS - 1000);
      expect(await add('k')).to.equal(1);
      await world.run(world.clock.now() + 2000);
      expect(await add('k')).to.equal(2);
    });

    it('is rejected at the limit until older keys have expired, also after all nodes have restarted', async () => {
      const settings = { idempotencyBytesMax: 1, idempotencyKeysMs: HOUR_MS };
      await using running = await startCluster(protocol, { settings });
      const { cluster, world, drive, add } = running;
      await add('first');
      for (const node of cluster.nodes) await drive(cluster.crash(node));
      await drive(Promise.all(cluster.nodes.map((node) => cluster.restart(node))));
      const { code, message } = await rejectionOf(add('second'));
      expect(code).to.equal('SYNOD_OVERLOADED');
      expect(message).to.include('idempotencyBytesMax');
      expect(await add('first')).to.equal(1);
      await world.run(world.clock.now() + HOUR_MS + 2000);
      expect(await add('second')).to.equal(2);
    });

    it('keeps its order among other calls, and leaves its key unused for an unknown application', async () => {
      await using running = await startCluster(protocol);
      const { cluster, drive } = running;
      const client = await drive(cluster.client());
      const store = openKeyValueStore(client);
      const options = { idempotencyKey: 'k' };
      const calls = [
        store.put('a', '1'),
        store.compareAndSet('a', '1', '2', options),
        store.compareAndSet('a', '1', '2'),
        codeOf(client.execute({ name: 'unknown' }, 1, options)),
        store.compareAndSet('a', '1', '2', options),
        codeOf(store.put('a', '3', options)),
        store.compareAndSet('a', '2', '4'),
      ];
      const expected = [
        undefined,
        true,
        false,
        'SYNOD_UNKNOWN_APPLICATION',
        true,
        'SYNOD_IDEMPOTENCY_CONFLICT',
        true,
      ];
      expect(await drive(Promise.all(calls))).to.deep.equal(expected);
      expect(await drive(Array.fromAsync(store.scan()))).to.deep.equal([['a', '4']]);
    });

    it('repeats the message of an error, and rejects an invalid key', async () => {
      await using running = await startCluster(protocol);
      const { cluster, drive } = running;
      const client = await drive(cluster.client());
      const subtract = (idempotencyKey: string) =>
        drive(rejectionOf(client.execute(counter, ['a', -1], { idempotencyKey })));
      for (const _ of [1, 2]) expect((await subtract('k')).message).to.include('a counter does not go down');
      for (const key of ['', 'é'.repeat(257), '\ud800'])
        expect((await subtract(key)).code).to.equal('SYNOD_BAD_OPTION');
    });
  });
}
