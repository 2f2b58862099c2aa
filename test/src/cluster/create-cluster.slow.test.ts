import { cpSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import {
  chatroom,
  createCluster,
  kv,
  openChatroom,
  openKeyValueStore,
  restoreBackup,
  type SynodError,
} from 'synod';
import { codeOf, errorCode, rejectionOf } from '../../errors.ts';
import { inLongRuns } from '../../long.ts';
import { useFolderOnce } from '../../temporary-folder.ts';

describe('createCluster with real threads and disks', () => {
  let folder = '';
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'synod-test-'));
  });
  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  const options = { protocol: 'paxos', nodes: 3, application: kv } as const;

  it('keeps all acknowledged writes, including write-behind data, across a full shutdown', async () => {
    {
      await using cluster = await createCluster({ ...options, dataDir: folder });
      const store = openKeyValueStore(await cluster.client());
      await Promise.all(
        Array.from({ length: 500 }, (_, index) => store.put(`key-${index}`, `value-${index}`)),
      );
    }
    await using cluster = await createCluster({ ...options, dataDir: folder });
    const store = openKeyValueStore(await cluster.client());
    const found = [];
    for await (const [key, value] of store.scan('key-')) found.push(`${key}=${value}`);
    expect(found).to.have.length(500);
    expect(await store.get('key-499')).to.equal('value-499');
  });

  for (const protocol of ['paxos', 'raft'] as const)
    it(`keeps an application's unsaved writes through a start, a backup and a restore without it: ${protocol}`, async () => {
      const open = (name: string, application: typeof kv | typeof chatroom, writeBehindMs: number) =>
        createCluster({
          protocol,
          nodes: 3,
          application,
          dataDir: join(folder, name),
          settings: { writeBehindMs },
          onWarning: () => {},
        });
      const file = join(folder, 'backup');
      const keys = Array.from({ length: 5000 }, (_, index) => `key-${index}`);
      {
        await using cluster = await open('data', kv, 1e9);
        const client = await cluster.client();
        const store = openKeyValueStore(client);
        await Promise.all(keys.map((key) => store.put(key, key)));
        // This operation is in the log too, but must not take effect later.
        expect(await codeOf(openChatroom(cluster, client, 'ann').send('hello'))).to.equal(
          'SYNOD_UNKNOWN_APPLICATION',
        );
        await Promise.all(cluster.nodes.map((node) => cluster.crash(node)));
      }
      {
        await using cluster = await open('data', chatroom, 1);
        await cluster.backUp(file);
        await cluster.settled();
        for (const { deferred } of (await cluster.status()).nodes)
          expect(deferred).to.deep.equal({ [kv.name]: keys.length });
      }
      const error = await rejectionOf(restoreBackup({ file, dataDir: join(folder, 'threads'), threads: 1 }));
      expect(error.message).to.include(`deferred operations of the application "${kv.name}"`);
      await restoreBackup({ file, dataDir: join(folder, 'restored') });
      for (const name of ['data', 'restored']) {
        await using cluster = await open(name, kv, 1e9);
        // The start has waited for the replay.
        for (const node of (await cluster.status()).nodes) expect(node).to.not.have.property('deferred');
        const store = openKeyValueStore(await cluster.client());
        expect(await Promise.all(keys.map((key) => store.get(key)))).to.deep.equal(keys);
      }
    });

  it('keeps acknowledged writes when nodes crash one at a time and all together', async () => {
    await using cluster = await createCluster({ ...options, dataDir: folder });
    const store = openKeyValueStore(await cluster.client());
    for (const node of [0, 1, 2]) {
      await store.put(`before-${node}`, 'kept');
      await cluster.crash(node);
      await store.put(`without-${node}`, 'kept');
      await cluster.restart(node);
    }
    await Promise.all([0, 1, 2].map((node) => cluster.crash(node)));
    await Promise.all([0, 1, 2].map((node) => cluster.restart(node)));
    for (const node of [0, 1, 2]) {
      expect(await store.get(`before-${node}`)).to.equal('kept');
      expect(await store.get(`without-${node}`)).to.equal('kept');
    }
    await cluster.settled();
    const { nodes } = await cluster.status();
    expect(new Set(nodes.map(({ applied }) => applied))).to.have.property('size', 1);
  });

  /** Populates a cluster and closes it, so that its files can be modified safely. */
  async function populate(dataDir: string, settings = {}): Promise<void> {
    await using cluster = await createCluster({ ...options, settings, dataDir });
    const store = openKeyValueStore(await cluster.client());
    await Promise.all(Array.from({ length: 300 }, (_, index) => store.put(`key-${index}`, 'x'.repeat(100))));
    await store.put('a', '1');
    await cluster.settled();
  }
  const filled = useFolderOnce(populate);
  const fill = (): void => cpSync(filled(), folder, { recursive: true });
  const corrupt = (node: number, what: 'journal' | 'store') =>
    writeFileSync(join(folder, String(node), what, 'data.mdb'), 'this is no journal');

  it('readmits a node with a corrupt journal and emits a warning', async () => {
    fill();
    corrupt(1, 'journal');
    const ended: [number, string | undefined][] = [];
    const warnings: (string | undefined)[] = [];
    await using cluster = await createCluster({
      ...options,
      dataDir: folder,
      onNodeEnded: (node, error) => ended.push([node, errorCode(error)]),
      onWarning: (warning) => warnings.push(errorCode(warning)),
    });
    expect(ended).to.deep.equal([]);
    expect(warnings).to.deep.equal(['SYNOD_SET_ASIDE']);
    await cluster.settled();
    // The majority now depends on the vote of node 1.
    await cluster.crash(0);
    const store = openKeyValueStore(await cluster.client());
    expect(await store.get('a')).to.equal('1');
    await store.put('a', '2');
  });

  for (const what of ['journal', 'store'] as const) {
    it(`does not start a node from another node's ${what}`, async () => {
      fill();
      rmSync(join(folder, '1', what), { recursive: true });
      cpSync(join(folder, '2', what), join(folder, '1', what), { recursive: true });
      const ended: [number, string | undefined][] = [];
      await using cluster = await createCluster({
        ...options,
        dataDir: folder,
        onNodeEnded: (node, error) => ended.push([node, errorCode(error)]),
      });
      expect(ended).to.deep.equal([[1, 'SYNOD_WRONG_FOLDER']]);
      expect(await openKeyValueStore(await cluster.client()).get('a')).to.equal('1');
    });
  }

  for (const what of ['journal', 'store'] as const) {
    it(`fails to start, without changing any files, if the ${what} is corrupt on a majority`, async () => {
      fill();
      for (const node of [1, 2]) corrupt(node, what);
      const before = [1, 2].map((node) => readdirSync(join(folder, String(node))));
      const refused = await createCluster({ ...options, dataDir: folder }).then(() => undefined, errorCode);
      expect(refused).to.equal('SYNOD_CORRUPT_JOURNAL');
      expect([1, 2].map((node) => readdirSync(join(folder, String(node))))).to.deep.equal(before);
    });
  }

  it('rebuilds a lost store from the decisions or from a snapshot', async () => {
    // lost-files.slow.test.ts has every combination.
    for (const [settings, nodes] of [
      [{}, [1, ...inLongRuns(2, 0)]],
      [{ decisionBytesMax: 1000 }, [...inLongRuns(1), 2, 0]],
    ] as const) {
      await populate(folder, settings);
      for (const node of nodes) {
        corrupt(node, 'store');
        const warnings: (string | undefined)[] = [];
        const onWarning = (warning: Error) => void warnings.push(errorCode(warning));
        await using cluster = await createCluster({ ...options, settings, dataDir: folder, onWarning });
        const store = openKeyValueStore(await cluster.client());
        expect(await store.get('a')).to.equal('1');
        await cluster.settled();
        const { nodes } = await cluster.status();
        expect(new Set(nodes.map(({ applied }) => applied))).to.have.property('size', 1);
        expect(warnings).to.deep.equal(['SYNOD_SET_ASIDE']);
      }
    }
  });

  it('runs with in-memory journals, and readmits a node that lost its journal in a crash', async () => {
    await using cluster = await createCluster({ ...options, journal: 'memory' });
    const store = openKeyValueStore(await cluster.client());
    await store.put('a', '1');
    await cluster.crash(0);
    await store.put('a', '2');
    await cluster.restart(0);
    await cluster.settled();
    await cluster.crash(1);
    expect(await store.get('a')).to.equal('2');
    await store.put('a', '3');
  });

  it('rejects an unknown journal kind, and dataDir with in-memory journals', async () => {
    for (const [wrong, words] of [
      [{ journal: 'paper' }, /journal: expected .*; received "paper"/],
      [{ journal: 'memory', dataDir: folder }, /dataDir: .* omitted when journal is 'memory'/],
    ] as const) {
      const refused = await createCluster({ ...options, ...wrong } as never).catch((error: unknown) => error);
      expect(refused).to.have.property('code', 'SYNOD_BAD_OPTION');
      expect(refused).to.have.property('message').that.matches(words);
    }
    expect(readdirSync(folder)).to.deep.equal([]);
  });

  it('rejects a folder created for a different number of nodes, and leaves it usable', async () => {
    fill();
    const refused = await createCluster({ ...options, nodes: 5, dataDir: folder }).then(
      () => undefined,
      (error: SynodError) => error.code,
    );
    expect(refused).to.equal('SYNOD_WRONG_FOLDER');
    await (await createCluster({ ...options, dataDir: folder }))[Symbol.asyncDispose]();
  });

  it('rejects an oversized value without writing it', async () => {
    await using cluster = await createCluster({ ...options, dataDir: folder });
    const store = openKeyValueStore(await cluster.client());
    const refused = await store.put('a', 'x'.repeat(1024 * 1024 + 1)).then(
      () => undefined,
      (error: SynodError) => error.code,
    );
    expect(refused).to.equal('SYNOD_VALUE_TOO_LARGE');
    expect(await store.get('a')).to.equal(undefined);
  });

  it('rejects operations with SYNOD_CLOSED after the cluster is closed', async () => {
    const cluster = await createCluster({ ...options, dataDir: folder });
    const store = openKeyValueStore(await cluster.client());
    await cluster[Symbol.asyncDispose]();
    const refusals = [store.put('a', '1'), store.get('a')].map((work) =>
      work.then(
        () => undefined,
        (error: SynodError) => error.code,
      ),
    );
    expect(await Promise.all(refusals)).to.deep.equal(['SYNOD_CLOSED', 'SYNOD_CLOSED']);
  });
});
