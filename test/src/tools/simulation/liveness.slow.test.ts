import { expect } from 'chai';
import type { PaxosSettings } from '../../../../machines/paxos/settings.ts';
import type { RaftSettings } from '../../../../machines/raft/settings.ts';
import { openKeyValueStore } from '../../../../src/applications/key-value-store/client.ts';
import type { ProtocolName } from '../../../../src/cluster/protocols.ts';
import { type LedgerEntry, ledger } from '../../../../src/protocols/replicated-log/ledger.ts';
import { seeds } from '../../../seeds.ts';
import { type Scene, sceneOf } from './support/scene.ts';

const PROTOCOLS: readonly ProtocolName[] = ['paxos', 'raft'];

/** Limits so small that a node needs a snapshot after a short absence. */
const SMALL_LIMITS: Partial<PaxosSettings & RaftSettings> = {
  decisionBytesMax: 2000,
  logKeptBytes: 2000,
  catchUpBytesMax: 1000,
  writeBehindMs: 10,
};

for (const protocol of PROTOCOLS) {
  describe(`a simulated ${protocol} cluster`, () => {
    const sceneWith = (
      seed: number,
      nodes: number,
      settings?: Partial<PaxosSettings & RaftSettings>,
    ): Promise<Scene> => sceneOf({ protocol, seed, nodes, ...(settings === undefined ? {} : { settings }) });

    it('keeps its leader while idle', async () => {
      await using scene = await sceneWith(1, 5);
      await scene.simulated.run(5000);
      expect(scene.roles.leaderships).to.deep.equal([{ number: 1, leader: '0' }]);
    });

    it('elects a new leader and completes a write within 400 ms of a leader crash', async () => {
      for (const seed of seeds(10)) {
        await using scene = await sceneWith(seed, 3);
        const { simulated } = scene;
        await scene.put('before');
        await simulated.cluster.crash(0);
        const diedMs = simulated.host.clock.now();
        await scene.put('after');
        expect(simulated.host.clock.now() - diedMs, `seed ${seed}`).to.be.below(400);
      }
    });

    it('keeps its leader when an isolated follower reconnects', async () => {
      for (const seed of seeds(10)) {
        await using scene = await sceneWith(seed, 3);
        await scene.isolate(2, true);
        await scene.put('meanwhile');
        await scene.simulated.run(1000);
        await scene.isolate(2, false);
        await scene.simulated.run(1000);
        expect(scene.roles.leaderships, `seed ${seed}`).to.have.length(1);
        await scene.simulated.runWhile(scene.simulated.cluster.settled(), 1000);
      }
    });

    it('keeps its new leader when the isolated previous leader reconnects', async () => {
      for (const seed of seeds(20)) {
        await using scene = await sceneWith(seed, 3);
        await scene.isolate(0, true);
        await scene.put('meanwhile');
        await scene.simulated.run(500);
        const leaderships = scene.roles.leaderships.length;
        const leader = await scene.leader();
        expect(leader).to.not.equal(0);
        await scene.isolate(0, false);
        await scene.simulated.run(1000);
        expect(scene.roles.leaderships, `seed ${seed}`).to.have.length(leaderships);
        expect(await scene.leader()).to.equal(leader);
      }
    });

    it('stays available with a stable leader when only one node reaches both sides of a partition', async () => {
      for (const seed of seeds(5)) {
        await using scene = await sceneWith(seed, 5);
        const { simulated, roles } = scene;
        for (const a of [0, 1]) for (const b of [3, 4]) await simulated.cluster.disconnect(a, b);
        for (let turn = 0; turn < 20; turn++) await scene.put(`key-${turn}`);
        const leaderships = roles.leaderships.length;
        await simulated.run(2000);
        expect(roles.leaderships.length - leaderships, `seed ${seed}: leader changes while idle`).to.equal(0);
      }
    });

    it('serves a client whose node is isolated, even while the cluster status is polled', async () => {
      await using scene = await sceneWith(1, 3);
      const { simulated } = scene;
      await scene.isolate(0, true);
      let isPolling = true;
      const poll = async () => {
        while (isPolling) {
          await simulated.cluster.status();
          await new Promise<void>((resolve) => simulated.host.clock.after(50, resolve));
        }
      };
      const polling = poll();
      await scene.put('key');
      const value = await simulated.runWhile(openKeyValueStore(scene.client).get('key'), 3000);
      expect(value).to.equal('value');
      isPolling = false;
      await simulated.runWhile(polling, 3000);
    });

    it('restores a lagging replica from a snapshot after each of several absences', async () => {
      // After a shorter absence, the leader would still have the entries that follow the last snapshot.
      await using scene = await sceneWith(2, 3, { ...SMALL_LIMITS, snapshotIdleMs: 50 });
      const { simulated, roles } = scene;
      for (let round = 1; round <= 3; round++) {
        await scene.isolate(2, true);
        for (let turn = 0; turn < 60; turn++) await scene.put(`key-${round}-${turn}`, 'x'.repeat(100));
        await simulated.run(100);
        await scene.isolate(2, false);
        await simulated.runWhile(simulated.cluster.settled(), 1500);
        expect(roles.snapshots.filter((node) => node === '2').length, `round ${round}`).to.be.at.least(round);
      }
    });

    it('responds to a waiting follow() as soon as the replica has installed a snapshot', async () => {
      await using scene = await sceneWith(2, 3, {
        ...SMALL_LIMITS,
        // With these limits, no log entries follow the snapshot.
        decisionBytesMax: 0,
        logKeptBytes: 0,
        snapshotIdleMs: 100,
      });
      const { simulated, roles, client } = scene;
      await scene.isolate(2, true);
      const entries = Array.from({ length: 60 }, (_, index): LedgerEntry => [client.name, index + 1]);
      for (const entry of entries) await simulated.runWhile(client.execute(ledger, entry), 1000);
      await simulated.run(500);
      const update = client.follow(ledger, null, 0, 2);
      await scene.isolate(2, false);
      await scene.settle(700);
      expect(roles.snapshots).to.include('2');
      // The response must arrive before the client retries.
      expect(await simulated.runWhile(update, 20)).to.deep.equal({ answer: entries, version: 60 });
    });

    it('retains no protocol state for completed operations', async () => {
      await using scene = await sceneWith(4, 3);
      const { simulated, roles, client } = scene;
      const entries = Array.from({ length: 500 }, (_, index): LedgerEntry => [client.name, index + 1]);
      await simulated.runWhile(Promise.all(entries.map((entry) => client.execute(ledger, entry))), 3000);
      await simulated.run(500);
      await simulated.runWhile(client.query(ledger, null), 1000);
      await simulated.run(500);
      expect(roles.observed).to.equal(3);
      expect(roles.retained()).to.deep.equal({});
    });

    it('drops reads that no majority can confirm, and serves their retries once a majority is back', async () => {
      await using scene = await sceneWith(5, 3);
      const { simulated, roles, client } = scene;
      await simulated.cluster.crash(1);
      await simulated.cluster.crash(2);
      const reads = Array.from({ length: 20 }, () => client.query(ledger, null, { timeoutMs: 60_000 }));
      const responses = Promise.all(reads);
      await simulated.run(5000);
      expect(roles.readsAt('0')).to.be.at.most(1);
      expect(roles.replicas.get('0')!.unconfirmed.size).to.be.at.most(1);
      await simulated.runWhile(simulated.cluster.restart(1), 1000);
      expect(await simulated.runWhile(responses, 3000)).to.deep.equal(reads.map(() => []));
    });

    it('preserves the order of calls that several clients make in the same tick', async () => {
      await using scene = await sceneWith(6, 3);
      const { simulated, client } = scene;
      const other = await simulated.runWhile(simulated.cluster.client(), 1000);
      const order = [client, other, client, other, other, client];
      const calls = order.map(({ name }, index): LedgerEntry => [name, index]);
      await simulated.runWhile(
        Promise.all(calls.map((entry, index) => order[index]!.execute(ledger, entry))),
        1000,
      );
      expect(await simulated.runWhile(client.query(ledger, null), 1000)).to.deep.equal(calls);
    });

    it('resolves follow() even if its request or its update was lost', async () => {
      await using scene = await sceneWith(7, 3);
      const { simulated, client } = scene;
      simulated.host.changeNetwork({ clientLossProbability: 1 });
      const update = client.follow(ledger, null, 0, 0);
      await simulated.run(10);
      simulated.host.changeNetwork({ clientLossProbability: 0 });
      await simulated.runWhile(client.execute(ledger, [client.name, 1]), 1000);
      expect(await simulated.runWhile(update, 2000)).to.deep.equal({
        answer: [[client.name, 1]],
        version: 1,
      });
    });
  });
}
