import { statSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { PROTOCOL_NAMES } from '../../../src/cluster/protocols.ts';
import { createCluster, kv, openKeyValueStore } from '../../../src/index.ts';
import { useTemporaryFolder } from '../../temporary-folder.ts';
import { until } from '../../until.ts';

const LIMIT_BYTES = 8 * 2 ** 20;
const VALUE_BYTES = 100_000;
/** The store is then too full for even the first piece of a snapshot. */
const KEYS = 76;
const KEEPING_NO_LOG = {
  raft: { logKeptBytes: 0, writeBehindBytes: 500_000 },
  paxos: { decisionBytesMax: 1, acceptedBytesMax: 2 ** 21, writeBehindBytes: 500_000 },
};

describe('a node whose data nearly fills journalBytesMax', () => {
  const folder = useTemporaryFolder();

  for (const protocol of PROTOCOL_NAMES) {
    it(`overwrites its records, and catches up from a snapshot: ${protocol}`, async () => {
      const ended: unknown[] = [];
      await using cluster = await createCluster({
        protocol,
        nodes: 3,
        application: kv,
        dataDir: folder(),
        journalBytesMax: LIMIT_BYTES,
        settings: KEEPING_NO_LOG[protocol],
        onWarning: () => {},
        onNodeEnded: (node, error) => error && ended.push([node, (error as { code?: string }).code]),
      });
      const store = openKeyValueStore(await cluster.client({ timeoutMs: 30_000 }));
      const isDurable = async () => {
        const nodes = (await cluster.status()).nodes.filter(({ up }) => up);
        return nodes.every(({ durable }) => durable === nodes[0]!.applied);
      };
      const fill = async (letter: string) => {
        for (let key = 0; key < KEYS; key++) await store.put(`${key}`, letter.repeat(VALUE_BYTES));
        await until(isDurable);
      };
      await fill('a');
      await cluster.crash(2);
      await fill('b');
      ended.length = 0;
      await cluster.restart(2);
      const letterOf = async (key: number) => {
        const value = await store.get(`${key}`, { consistency: 'stale', node: 2 }).catch(() => undefined);
        return String(value)[0];
      };
      await until(async () => (await letterOf(KEYS - 1)) === 'b');
      for (let key = 0; key < KEYS; key++) expect(await letterOf(key)).to.equal('b');
      expect(ended).to.deep.equal([[2, 'SYNOD_DISK_FULL']]);
      expect(statSync(join(folder(), '2', 'store', 'data.mdb')).size).to.be.below(1.5 * LIMIT_BYTES);
    });
  }
});
