import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import type { SynodError } from '../../../../actors/support/errors.ts';
import { createCluster } from '../../../../src/cluster/create-cluster.ts';
import type { CoordinatorKind } from '../../../../src/cluster/transactions/transaction-cluster.ts';
import { createSimulatedCluster } from '../../../../src/tools/simulation/simulated-cluster.ts';
import { codeOf } from '../../../errors.ts';

async function simulated(nodes = 3) {
  const { cluster, world } = createSimulatedCluster({
    protocol: '2pc',
    coordinator: 'replicated',
    nodes,
    seed: 1,
  });
  await world.runWhile(cluster.start(), 5000);
  return { cluster, world, client: await cluster.client() };
}

describe('a cluster with a replicated coordinator', () => {
  it('completes a transaction transparently when the leader crashes mid-commit', async () => {
    const { cluster, world, client } = await simulated();
    await using _ = cluster;
    expect(await world.runWhile(client.put('k', '0'), 1000)).to.equal('committed');
    expect((await world.runWhile(cluster.status(), 2000)).leader).to.equal(0);
    const put = client.put('k', '1');
    cluster.crashBefore(0, 'COMMIT');
    expect(await world.runWhile(put, 3000)).to.equal('committed');
    expect(await world.runWhile(client.get('k'), 3000)).to.equal('1');
    await world.runWhile(cluster.settled(), 5000);
    expect((await world.runWhile(cluster.status(), 2000)).leader).to.be.oneOf([1, 2]);
    expect(await world.runWhile(client.put('k', '2'), 3000)).to.equal('committed');
  });

  it('reports the outcome of every transaction, whenever the leader crashes', async () => {
    const { cluster, world, client } = await simulated(4);
    await using _ = cluster;
    const outcomes: string[] = [];
    for (let round = 0; round < 10; round++) {
      const { leader } = await world.runWhile(cluster.status(), 5000);
      const puts = Array.from({ length: 8 }, (_, index) =>
        client.put(`k${index}`, `${round}`).catch(({ code }: SynodError) => code),
      );
      await world.run(world.clock.now() + round / 2);
      await world.runWhile(cluster.crash(leader!), 1000);
      outcomes.push(...(await world.runWhile(Promise.all(puts), 20_000)));
      await world.runWhile(cluster.restart(leader!), 1000);
    }
    expect(new Set(outcomes)).to.have.all.keys('committed', 'SYNOD_ABORTED');
  });

  it('settles even when no majority is up', async () => {
    const { cluster, world, client } = await simulated();
    await using _ = cluster;
    await world.runWhile(client.put('k', '0'), 1000);
    for (const node of [0, 1]) await world.runWhile(cluster.crash(node), 1000);
    expect(cluster.canDecide()).to.equal(false);
    await world.runWhile(cluster.settled(), 5000);
    expect(await world.runWhile(client.get('k'), 1000)).to.equal('0');
  });

  it('rejects addNode', async () => {
    const { cluster } = await simulated();
    await using _ = cluster;
    expect(await codeOf(cluster.addNode())).to.equal('SYNOD_BAD_OPTION');
  });

  it('rejects the presumed-commit setting', async () => {
    const options = { protocol: '2pc', coordinator: 'replicated', nodes: 3 } as const;
    expect(await codeOf(createCluster({ ...options, settings: { presume: 'commit' } }))).to.equal(
      'SYNOD_BAD_OPTION',
    );
  });

  it('rejects an unknown coordinator kind', async () => {
    const coordinator = 'doubled' as CoordinatorKind;
    expect(await codeOf(createCluster({ protocol: '2pc', coordinator, nodes: 3 }))).to.equal(
      'SYNOD_BAD_OPTION',
    );
  });

  it('writes a data folder that a single coordinator cannot open', async () => {
    const dataDir = await mkdtemp(join(tmpdir(), 'synod-test-'));
    try {
      const options = { protocol: '2pc', nodes: 2, dataDir } as const;
      await (await createCluster({ ...options, coordinator: 'replicated' }))[Symbol.asyncDispose]();
      expect(await codeOf(createCluster(options))).to.equal('SYNOD_WRONG_FOLDER');
      const cluster = await createCluster({ ...options, coordinator: 'replicated' });
      await cluster[Symbol.asyncDispose]();
    } finally {
      await rm(dataDir, { recursive: true });
    }
  });
});
