import { expect } from 'chai';
import { openActors, openKeyValueStore } from 'synod';
import { seededRandom } from '../../../../actors/core/world.ts';
import { backupSourcesOf } from '../../../../src/cluster/cluster-status.ts';
import { codeOf, rejectionIfAny, rejectionOf } from '../../../errors.ts';
import { hasTypicalSeeds, seeds } from '../../../seeds.ts';
import { counters } from '../../../src/durable/counters.ts';
import { counter } from '../counter.ts';
import { Deployments } from './deployments.ts';

const UNKNOWN = 'SYNOD_UNKNOWN_APPLICATION';
const FORGOTTEN = 'SYNOD_RESULT_FORGOTTEN';
/** The counts that an addition can leave behind, if its outcome is known. */
const COUNTS_AFTER: Record<string, unknown[]> = { applied: [1], [FORGOTTEN]: [1], [UNKNOWN]: [undefined] };
const STEPS = 25;
const ALL = [0, 1, 2];
/** Long enough for an idle node to write its store. */
const SAVE_MS = 1000;

/** A lagging node needs a snapshot, in many pieces. */
const SHORT_LOG = {
  raft: { logKeptBytes: 0, catchUpBytesMax: 200 },
  paxos: { decisionBytesMax: 1, catchUpBytesMax: 200 },
};

const isAboutAbsence = (warning: string): boolean => warning.includes('does not have the application');

