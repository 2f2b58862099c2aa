import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { createCluster, kv, openKeyValueStore } from 'synod';

const LARGE = 'x'.repeat(500_000);
/** Enough puts to fill every journal. */
const PUTS_MAX = 50;

describe('a write to a full disk', () => {
  let folder = '';
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'synod-test-'));
  });
  afterEach(() => rmSync(folder, { recursive: true, force: true }));
  const options = () => ({ dataDir: folder, journalBytesMax: 3_000_000, onNodeEnded: () => {} });

  async function expectDiskFull(put: (key: string) => Promise<unknown>): Promise<void> {
    let refused: unknown;
    for (let number = 0; number < PUTS_MAX && refused === undefined; number++)
      refused = await put(`key ${number}`).then(
        () => undefined,
        // A busy disk may cause a timeout, or the abort of a transaction, before it is full.
        (error: { code: string }) =>
          ['SYNOD_TIMEOUT', 'SYNOD_ABORTED'].includes(error.code) ? undefined : error,
      );
    expect(refused).to.have.property('code', 'SYNOD_DISK_FULL');
    expect(refused).to.have.property('message').that.contains(folder).and.contains('raise journalBytesMax');
  }

  it('fails with SYNOD_DISK_FULL and names the folder: raft', async () => {
    await using cluster = await createCluster({ protocol: 'raft', nodes: 3, application: kv, ...options() });
    const store = openKeyValueStore(await cluster.client({ timeoutMs: 1000 }));
    await expectDiskFull((key) => store.put(key, LARGE));
  });

  it('fails with SYNOD_DISK_FULL and names the folder: 2pc', async () => {
    await using cluster = await createCluster({
      protocol: '2pc',
      coordinator: 'replicated',
      nodes: 3,
      ...options(),
    });
    const client = await cluster.client({ timeoutMs: 1000 });
    await expectDiskFull((key) => client.put(key, LARGE));
  });

  it('fails with SYNOD_DISK_FULL and names the folder: eventual', async () => {
    await using cluster = await createCluster({ protocol: 'eventual', nodes: 1, ...options() });
    const client = await cluster.client({ node: 0, timeoutMs: 1000 });
    await expectDiskFull((key) => client.put(key, LARGE));
  });
});
