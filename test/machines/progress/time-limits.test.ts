import { expect } from 'chai';
import { type Client, kv, openKeyValueStore } from 'synod';
import { createSimulatedCluster } from 'synod/simulation';
import { seeds } from '../../seeds.ts';
import { controlsOf, LOGS, startLog } from './slow-cluster.ts';

const ROUND_TRIP_MS = 400;
const FLUSH_MS = 250;
const PATIENT = { timeoutMs: 60_000 };
const OPTIONS = {
  raft: { protocol: 'raft', application: kv },
  paxos: { protocol: 'paxos', application: kv },
  '2pc': { protocol: '2pc' },
  'paxos-commit': { protocol: '2pc', coordinator: 'replicated' },
};

for (const protocol of ['raft', 'paxos', '2pc', 'paxos-commit'] as const) {
  describe(`${protocol} with its default timeouts`, () => {
    it('starts on slow links and disks, survives a restart of its leader, and reports the measured times', async () => {
      for (const seed of seeds(1, 50)) {
        const isLog = protocol === 'raft' || protocol === 'paxos';
        const disk = { flushMsMin: FLUSH_MS, flushMsMax: FLUSH_MS };
        const options = { ...OPTIONS[protocol], nodes: 3, seed, disk };
        const { cluster, world } = createSimulatedCluster(options as { protocol: '2pc'; nodes: 3; seed: 1 });
        const { finish, delay } = controlsOf(world);
        await delay(ROUND_TRIP_MS);
        await finish(cluster.start());
        const client = await finish(cluster.client(PATIENT));
        const store = isLog ? openKeyValueStore(client as unknown as Client) : client;
        await finish<unknown>(store.put('key', 'before'));

        const { leader, nodes } = await finish(cluster.status());
        const { flushMs, roundTripMs } = nodes[leader!]!.times!;
        expect(flushMs).to.be.within(FLUSH_MS, 2 * FLUSH_MS);
        expect(Object.values(roundTripMs)).to.have.length(2);
        for (const ms of Object.values(roundTripMs))
          expect(ms).to.be.within(ROUND_TRIP_MS, ROUND_TRIP_MS + 20);

        await finish(cluster.crash(leader!));
        await finish(cluster.restart(leader!));
        await finish(cluster.settled());
        await finish<unknown>(store.put('key', 'after'));
        expect(await finish<unknown>(store.get('key'))).to.equal('after');
        await finish(cluster.close());
      }
    });
  });
}

for (const protocol of LOGS) {
  describe(`the time limits of ${protocol}`, () => {
    it('shrink again when the links have recovered', async () => {
      await using log = await startLog(protocol);
      const { world, store, finish, pass, delay } = log;
      await delay(1000);
      await finish(store.put('key', 'slow', PATIENT));
      await delay(0);
      await pass(5000);
      const leader = String(await log.leader());
      for (const other of world.nodes) await world.link(leader, other, false);
      await finish(store.put('key', 'fast'), 1000);
    });

    it('do not keep the time of a flush that was slow long ago', async () => {
      await using log = await startLog(protocol, { skipIdle: false, settings: { heartbeatMs: 60 } });
      const { world, store, finish } = log;
      world.changePace('1', { flushMsMax: 3000 });
      await finish(store.put('key', 'slow'));
      world.changePace('1', { flushMsMax: 1 });
      await log.pass(15_000);
      world.pause('0', 5000);
      await finish(store.put('key', 'fast'), 1000);
    });

    it('of a client shrink again after slow responses', async () => {
      await using log = await startLog(protocol, { settings: { heartbeatMs: 60 } });
      const { world, store, finish } = log;
      for (const node of world.nodes) await world.changeLink(node, 'clients', { delayMs: 3000 });
      for (const value of ['one', 'two']) await finish(store.put('key', value));
      world.mendLinks();
      for (let count = 0; count < 10; count++) {
        await log.pass(500);
        await finish(store.put('key', 'fast'));
      }
      world.pause('0', 5000);
      await finish(store.put('key', 'last'), 1000);
    });

    it('let a write succeed within 2 s after a partition of an hour', async () => {
      await using log = await startLog(protocol);
      log.connect(false);
      await log.pass(3_600_000);
      log.connect(true);
      await log.finish(log.store.put('key', 'value'), 2000);
    });

    it('keep the leader while a value needs seconds to cross a link, and the value crosses it once', async () => {
      await using log = await startLog(protocol);
      const leader = await log.leader();
      log.throttle(100);
      const [fromClients, fromLeader] = [log.countBytes('clients'), log.countBytes(String(leader))];
      await log.finish(log.store.put('key', 'x'.repeat(300_000)));
      expect(await log.leader()).to.equal(leader);
      expect(fromClients.bytes).to.be.below(1.1 * 300_000);
      expect(fromLeader.bytes).to.be.below(2 * 1.4 * 300_000);
    });
  });
}

