import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { createCluster, kv, openKeyValueStore } from 'synod';
import { temporaryFolder } from '../../../src/support/temporary-folder.ts';
import { errorCode } from '../../errors.ts';
import { steady } from '../../steady-coordinator.ts';
import { until } from '../../until.ts';

describe('a node whose folder is replaced with an old copy', () => {
  let folder = '';
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'synod-test-'));
  });
  afterEach(() => rmSync(folder, { recursive: true, force: true }));
  const [data, copy] = [() => join(folder, 'data'), () => join(folder, 'copy')];
  const copyNode1 = () => cpSync(join(data(), '1'), copy(), { recursive: true });
  const restoreCopy = () => {
    rmSync(join(data(), '1'), { recursive: true });
    cpSync(copy(), join(data(), '1'), { recursive: true });
  };

  for (const protocol of ['paxos', 'raft'] as const) {
    it(`catches up from the other nodes without losing an acknowledged write: ${protocol}`, async () => {
      const warnings: (string | undefined)[] = [];
      await using cluster = await createCluster({
        protocol,
        nodes: 3,
        application: kv,
        dataDir: data(),
        onWarning: (warning) => warnings.push(errorCode(warning)),
      });
      const store = openKeyValueStore(await cluster.client({ timeoutMs: 2000 }));
      await store.put('colour', 'old');
      await cluster.settled();
      copyNode1();
      await cluster.crash(2);
      await store.put('colour', 'new'); // acknowledged by 0 and 1
      await cluster.crash(1);
      await cluster.crash(0);
      restoreCopy();
      await cluster.restart(1);
      await cluster.restart(2);
      // Neither node may answer: node 2 never received the write, and node 1 has lost it.
      expect(await store.get('colour').then(String, errorCode)).to.be.oneOf([
        'SYNOD_TIMEOUT',
        'SYNOD_NO_QUORUM',
      ]);
      await cluster.restart(0);
      await cluster.settled();
      expect(await store.get('colour')).to.equal('new');
      expect(warnings).to.include('SYNOD_SET_ASIDE');
    });
  }

  for (const coordinator of ['single', 'replicated'] as const) {
    it(`fails with SYNOD_OLD_COPY in 2pc with a ${coordinator} coordinator`, async () => {
      const options = { ...steady(coordinator), nodes: 3, dataDir: data() };
      const putIn = async (value: string) => {
        await using cluster = await createCluster(options);
        const client = await cluster.client();
        expect(await client.put('colour', value)).to.equal('committed');
      };
      await putIn('old');
      copyNode1();
      await putIn('new');
      const last = join(folder, 'last');
      cpSync(join(data(), '1'), last, { recursive: true });
      restoreCopy();
      expect(await createCluster(options).catch(errorCode)).to.equal('SYNOD_OLD_COPY');
      rmSync(join(data(), '1'), { recursive: true });
      cpSync(last, join(data(), '1'), { recursive: true });
      await using cluster = await createCluster(options);
      expect(await (await cluster.client()).get('colour')).to.equal('new');
    });
  }

  it('fails with SYNOD_OLD_COPY in the eventual store, while the other server keeps running', async () => {
    const ended: unknown[] = [];
    const options = { protocol: 'eventual', nodes: 2, dataDir: data() } as const;
    const putIn = async (value: string) => {
      await using cluster = await createCluster({
        ...options,
        onNodeEnded: (node, error) => ended.push([node, errorCode(error)]),
      });
      const client = await cluster.client({ node: 0 });
      await client.put('colour', value);
      await client.idle();
    };
    await putIn('old');
    copyNode1();
    await putIn('new');
    restoreCopy();
    await putIn('newer');
    expect(ended).to.deep.equal([[1, 'SYNOD_OLD_COPY']]);
  });
});

describe('a cluster whose nodes lose their folders one after the other', () => {
  for (const protocol of ['paxos', 'raft'] as const) {
    it(`repairs the second node while the first keeps running: ${protocol}`, async () => {
      await using folder = await temporaryFolder();
      const options = { protocol, nodes: 3, application: kv, dataDir: folder.path, onWarning: () => {} };
      await using cluster = await createCluster(options);
      const store = openKeyValueStore(await cluster.client());
      await store.put('colour', 'kept');
      for (const node of [0, 1]) {
        await cluster.crash(node);
        rmSync(join(folder.path, `${node}`), { recursive: true });
        await cluster.restart(node);
        await until(async () => (await cluster.report(node))?.leader.hasVote === true);
        await cluster.settled();
        expect(await store.get('colour', { consistency: 'stale', node })).to.equal('kept');
      }
    });
  }
});
