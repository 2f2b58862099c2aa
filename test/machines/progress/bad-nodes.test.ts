import { expect } from 'chai';
import { LOGS, startLog } from './slow-cluster.ts';

type Log = Awaited<ReturnType<typeof startLog>>;

/** Writes one value after the other, and returns how long the last write took. */
async function writeFor({ world, store, finish }: Log, ms: number): Promise<number> {
  const endMs = world.clock.now() + ms;
  for (;;) {
    const startMs = world.clock.now();
    await finish(store.put('key', 'value'));
    const tookMs = world.clock.now() - startMs;
    if (world.clock.now() >= endMs) return tookMs;
    await world.run(world.clock.now() + 20);
  }
}

for (const protocol of LOGS) {
  describe(`a ${protocol} cluster with one bad node`, () => {
    it('replaces a leader whose disk has stopped within 2 s', async () => {
      await using log = await startLog(protocol);
      const leader = await log.leader();
      log.world.changePace(String(leader), { flushMsMax: 1e9 });
      await log.finish(log.store.put('key', 'value'), 2000);
      await log.finish(log.cluster.crash(leader));
    });

    it('replaces a leader whose disk is much slower than the others', async () => {
      await using log = await startLog(protocol);
      const leader = await log.leader();
      log.world.changePace(String(leader), { flushMsMax: 1000 });
      expect(await writeFor(log, 8000)).to.be.below(10);
      expect(await log.leader()).to.not.equal(leader);
    });

    it('keeps its leader when all disks become slow', async () => {
      await using log = await startLog(protocol);
      const termOf = async (node: number) => (await log.finish(log.cluster.report(node)))!.leader.term;
      const leader = await log.leader();
      const term = await termOf(leader);
      for (const node of log.world.nodes) log.world.changePace(node, { flushMsMax: 150 });
      await writeFor(log, 8000);
      expect([await log.leader(), await termOf(leader)]).to.deep.equal([leader, term]);
    });

    it('serves a client that reaches only followers', async () => {
      await using log = await startLog(protocol);
      await log.cluster.disconnect(await log.leader(), 'clients');
      await log.finish(log.store.put('key', 'first'), 2000);
      await log.finish(log.store.put('key', 'second'), 20);
      expect(await log.finish(log.store.get('key'), 20)).to.equal('second');
    });

    it('updates a follower that hears the leader but cannot respond', async () => {
      await using log = await startLog(protocol);
      const leader = await log.leader();
      const node = (leader + 1) % 3;
      log.world.linkOneWay(String(node), String(leader), false);
      // The leader sends no more entries than its window allows.
      for (let count = 1; count <= 100; count++) await log.finish(log.store.put('key', `${count}`));
      await log.pass(5000);
      expect(await log.finish(log.store.get('key', { consistency: 'stale', node }))).to.equal('100');
    });

    it('replaces a leader that hears only a slow minority', async () => {
      await using log = await startLog(protocol, { nodes: 5 });
      const leader = await log.leader();
      const [slow, ...others] = log.world.nodes.filter((node) => node !== String(leader));
      log.world.throttle(String(leader), slow!, 100);
      for (let count = 0; count < 20; count++) await log.finish(log.store.put('key', 'x'.repeat(50_000)));
      await log.pass(3000);
      for (const other of others) log.world.linkOneWay(other, String(leader), false);
      await log.finish(log.store.put('key', 'value'), 2000);
    });

    for (const [count, bytes] of [
      [10, 50_000],
      [500, 1000],
    ] as const)
      it(`replaces a hung leader whose values of ${bytes} bytes are still queued on a slow link`, async () => {
        await using log = await startLog(
          protocol,
          protocol === 'raft' ? { settings: { reads: 'lease' } } : {},
        );
        const leader = await log.leader();
        log.world.throttle(String(leader), String((leader + 2) % 3), 50);
        for (let write = 0; write < count; write++) await log.finish(log.store.put('key', 'x'.repeat(bytes)));
        await log.pass(3000);
        log.world.pause(String(leader), 1e6);
        await log.finish(log.store.put('key', 'value'), 1000);
        await log.finish(log.cluster.crash(leader));
      });

    it('sends no copy of a value to a follower that is still receiving it from the leader', async () => {
      await using log = await startLog(protocol);
      const leader = await log.leader();
      const [fast, slow] = [(leader + 1) % 3, (leader + 2) % 3];
      log.world.throttle(String(leader), String(slow), 200);
      const [fromLeader, fromFollower] = [log.countBytes(String(leader)), log.countBytes(String(fast))];
      const value = 'x'.repeat(500_000);
      await log.finish(log.store.put('key', value));
      await log.pass(4000);
      expect(fromLeader.bytes + fromFollower.bytes).to.be.below(2.5 * value.length);
      expect(await log.finish(log.store.get('key', { consistency: 'stale', node: slow }))).to.equal(value);
    });

    it('keeps its leader if one link fails while the others have long queues', async () => {
      await using log = await startLog(protocol);
      const termOf = async (node: number) => (await log.finish(log.cluster.report(node)))!.leader.term;
      const leader = await log.leader();
      const term = await termOf(leader);
      const [cutOff, other] = [(leader + 1) % 3, (leader + 2) % 3];
      log.world.throttle(String(leader), String(other), 100);
      await log.cluster.disconnect(leader, cutOff);
      const write = async (key: string) => {
        for (let count = 0; count < 3; count++)
          await log.store.put(key, 'x'.repeat(300_000), { timeoutMs: 60_000 });
      };
      await log.finish(Promise.all(['a', 'b'].map(write)));
      expect([await log.leader(), await termOf(leader)]).to.deep.equal([leader, term]);
    });

    it('warns if the link to a node stays congested', async () => {
      await using log = await startLog(protocol, { settings: { heartbeatMs: 60 } });
      for (const other of ['0', '1']) log.world.throttle(other, '2', 100);
      while (log.warnings.length === 0 && log.world.clock.now() < 60_000) {
        await log.finish(log.store.put('key', 'x'.repeat(300_000)));
        await log.pass(1000);
      }
      expect(log.warnings[0]).to.include({ code: 'SYNOD_CANNOT_CATCH_UP' });
      expect(log.warnings[0]!.message).to.match(/nodes (. and 2|2 and .) takes \d+ s/);
    });

    it('repairs one node after the other without a restart in between', async () => {
      await using log = await startLog(protocol);
      const { cluster, store, finish } = log;
      await finish(store.put('key', 'kept'));
      for (const node of [0, 1, 2]) {
        await finish(cluster.crash(node));
        log.world.forget(String(node));
        await finish(cluster.restart(node));
        await log.pass(2000);
        expect(await finish(store.get('key', { consistency: 'stale', node }))).to.equal('kept');
      }
    });
  });
}

describe('a Paxos follower whose link from the leader carries less than the clients write', () => {
  it('keeps up through another follower', async () => {
    await using log = await startLog('paxos');
    log.world.throttle('0', '2', 50);
    for (let count = 0; count < 120; count++) {
      await log.finish(log.store.put('key', `${count}`.padEnd(10_000)));
      await log.pass(100);
    }
    await log.pass(200);
    const value = await log.finish(log.store.get('key', { consistency: 'stale', node: 2 }));
    expect(value?.trimEnd()).to.equal('119');
  });
});