for (const protocol of ['raft', 'paxos'] as const)
  describe(`nodes with different applications: ${protocol}`, () => {
    const UNRELIABLE = { network: { lossProbability: 0.02 }, settings: SHORT_LOG[protocol] };

    async function started(seed = 1, options = {}): Promise<Deployments> {
      const deployments = new Deployments(protocol, seed, options);
      await deployments.drive(deployments.cluster.start());
      return deployments;
    }

    async function add({ cluster, drive }: Deployments, name: string): Promise<unknown> {
      const client = await drive(cluster.client());
      return drive(client.execute(counter, [name, 1]));
    }

    it('keeps the unsaved operations of an application through starts without it', async () => {
      await using deployments = await started();
      await add(deployments, 'a');
      for (let start = 0; start < 2; start++) {
        await deployments.deploy(ALL, false);
        await deployments.wait(SAVE_MS);
        expect(await deployments.deferred()).to.deep.equal(ALL.map(() => ({ counter: 1 })));
      }
      await deployments.deploy(ALL, true);
      expect(await deployments.counters()).to.deep.equal([{ a: 1 }, { a: 1 }, { a: 1 }]);
      expect(await deployments.deferred()).to.deep.equal([undefined, undefined, undefined]);
    });

    it('warns once on each follower that lacks an application in use, and keeps its operations there', async () => {
      await using deployments = await started();
      for (const follower of [1, 2]) {
        await deployments.deploy([follower], false);
        // Node 0 steps down if the next follower stops before this one has answered a heartbeat.
        await deployments.wait(SAVE_MS);
      }
      for (let count = 1; count <= 3; count++) {
        expect(await add(deployments, 'a')).to.equal(count);
        await deployments.wait(SAVE_MS);
      }
      await deployments.deploy([2], false);
      await deployments.wait(SAVE_MS);
      const warned = deployments.warnings.map((message) => message.split(',')[0]);
      expect(warned).to.have.members(
        [1, 2].map((node) => `node ${node} does not have the application "counter"`),
      );
      expect(await deployments.deferred()).to.deep.equal([undefined, { counter: 3 }, { counter: 3 }]);
      await deployments.crash(ALL);
      deployments.world.forget('0');
      await deployments.deploy([1, 2, 0], true);
      expect(await deployments.counters()).to.deep.equal([{ a: 3 }, { a: 3 }, { a: 3 }]);
    });

    it('serves the other applications under a new leader that lacks an application in use', async () => {
      await using deployments = await started();
      const { cluster, drive } = deployments;
      await deployments.deploy([1], false);
      await deployments.deploy([2], false);
      await add(deployments, 'a');
      await deployments.crash([0]);
      await drive(openKeyValueStore(await drive(cluster.client())).put('key', 'value'));
      expect(await codeOf(add(deployments, 'a'))).to.equal(UNKNOWN);
      expect(deployments.stops).to.deep.equal([]);
      await deployments.deploy(ALL, true);
      expect(await deployments.counters()).to.deep.equal([{ a: 1 }, { a: 1 }, { a: 1 }]);
    });

    it('replays the deferred operations of a snapshot before it answers a query', async () => {
      await using deployments = await started(1, { settings: SHORT_LOG[protocol] });
      const { cluster, drive } = deployments;
      await deployments.crash([2]);
      await deployments.deploy([1], false);
      await add(deployments, 'a');
      await deployments.wait(SAVE_MS);
      await deployments.crash([0]);
      await deployments.deploy([2], true);
      const client = await drive(cluster.client());
      expect(await drive(client.query(counter, '', { node: 2, consistency: 'stale' }))).to.deep.equal([
        ['a', 1],
      ]);
    });

    it('elects another node than the one that is replaying deferred operations', async () => {
      for (const seed of seeds(6, 50)) {
        // Each slot of the replay waits for the disk.
        await using deployments = await started(seed, {
          settings: { writeBehindBytes: 0 },
          disk: { flushMsMin: 20, flushMsMax: 20 },
        });
        const { cluster, drive } = deployments;
        await deployments.deploy([1], false);
        const client = await drive(cluster.client());
        for (let count = 0; count < 200; count++) await drive(client.execute(counter, ['a', 1]));
        await drive(cluster.settled());
        await deployments.deploy([1], true);
        await deployments.crash([0]);
        await drive(openKeyValueStore(client).put('key', 'value'));
        const { leader, nodes } = await drive(cluster.status());
        expect(leader).to.equal(2);
        expect(nodes[1]).to.include({ ready: false }).and.have.property('deferred');
      }
    });

    it('does not pass discarded operations to a node that has lost its data', async () => {
      const settings: { discardDeferredUntil?: object } = {};
      await using deployments = await started(1, { settings });
      const { cluster, drive, world } = deployments;
      const restart = async (node: number, isEmpty: boolean) => {
        await deployments.crash([node]);
        if (isEmpty) world.forget(String(node));
        await deployments.deploy([node], false);
        await drive(cluster.settled());
        await deployments.wait(SAVE_MS);
      };
      await add(deployments, 'a');
      await deployments.deploy(ALL, false);
      await drive(cluster.settled());
      settings.discardDeferredUntil = { counter: (await drive(cluster.status())).nodes[0]!.applied };
      for (const node of ALL) await restart(node, false);
      delete settings.discardDeferredUntil;
      for (const node of ALL) {
        await restart(node, node === 2);
        expect(await deployments.deferred()).to.deep.equal([undefined, undefined, undefined]);
      }
    });

    it('makes a backup from a node without deferred operations', async () => {
      await using deployments = await started();
      const { cluster, drive } = deployments;
      await deployments.deploy([1], false);
      await deployments.deploy([2], false);
      await add(deployments, 'a');
      await drive(cluster.settled());
      expect(
        backupSourcesOf((await drive(Promise.all(ALL.map((node) => cluster.report(node))))) as never),
      ).to.deep.equal(['0', '1', '2']);
    });

    it('names the node without a fromMachine application when a call times out under it', async () => {
      await using deployments = await started(1, { isMachine: true });
      const { cluster, drive } = deployments;
      await deployments.deploy(ALL, false);
      const actors = openActors(await drive(cluster.client()), counters);
      const error = await drive(rejectionOf(actors.start({ id: 'a', input: { from: 0 } })));
      expect(error).to.include({ code: 'SYNOD_TIMEOUT' });
      expect(error.cause).to.include({ code: UNKNOWN });
      expect(error.message).to.include('node 0 is up, but has not responded for the application "counters"');
    });

    it('restarts after rejecting an operation, and does not apply it once the application is added', async () => {
      await using deployments = await started();
      await deployments.deploy(ALL, false);
      expect(await codeOf(add(deployments, 'a'))).to.equal(UNKNOWN);
      await deployments.deploy(ALL, false);
      await deployments.deploy(ALL, true);
      expect(await deployments.counters()).to.deep.equal([{}, {}, {}]);
    });

    it('names an unknown application in the error of every call', async () => {
      await using deployments = await started();
      const { cluster, drive } = deployments;
      await deployments.deploy(ALL, false);
      const client = await drive(cluster.client());
      const calls = [
        client.execute(counter, ['a', 1]),
        client.query(counter, ''),
        client.follow(counter, '', 0, 1),
      ];
      for (const error of await drive(Promise.all(calls.map((call) => rejectionOf(call))))) {
        expect(error).to.include({ code: UNKNOWN });
        expect(error.message).to.include('unknown application "counter"');
      }
    });

    it('keeps all nodes running and the actors intact, whichever nodes have a fromMachine application', async () => {
      let runsWithAbsence = 0;
      for (const seed of seeds(12, 200)) {
        const random = seededRandom(seed);
        await using deployments = new Deployments(protocol, seed, { ...UNRELIABLE, isMachine: true });
        const { cluster, drive } = deployments;
        await drive(cluster.start());
        const actors = openActors(await drive(cluster.client()), counters);
        const actor = await drive(actors.start({ id: 'a', input: { from: 0 } }));
        const sends: Promise<unknown>[] = [];
        for (let step = 0; step < STEPS; step++) {
          sends.push(actor.send({ type: 'add' }, { timeoutMs: 60_000 }));
          await deployments.wait(random.next() < 0.3 ? 300 : random.integer(0, 20));
          await deployments.deploy(random.next() < 0.2 ? ALL : [random.integer(0, 2)], random.next() < 0.5);
        }
        await deployments.deploy(ALL, true);
        await drive(Promise.all(sends));
        await deployments.wait(SAVE_MS);
        expect((await drive(actor.getSnapshot())).context.count).to.equal(STEPS);
        expect(deployments.stops).to.deep.equal([]);
        expect((await drive(cluster.status())).differences).to.deep.equal([]);
        if (deployments.warnings.some(isAboutAbsence)) runsWithAbsence += 1;
      }
      if (hasTypicalSeeds) expect(runsWithAbsence).to.be.at.least(8);
    });

    for (const absence of ['was down', 'has lost its data'] as const)
      it(`passes the data of a removed application to a node that ${absence}`, async () => {
        for (const seed of seeds(5, 50)) {
          await using deployments = await started(seed);
          if (absence === 'was down') await deployments.crash([2]);
          await add(deployments, 'a');
          await deployments.wait(SAVE_MS);
          await deployments.crash(ALL);
          if (absence === 'has lost its data') deployments.world.forget('2');
          await deployments.deploy(
            ALL.map((node) => (node + seed) % 3),
            false,
          );
          const client = await deployments.drive(deployments.cluster.client());
          await deployments.drive(openKeyValueStore(client).put('key', 'value'));
          await deployments.wait(SAVE_MS);
          expect(deployments.stops).to.deep.equal([]);
          await deployments.deploy(ALL, true);
          expect(await deployments.counters()).to.deep.equal([{ a: 1 }, { a: 1 }, { a: 1 }]);
        }
      });

    it('keeps all nodes running, and gives each operation one outcome, whatever applications they have', async () => {
      const seen = new Set<string>();
      // Raft rarely forgets a result.
      for (const seed of seeds(protocol === 'raft' ? 29 : 20, 500)) {
        const random = seededRandom(seed);
        await using deployments = await started(seed, UNRELIABLE);
        const { cluster, drive } = deployments;
        const client = await drive(cluster.client({ timeoutMs: 2000 }));
        const store = openKeyValueStore(client);
        const errors = new Map<string, ReturnType<typeof rejectionIfAny>>();
        const acknowledged: string[] = [];
        const reads: Promise<readonly [expected: string[], found: unknown]>[] = [];
        for (let step = 0; step < STEPS; step++) {
          // Both operations travel in one chunk.
          void rejectionIfAny(store.put('step', `${step}`));
          const adding = client.execute(counter, [`${step}`, 1]).then(() => acknowledged.push(`${step}`));
          errors.set(`${step}`, rejectionIfAny(adding));
          await deployments.wait(random.next() < 0.3 ? 300 : random.integer(0, 20));
          const nodes = random.next() < 0.3 ? ALL : [random.integer(0, 2)];
          if (random.next() < 0.15) await deployments.crash([random.integer(0, 2)]);
          else await deployments.deploy(nodes, random.next() < 0.6);
          const expected = [...acknowledged];
          const reading = client.query(counter, '').catch(() => undefined);
          reads.push(reading.then((found) => [expected, found]));
        }
        await deployments.deploy(ALL, false);
        await drive(openKeyValueStore(await drive(cluster.client())).put('step', 'last'));
        await deployments.deploy(ALL, true);
        await drive(Promise.all(errors.values()));
        expect(deployments.stops).to.deep.equal([]);

        const [first, ...others] = await deployments.counters();
        expect(others).to.deep.equal([first, first]);
        for (const [name, settled] of errors) {
          const error = await settled;
          const allowed = COUNTS_AFTER[error?.code ?? 'applied'] ?? [undefined, 1];
          expect(first![name], `the operation ${name}, with the error ${error}`).to.be.oneOf(allowed);
          seen.add(error?.code ?? 'applied');
        }
        for (const [expected, found] of await drive(Promise.all(reads))) {
          if (found === undefined) continue;
          expect((found as [string][]).map(([name]) => name)).to.include.members(expected);
          if (expected.length > 0) seen.add('read');
        }
        await deployments.wait(SAVE_MS);
        expect(await deployments.deferred()).to.deep.equal([undefined, undefined, undefined]);
        // The logs keep almost nothing.
        const warnings = deployments.warnings.filter((warning) => !warning.includes('cannot catch up'));
        expect(warnings.filter((warning) => !isAboutAbsence(warning))).to.deep.equal([]);
        if (warnings.length > 0) seen.add('deferred');
      }
      if (hasTypicalSeeds)
        expect([...seen]).to.include.members(['applied', UNKNOWN, FORGOTTEN, 'deferred', 'read']);
    });
  });
