import { expect } from 'chai';
import { openKeyValueStore } from 'synod';
import { LOGS, startLog } from './slow-cluster.ts';

/** Each write gets its own position in the log, and a node that has missed a few values needs a snapshot. */
const SETTINGS = {
  raft: { slotBytesMax: 1, logKeptBytes: 1000, writeBehindMs: 50 },
  paxos: { slotBytesMax: 1, decisionBytesMax: 4_000_000, logCacheBytes: 4_000_000, writeBehindMs: 50 },
};
const SMALL_TAIL = { raft: { logBytesMax: 1_000_000 }, paxos: { decisionBytesMax: 1_000_000 } };
/** The Raft log keeps almost nothing here, but the Paxos acceptors keep 6,144 slots. */
const CLIENTS = { raft: 1, paxos: 20 };

/** Returns a cluster whose node 2 needs a snapshot of 6 MB, which takes its links 3 s. */
async function lagging(protocol: (typeof LOGS)[number], settings: object = {}) {
  const log = await startLog(protocol, { settings: { ...SETTINGS[protocol], ...settings } });
  const { cluster, world, store, finish } = log;
  await finish(cluster.crash(2));
  for (let key = 0; key < 60; key++) await finish(store.put(`${key}`, 'x'.repeat(100_000)));
  await log.pass(500);
  for (const peer of ['0', '1']) world.throttle(peer, '2', 2000);
  return log;
}

for (const protocol of LOGS) {
  describe(`a ${protocol} node that receives a snapshot under load`, () => {
    it('catches up although more entries follow the snapshot than a journal keeps', async () => {
      await using log = await lagging(protocol);
      const { cluster, finish, pass } = log;
      const stores = [];
      while (stores.length < CLIENTS[protocol])
        stores.push(openKeyValueStore(await finish(cluster.client())));
      await finish(cluster.restart(2));
      for (let round = 0; round < 700; round++) {
        for (const store of stores) void store.put('round', `${round}`);
        await pass(8);
      }
      const stale = { consistency: 'stale', node: 2, timeoutMs: 100 } as const;
      expect(Number(await finish(log.store.get('round', stale)))).to.be.above(650);
      expect(log.warnings).to.deep.equal([]);
      await finish(cluster.settled());
    });

    it('causes a warning if the clients write faster than it receives', async () => {
      await using log = await lagging(protocol, SMALL_TAIL[protocol]);
      await log.finish(log.cluster.restart(2));
      for (let round = 0; round < 50; round++) {
        await log.finish(log.store.put('key', 'y'.repeat(80_000)));
        await log.pass(20);
      }
      expect(log.warnings.map(({ code }) => code)).to.include('SYNOD_CANNOT_CATCH_UP');
      expect(log.warnings[0]!.message).to.include('node 2 cannot catch up');
    });
  });
}
