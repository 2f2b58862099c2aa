import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { createCluster, kv, type SynodError } from 'synod';
import { createSimulatedCluster } from 'synod/simulation';
import { codeOf } from '../../../errors.ts';
import { useFolderOnce } from '../../../temporary-folder.ts';

describe('TransactionCluster with real threads and disks', () => {
  let folder = '';
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'synod-test-'));
  });
  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  const options = { protocol: '2pc', nodes: 3 } as const;

  /** Commits some data and closes the cluster, so that its files can be modified safely. */
  const filled = useFolderOnce(async (dataDir) => {
    await using cluster = await createCluster({ ...options, dataDir });
    const client = await cluster.client();
    const puts = Array.from({ length: 200 }, (_, key) => client.put(`key-${key}`, `a value that is ${key}`));
    expect(new Set(await Promise.all(puts))).to.deep.equal(new Set(['committed']));
    await cluster.settled();
  });
  const fill = (): void => cpSync(filled(), folder, { recursive: true });

  it('keeps all committed data on every follower across a full shutdown', async () => {
    fill();
    await using cluster = await createCluster({ ...options, dataDir: folder });
    for (const node of [1, 2]) expect(await cluster.store(node)).to.have.length(200);
    const client = await cluster.client();
    expect(await client.get('key-199')).to.equal('a value that is 199');
    expect(await client.put('key-199', 'another')).to.equal('committed');
    const { nodes, ...status } = await cluster.status();
    expect(status).to.deep.equal({ protocol: '2pc', leader: 0, cut: [] });
    expect(nodes.map(({ node, up, role }) => [node, up, role])).to.deep.equal([
      [0, true, 'leader'],
      [1, true, 'follower'],
      [2, true, 'follower'],
    ]);
  });

  it('commits concurrent transactions on shared and separate keys without losing updates', async () => {
    await using cluster = await createCluster({ ...options, dataDir: folder });
    const clients = await Promise.all(Array.from({ length: 8 }, () => cluster.client()));
    // Each client increments a shared counter, and retries on conflict.
    await Promise.all(
      clients.map(async (client, number) => {
        for (let added = 0; added < 10;) {
          const transaction = client.begin();
          const sum = Number((await transaction.get('sum')) ?? 0);
          transaction.put('sum', String(sum + 1));
          transaction.put(`own-${number}`, String(added));
          try {
            await transaction.commit();
            added += 1;
          } catch (error) {
            expect(error).to.include({ code: 'SYNOD_ABORTED', reason: 'conflict' });
          }
        }
      }),
    );
    expect(await clients[0]!.get('sum')).to.equal('80');
    await cluster.settled();
    for (const node of [0, 1, 2]) expect(await cluster.journal(node)).to.deep.equal([]);
  });

  const damages: readonly (readonly [what: string, damage: (file: string) => void, code: string])[] = [
    ['is corrupt', (file) => writeFileSync(file, 'this is no journal'), 'SYNOD_CORRUPT_JOURNAL'],
    ['is missing', (file) => rmSync(file), 'SYNOD_CORRUPT_JOURNAL'],
  ];
  for (const [what, damage, code] of damages) {
    for (const [node, kind] of [
      [0, 'journal'],
      [1, 'journal'],
      [2, 'store'],
    ] as const) {
      it(`fails to start, without changing any files, if the ${kind} of node ${node} ${what}`, async () => {
        fill();
        damage(join(folder, String(node), kind, 'data.mdb'));
        const before = readdirSync(folder, { recursive: true }).map(String).sort();
        const refused = await createCluster({ ...options, dataDir: folder }).catch(
          (error: SynodError) => error,
        );
        expect(refused).to.have.property('code', code);
        expect(refused)
          .to.have.property('message')
          .that.includes(join(folder, String(node), kind));
        const isLasting = (name: string) => !name.startsWith('in-use-by');
        expect(readdirSync(folder, { recursive: true }).map(String).filter(isLasting).sort()).to.deep.equal(
          before.filter(isLasting),
        );
      });
    }
  }

  it('fails to start if a record is corrupt, and names the record', async () => {
    fill();
    const file = join(folder, '1', 'store', 'data.mdb');
    const content = readFileSync(file);
    let changed = 0;
    for (
      let at = content.indexOf('a value that is');
      at >= 0;
      at = content.indexOf('a value that is', at + 1)
    ) {
      content[at]! ^= 1;
      changed += 1;
    }
    expect(changed).to.be.above(0);
    writeFileSync(file, content);
    const refused = await createCluster({ ...options, dataDir: folder }).catch((error: SynodError) => error);
    expect(refused).to.have.property('code', 'SYNOD_CORRUPT_RECORD');
    expect(refused)
      .to.have.property('message')
      .that.matches(/record .*key-.* in .*store.*fails its checksum.*from a copy/);
  });

  it('does not restart a node that lost its journal while the others are running', async () => {
    fill();
    await using cluster = await createCluster({ ...options, dataDir: folder });
    await cluster.crash(1);
    rmSync(join(folder, '1', 'journal', 'data.mdb'));
    expect(await codeOf(cluster.restart(1))).to.equal('SYNOD_CORRUPT_JOURNAL');
    const client = await cluster.client();
    expect(await client.get('key-1')).to.equal('a value that is 1');
    expect(await codeOf(client.put('key-1', 'new'))).to.equal('SYNOD_ABORTED');
  });

  it('rejects a folder created with another protocol or number of nodes', async () => {
    fill();
    expect(await codeOf(createCluster({ ...options, nodes: 4, dataDir: folder }))).to.equal(
      'SYNOD_WRONG_FOLDER',
    );
    const other = createCluster({ protocol: 'paxos', nodes: 3, application: kv, dataDir: folder });
    expect(await codeOf(other)).to.equal('SYNOD_WRONG_FOLDER');
  });

  it('adds a follower under load, which receives all data and then votes', async () => {
    fill();
    {
      await using cluster = await createCluster({ ...options, dataDir: folder });
      const client = await cluster.client();
      const state = { isOver: false };
      let committed = 0;
      const work = (async () => {
        while (!state.isOver) if ((await client.put(`new-${committed}`, 'x')) === 'committed') committed += 1;
      })();
      expect(await cluster.addNode()).to.equal(3);
      const before = committed;
      while (committed < before + 10) await new Promise((resolve) => setImmediate(resolve));
      state.isOver = true;
      await work;
      await cluster.settled();
      const stores = await Promise.all([1, 2, 3].map((node) => cluster.store(node)));
      expect(stores[2]).to.have.length(200 + committed);
      expect(stores[2]).to.deep.equal(stores[0]).and.to.deep.equal(stores[1]);
      await cluster.crash(3);
      expect(await codeOf(client.put('a', '1')), 'the vote of the new follower is required').to.equal(
        'SYNOD_ABORTED',
      );
    }
    await using cluster = await createCluster({ ...options, dataDir: folder });
    expect(cluster.nodes).to.deep.equal([0, 1, 2, 3]);
    expect((await cluster.status()).nodes.map(({ role }) => role)).to.deep.equal([
      'leader',
      'follower',
      'follower',
      'follower',
    ]);
    expect(await (await cluster.client()).put('a', '1')).to.equal('committed');
  });

  it('recovers a crashed follower with in-memory journals, but not the leader', async () => {
    await using cluster = await createCluster({ ...options, journal: 'memory' });
    const client = await cluster.client();
    expect(await client.put('a', '1')).to.equal('committed');
    expect(await client.get('a')).to.equal('1');
    await cluster.crash(1);
    await cluster.restart(1);
    await cluster.settled();
    expect(await cluster.store(1)).to.deep.equal([['a', '1']]);
    expect(await client.put('a', '2')).to.equal('committed');
    await cluster.crash(0);
    expect(await codeOf(client.put('a', '2', { timeoutMs: 50 }))).to.equal('SYNOD_NO_LEADER');
    expect(await codeOf(cluster.restart(0))).to.equal('SYNOD_LEADER_FORGOT');
  });

  it('rejects an invalid number of nodes', async () => {
    for (const nodes of [0, 1, 2.5])
      expect(await codeOf(createCluster({ protocol: '2pc', nodes }))).to.equal('SYNOD_BAD_OPTION');
  });

  it('rejects calls with SYNOD_CLOSED after the cluster is closed', async () => {
    const cluster = await createCluster({ ...options, dataDir: folder });
    const client = await cluster.client();
    const transaction = client.begin();
    transaction.put('a', '1');
    await cluster[Symbol.asyncDispose]();
    for (const work of [client.put('a', '1'), client.get('a'), transaction.commit(), cluster.client()])
      expect(await codeOf(work)).to.equal('SYNOD_CLOSED');
  });
});

