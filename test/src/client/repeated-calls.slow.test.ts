import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { expect } from 'chai';
import { type Cluster, createCluster, kv, openKeyValueStore, restoreBackup } from 'synod';
import { useTemporaryFolder } from '../../temporary-folder.ts';

/** Resolves with true for the first call and its repetitions, and with false if the operation is applied again. */
async function takeSeat(cluster: Cluster): Promise<boolean> {
  await using client = await cluster.client();
  return await openKeyValueStore(client).compareAndSet('seat', undefined, 'anna', { idempotencyKey: 'k' });
}

describe('an idempotency key on threads', () => {
  const folder = useTemporaryFolder();

  it('survives a restart, and a restore from a backup with another protocol', async () => {
    const [file, dataDir, restored] = [
      join(folder(), 'backup'),
      join(folder(), 'data'),
      join(folder(), 'restored'),
    ];
    const options = { protocol: 'raft', nodes: 1, application: kv, dataDir } as const;
    for (const _ of ['first', 'restarted']) {
      await using cluster = await createCluster(options);
      expect(await takeSeat(cluster)).to.equal(true);
      await cluster.backUp(file);
    }
    await restoreBackup({ file, dataDir: restored, nodes: 1, protocol: 'paxos' });
    await using cluster = await createCluster({ ...options, protocol: 'paxos', dataDir: restored });
    expect(await takeSeat(cluster)).to.equal(true);
  });

  it('ages while the cluster is idle', async () => {
    const settings = { idempotencyKeysMs: 1500 };
    await using cluster = await createCluster({
      protocol: 'raft',
      nodes: 1,
      application: kv,
      journal: 'memory',
      settings,
    });
    expect(await takeSeat(cluster)).to.equal(true);
    await setTimeout(2100);
    expect(await takeSeat(cluster)).to.equal(false);
  });
});
