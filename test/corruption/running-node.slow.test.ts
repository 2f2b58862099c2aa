import { closeSync, openSync, readFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { createCluster, kv, openKeyValueStore } from 'synod';
import { useTemporaryFolder } from '../temporary-folder.ts';

describe('corruption in the store of a running node', () => {
  const folder = useTemporaryFolder();

  it('is detected without a read, stops the node, and is repaired from its peers', async () => {
    const options = { protocol: 'raft', nodes: 3, application: kv, dataDir: folder() } as const;
    {
      await using cluster = await createCluster(options);
      await openKeyValueStore(await cluster.client()).put('account-a', 'funded');
      await cluster.settled();
      while ((await cluster.status()).nodes.some(({ durable, applied }) => durable! < applied!))
        await new Promise((resolve) => setTimeout(resolve, 50));
    }
    const codes: unknown[] = [];
    let setAside = (): void => {};
    const isSetAside = new Promise<void>((resolve) => {
      setAside = resolve;
    });
    await using cluster = await createCluster({
      ...options,
      onNodeEnded: (node, error) => codes.push(`${node} ${(error as { code?: string }).code}`),
      onWarning: (warning) => (warning as { code?: string }).code === 'SYNOD_SET_ASIDE' && setAside(),
    });
    const path = join(folder(), '0', 'store', 'data.mdb');
    const bytes = readFileSync(path);
    const file = openSync(path, 'r+');
    for (let at = bytes.indexOf('account-a'); at >= 0; at = bytes.indexOf('account-a', at + 1))
      writeSync(file, 'account-c', at);
    closeSync(file);

    await isSetAside;
    expect(codes).to.deep.equal(['0 SYNOD_CORRUPT_RECORD']);
    const store = openKeyValueStore(await cluster.client());
    const readNode = () => store.get('account-a', { consistency: 'stale', node: 0 }).catch(() => undefined);
    // The node is still starting or catching up until this holds.
    while ((await readNode()) !== 'funded') await cluster.settled();
  });
});