describe('a simulated TransactionCluster', () => {
  it('applies voteNo and delayVote, and times out if the follower does not acknowledge', async () => {
    const { cluster, world } = createSimulatedCluster({ protocol: '2pc', nodes: 3, seed: 1 });
    await using _ = cluster;
    await world.runWhile(cluster.start(), 1000);
    const client = await cluster.client();
    await world.runWhile(cluster.voteNo(1), 1000);
    expect(await codeOf(world.runWhile(client.put('a', '1'), 1000))).to.equal('SYNOD_ABORTED');
    await world.runWhile(cluster.delayVote(2, 100), 1000);
    const startMs = world.clock.now();
    expect(await world.runWhile(client.put('a', '1'), 1000)).to.equal('committed');
    expect(world.clock.now() - startMs).to.be.within(100, 150);
    world.linkOneWay('2', 'clients', false);
    expect(await codeOf(world.runWhile(cluster.voteNo(2), 5000))).to.equal('SYNOD_TIMEOUT');
  });

  it('settles while transactions are blocked by a crashed leader, and again after it restarts', async () => {
    const { cluster, world } = createSimulatedCluster({ protocol: '2pc', nodes: 4, seed: 1 });
    await using _ = cluster;
    await world.runWhile(cluster.start(), 1000);
    const client = await cluster.client();
    cluster.crashBefore(0, 'COMMIT');
    expect(await world.runWhile(client.put('a', '1'), 1000)).to.equal('committed');
    await world.runWhile(cluster.settled(), 5000);
    expect((await world.runWhile(cluster.status(), 1000)).nodes.map(({ pending }) => pending)).to.deep.equal([
      undefined,
      1,
      1,
      1,
    ]);
    expect(await world.runWhile(cluster.canRead('a'), 1000)).to.equal(false);
    expect(await world.runWhile(cluster.canRead('b'), 1000)).to.equal(true);
    await world.runWhile(cluster.restart(0), 1000);
    await world.runWhile(cluster.settled(), 5000);
    for (const node of [1, 2, 3])
      expect(await world.runWhile(cluster.store(node), 1000)).to.deep.equal([['a', '1']]);
  });

  it('sends END only after a transaction has completed', async () => {
    const { cluster, world } = createSimulatedCluster({ protocol: '2pc', nodes: 3, seed: 1 });
    await using _ = cluster;
    await world.runWhile(cluster.start(), 1000);
    cluster.crashBefore(0, 'END');
    await world.run(world.clock.now() + 500);
    expect(cluster.isUp(0)).to.equal(true);
    const client = await cluster.client();
    expect(await world.runWhile(client.put('a', '1'), 1000)).to.equal('committed');
    await world.runWhile(cluster.settled(), 5000);
    expect(cluster.isUp(0)).to.equal(false);
    await world.runWhile(cluster.restart(0), 1000);
    await world.runWhile(cluster.settled(), 5000);
    // The restarted leader has already sent END for its previous incarnations.
    cluster.crashBefore(0, 'END');
    await world.run(world.clock.now() + 500);
    expect(cluster.isUp(0)).to.equal(true);
  });

  it('gives the same run for the same seed', async () => {
    const run = async (seed: number) => {
      const { cluster, world } = createSimulatedCluster({ protocol: '2pc', nodes: 3, seed });
      await using _ = cluster;
      await world.runWhile(cluster.start(), 1000);
      const client = await cluster.client();
      await world.runWhile(Promise.all(['a', 'b', 'a'].map((key) => client.put(key, key))), 1000);
      return world.clock.now();
    };
    expect(await run(5)).to.equal(await run(5));
    expect(await run(5)).not.to.equal(await run(6));
  });
});