describe('two-phase commit on links that are slower than `voteTimeoutMs`', () => {
  it('commits its first transaction, and one after an idle minute', async () => {
    const { cluster, world } = createSimulatedCluster({ protocol: '2pc', nodes: 3, seed: 1 });
    const { finish, delay, pass } = controlsOf(world);
    await delay(1500);
    await finish(cluster.start());
    const client = await finish(cluster.client());
    expect(await finish(client.put('key', 'first'))).to.equal('committed');
    await pass(60_000);
    expect(await finish(client.put('key', 'second'))).to.equal('committed');
    await finish(cluster.close());
  });
});

describe('a Multi-Paxos candidate whose phase 1 outlasts the election timeout', () => {
  it('is not preempted by the nodes that are sending their pvalues to it', async () => {
    for (const seed of [1, 2, 3]) {
      await using log = await startLog('paxos', { nodes: 5, seed });
      const leader = await log.leader();
      const before = (await log.finish(log.cluster.report(leader)))!.leader.term;
      // All followers accept the value, but the leader never learns that.
      for (const node of log.world.nodes) log.world.linkOneWay(node, String(leader), false);
      const written = log.store.put('key', 'x'.repeat(300_000), { timeoutMs: 60_000 });
      await log.pass(20);
      for (const from of log.world.nodes) for (const to of log.world.nodes) log.world.throttle(from, to, 200);
      await log.finish(log.cluster.crash(leader));
      await log.finish(written, 12_000);
      const after = (await log.finish(log.cluster.report(await log.leader())))!.leader.term;
      expect(after).to.equal(before + 1);
    }
  });

  it('keeps the others waiting only briefly if its own links are the slow ones', async () => {
    for (const slow of ['1', '2', '3', '4']) {
      await using log = await startLog('paxos', { nodes: 5 });
      for (const node of log.world.nodes) log.world.linkOneWay(node, '0', false);
      const written = log.store.put('key', 'x'.repeat(500_000));
      await log.pass(20);
      for (const from of log.world.nodes) log.world.throttle(from, slow, 20);
      await log.finish(log.cluster.crash(0));
      await log.finish(written, 4000);
    }
  });
});

describe('Raft candidates whose pre-votes cross on a slow link', () => {
  it('do not split the votes', async () => {
    for (let seed = 1; seed <= 8; seed++) {
      await using log = await startLog('raft', { seed });
      await log.delay(200);
      await log.pass(3000);
      await log.finish(log.store.put('key', 'before'));
      const leader = await log.leader();
      const before = (await log.finish(log.cluster.report(leader)))!.leader.term;
      await log.finish(log.cluster.crash(leader));
      await log.finish(log.store.put('key', 'after'));
      const after = (await log.finish(log.cluster.report(await log.leader())))!.leader.term;
      expect(after, `seed ${seed}`).to.equal(before + 1);
    }
  });
});
