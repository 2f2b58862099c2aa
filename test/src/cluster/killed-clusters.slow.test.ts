import { join } from 'node:path';
import { expect } from 'chai';
import { createCluster, kv, openKeyValueStore, restoreBackup } from 'synod';
import { freeAddress } from '../../../actors/hosts/processes/free-address.ts';
import { readCheckedJson, writeCheckedJson } from '../../../actors/storage/folder/checked-json.ts';
import { ROOT } from '../../files.ts';
import { unpackFolder } from '../../packed-folder.ts';
import { WAIT_MS_MAX } from '../../timeouts.ts';
import { until } from '../../until.ts';
import { temporaryPaths } from '../durable/harness.ts';
import {
  BINARY,
  KEYS,
  type Members,
  PROTOCOLS,
  type ProtocolKey,
  type Store,
  startHost,
} from './killed-clusters.ts';

const COMMIT = '1b2fed2e';
const PATIENT = { timeoutMs: WAIT_MS_MAX };
const NODES = [0, 1, 2];

const storedValue = (key: string) => (key === 'key 7' ? undefined : key.replace('key', 'value'));

async function expectAll(get: Store['get'], keys: readonly string[] = KEYS): Promise<void> {
  expect(await Promise.all(keys.map((key) => get(key)))).to.deep.equal(keys.map(storedValue));
  expect(await get('binary')).to.deep.equal(BINARY);
}

describe('a cluster of release 0.5.0 whose processes were all killed', () => {
  const newPath = temporaryPaths();

  function unpack(name: string): { dataDir: string; members: Members } {
    const folder = newPath();
    const fixture = new URL(`test/src/cluster/legacy-data/${COMMIT}/${name}.br`, ROOT);
    return { dataDir: join(folder, 'data'), ...unpackFolder<{ members: Members }>(fixture, folder) };
  }

  for (const protocol of ['raft', 'paxos'] as const) {
    it(`keeps its data and its members, and then survives the loss of each node: ${protocol}`, async () => {
      const { dataDir } = unpack(protocol);
      await using cluster = await createCluster({ protocol, nodes: 3, application: kv, dataDir });
      const store = openKeyValueStore(await cluster.client(PATIENT));
      expect(cluster.nodes).to.deep.equal(protocol === 'raft' ? [0, 2, 3] : NODES);
      await store.put('new', 'written');
      const unknown = await store.get('unknown');
      expect(unknown).to.be.oneOf([undefined, 'written']);
      await cluster.settled();
      for (const node of cluster.nodes) {
        await expectAll((key) => store.get(key, { consistency: 'stale', node }));
        await cluster.crash(node);
        await store.put('new', `without ${node}`);
        expect(await store.get('unknown')).to.equal(unknown);
        await cluster.restart(node);
        await cluster.settled();
      }
      expect((await cluster.status()).differences).to.deep.equal([]);
    });

    it(`is restored from its backup: ${protocol}`, async () => {
      const dataDir = newPath();
      await restoreBackup({ file: `${unpack(protocol).dataDir}.backup`, dataDir, nodes: 1 });
      await using cluster = await createCluster({ protocol, nodes: 1, application: kv, dataDir });
      const store = openKeyValueStore(await cluster.client(PATIENT));
      await expectAll((key) => store.get(key), KEYS.slice(0, 90));
      expect(await store.compareAndSet('key 99', undefined, 'new')).to.equal(true);
    });
  }

  for (const name of ['2pc', 'paxos-commit'] as const)
    for (const stage of ['decided', 'prepared'] as const)
      it(`completes a ${stage} transaction on all followers alike: ${name}`, async () => {
        const { dataDir } = unpack(`${name}-${stage}`);
        await using cluster = await createCluster({
          ...PROTOCOLS[name],
          nodes: name === '2pc' ? 3 : 4,
          dataDir,
        });
        const client = await cluster.client(PATIENT);
        await expectAll((key) => client.get(key));
        const left = await client.get('left');
        expect(left).to.be.oneOf(stage === 'decided' ? ['written'] : [undefined, 'written']);
        expect(await client.get('right')).to.equal(left);
        await cluster.settled();
        expect(await client.put('left', 'new')).to.equal('committed');
        await cluster.settled();
        const [first, ...others] = await Promise.all([1, 2, 3].map((node) => cluster.store(node)));
        expect(first).to.deep.include(['left', 'new']);
        expect(others).to.deep.equal([first, first]);
      });

  it('spreads the writes that only one server had: eventual', async () => {
    const { dataDir } = unpack('eventual');
    await using cluster = await createCluster({ protocol: 'eventual', nodes: 3, dataDir });
    const clients = await Promise.all(NODES.map((node) => cluster.client({ node, ...PATIENT })));
    await clients[1]!.put('new', 'written');
    await cluster.stabilize();
    const both = await clients[0]!.get('both');
    expect(both).to.be.oneOf(['first', 'last']);
    for (const client of clients) {
      await expectAll((key) => client.get(key));
      expect([await client.get('both'), await client.get('new')]).to.deep.equal([both, 'written']);
    }
  });

  /** Replaces the stored addresses, whose ports may be in use by other programs. */
  async function moveToFreePorts(folder: string, stored: Members): Promise<Members> {
    const members = { 0: await freeAddress(), 1: await freeAddress(), 2: await freeAddress() };
    const moved = new Map(Object.entries(members).map(([node, address]) => [stored[Number(node)], address]));
    for (const node of NODES) {
      const file = join(folder, String(node), String(node), 'member.json');
      const text = JSON.stringify(readCheckedJson(file)!.content, (_, value) => moved.get(value) ?? value);
      writeCheckedJson(file, JSON.parse(text));
    }
    return members;
  }

  for (const name of Object.keys(PROTOCOLS) as ProtocolKey[])
    it(`forms the same cluster again on three hosts: ${name}`, async () => {
      const { dataDir, members: stored } = unpack(`${name}-hosts`);
      const members = await moveToFreePorts(dataDir, stored);
      const hosts = await Promise.all(NODES.map((node) => startHost(name, dataDir, members, node)));
      try {
        await hosts[0]!.store.put('new', 'written');
        for (const { store } of hosts) {
          await until(async () => (await store.get('new')) === 'written');
          // The eventual store orders no writes of different keys, so the new write can overtake the stored ones.
          if (name === 'eventual')
            for (const key of KEYS) await until(async () => (await store.get(key)) === storedValue(key));
          await expectAll((key) => store.get(key));
        }
        expect(new Set(hosts.map(({ cluster }) => cluster.id)).size).to.equal(1);
      } finally {
        await Promise.all(hosts.map(({ cluster }) => cluster.close()));
      }
    });
});
