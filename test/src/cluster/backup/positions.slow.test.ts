import { join } from 'node:path';
import { expect } from 'chai';
import {
  type Cluster,
  createCluster,
  kv,
  lockService,
  openKeyValueStore,
  openLocks,
  restoreBackup,
} from 'synod';
import { useTemporaryFolder } from '../../../temporary-folder.ts';

/** Returns a new fencing token, and the position of a new write. */
async function numbersOf(cluster: Cluster): Promise<[token: number, position: number]> {
  const client = await cluster.client();
  const token = await openLocks(client).whileHolding('lock', ({ token }) => token);
  await openKeyValueStore(client).put('key', 'value');
  for await (const { position } of client.watch(kv, 'key')) return [token, position];
  throw new Error('the watch has ended');
}

describe('a cluster that is restored from a backup', () => {
  const folder = useTemporaryFolder();

  for (const protocol of ['raft', 'paxos'] as const)
    it(`repeats no fencing token and no position of the lost ${protocol} cluster, also after a second restore`, async () => {
      const options = { protocol, nodes: 3, application: [kv, lockService] };
      const file = join(folder(), 'backup');
      let highest: [number, number] = [0, 0];
      for (const name of ['first', 'second', 'third']) {
        const dataDir = join(folder(), name);
        if (name !== 'first') await restoreBackup({ file, dataDir });
        await using cluster = await createCluster({ ...options, dataDir });
        const [token, position] = await numbersOf(cluster);
        expect(token).to.be.within(highest[0] + 1, Number.MAX_SAFE_INTEGER);
        expect(position).to.be.within(highest[1] + 1, Number.MAX_SAFE_INTEGER);
        await cluster.backUp(file);
        await numbersOf(cluster);
        highest = await numbersOf(cluster);
      }
    });
});
