import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { kv } from '../../../../src/applications/key-value-store/application.ts';
import { openKeyValueStore } from '../../../../src/applications/key-value-store/client.ts';
import { createCluster } from '../../../../src/cluster/create-cluster.ts';
import { temporaryFolder } from '../../../../src/support/temporary-folder.ts';
import { bench } from '../../../../src/tools/bench/bench.ts';
import { benchEventual } from '../../../../src/tools/bench/eventual-bench.ts';
import { inventory } from '../../../../src/tools/bench/operations/inventory.ts';
import { makeWorkload } from '../../../../src/tools/bench/workload.ts';

const BRIEFLY = {
  inFlight: [2],
  valueBytes: [7, 10_000],
  keys: 3,
  seconds: 0.02,
  rounds: 1,
  journal: 'lmdb',
  signal: new AbortController().signal,
  progress() {},
} as const;

/** Returns the first key of the data set that a benchmark creates at this position. */
function firstKeyOf(area: number): string {
  return makeWorkload(1, 1, area).key(0);
}

describe('the value sizes of a benchmark', () => {
  it('reach the key-value store and the sample application of a log', async () => {
    await using folder = await temporaryFolder(tmpdir());
    const operations = ['write', 'compare-and-set', 'watch', 'execute', 'scan', 'lock'] as const;
    const rows = await Array.fromAsync(
      bench({ ...BRIEFLY, protocol: 'raft', nodes: 1, operations, dataDir: folder.path }),
    );
    expect(rows.slice(-3).map(({ operation, valueBytes }) => [operation, valueBytes])).to.deep.equal([
      ['scan', 7],
      ['scan', 10_000],
      ['lock', undefined],
    ]);

    const dataDir = join(folder.path, 'raft');
    await using cluster = await createCluster({
      protocol: 'raft',
      nodes: 1,
      application: [kv, inventory],
      dataDir,
    });
    const client = await cluster.client();
    const values = await Promise.all(
      [0, 1, 2, 3, 4, 5].map((area) => openKeyValueStore(client).get(firstKeyOf(area))),
    );
    expect(values.map((value) => value?.length)).to.deep.equal([7, 10_000, 7, 10_000, 7, 10_000]);
    const items = await Promise.all(
      [6, 7].map((area) => client.query(inventory, { type: 'item', sku: firstKeyOf(area) })),
    );
    expect(items.map((item) => item?.note.length)).to.deep.equal([7, 10_000]);
    for (const item of items) expect(item?.stock).to.be.above(1);
  });

  it('limit the number of scans in flight, with a note', async () => {
    const notes: string[] = [];
    const note = (line: string) => notes.push(line);
    const plan = { ...BRIEFLY, protocol: 'raft', nodes: 1, journal: 'memory', dataDir: '', note } as const;
    const rows = await Array.fromAsync(
      bench({ ...plan, operations: ['scan'], valueBytes: [10_000], inFlight: [64, 65] }),
    );
    expect(rows).to.have.lengthOf(1);
    expect(notes).to.deep.equal(['scan of 10000-byte values has no row for more than 64 in flight']);
  });

  it('reach the transactional store, through writes and transactions', async () => {
    await using folder = await temporaryFolder(tmpdir());
    const operations = ['write', 'transaction'] as const;
    await Array.fromAsync(bench({ ...BRIEFLY, protocol: '2pc', nodes: 2, operations, dataDir: folder.path }));

    await using cluster = await createCluster({
      protocol: '2pc',
      nodes: 2,
      dataDir: join(folder.path, '2pc'),
    });
    const client = await cluster.client();
    const values = await Promise.all([0, 1, 2, 3].map((area) => client.get(firstKeyOf(area))));
    expect(values.map((value) => value?.length)).to.deep.equal([7, 10_000, 7, 10_000]);
    expect(values[3], 'the value after the transactions').to.not.equal(makeWorkload(1, 10_000).value(0));
  });

  it('reach the eventually consistent store', async () => {
    await using folder = await temporaryFolder(tmpdir());
    const rows = await Array.fromAsync(
      benchEventual({ ...BRIEFLY, nodes: 1, operations: ['write'], workloads: [], dataDir: folder.path }),
    );
    expect(rows.map(({ valueBytes }) => valueBytes)).to.deep.equal([7, 10_000]);

    await using cluster = await createCluster({
      protocol: 'eventual',
      nodes: 1,
      dataDir: join(folder.path, 'rates'),
    });
    const client = await cluster.client({ node: 0 });
    const values = await Promise.all([0, 1].map((area) => client.get(firstKeyOf(area))));
    expect(values.map((value) => value?.length)).to.deep.equal([7, 10_000]);
  });
});
