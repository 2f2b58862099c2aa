import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { kv } from '../../../src/applications/key-value-store/application.ts';
import { openKeyValueStore } from '../../../src/applications/key-value-store/client.ts';
import { createCluster } from '../../../src/cluster/create-cluster.ts';
import { temporaryFolder } from '../../../src/support/temporary-folder.ts';
import { WAIT_MS_MAX } from '../../timeouts.ts';

const KEYS = Array.from({ length: 1000 }, (_, number) => `key ${number}`);
/** Each round writes more than a store encodes in one turn, and more than `writeBehindBytes`. */
const valueIn = (round: number, key: string) =>
  `${key.endsWith('7') ? '\ufeff' : ''}${key} ${round}`.padEnd(1500, '.');
const settings = { writeBehindBytes: 1_200_000 };
const wait = { timeoutMs: WAIT_MS_MAX };

const OPEN = {
  async raft(dataDir: string) {
    const cluster = await createCluster({ protocol: 'raft', nodes: 3, application: kv, dataDir, settings });
    return { cluster, store: openKeyValueStore(await cluster.client(wait)) };
  },
  async '2pc'(dataDir: string) {
    const cluster = await createCluster({
      protocol: '2pc',
      nodes: 2,
      dataDir,
      settings: { ...settings, voteTimeoutMs: wait.timeoutMs },
    });
    return { cluster, store: await cluster.client(wait) };
  },
  async eventual(dataDir: string) {
    const cluster = await createCluster({ protocol: 'eventual', nodes: 1, dataDir, settings });
    return { cluster, store: await cluster.client({ node: 0, ...wait }) };
  },
};

describe('a store that is encoded in parts while its records change', () => {
  for (const [protocol, open] of Object.entries(OPEN)) {
    it(`keeps every acknowledged value after all nodes crash: ${protocol}`, async () => {
      await using folder = await temporaryFolder();
      let round = 0;
      for (const rounds of [3, 14, 0]) {
        const opened = await open(folder.path);
        await using cluster = opened.cluster;
        const { store } = opened;
        const values = await Promise.all(KEYS.map((key) => store.get(key)));
        expect(
          KEYS.filter((key, index) => values[index] !== (round === 0 ? undefined : valueIn(round, key))),
        ).to.deep.equal([]);
        await Promise.all(
          KEYS.map(async (key) => {
            for (let more = 1; more <= rounds; more++) await store.put(key, valueIn(round + more, key));
          }),
        );
        round += rounds;
        await Promise.all(cluster.nodes.map((node) => cluster.crash(node)));
      }
    });
  }
});

describe('a small journalBytesMax', () => {
  for (const [protocol, setting, value] of [
    ['raft', 'logBytesMax', 128 * 1024 ** 2],
    ['paxos', 'acceptedBytesMax', 128 * 1024 ** 2],
    ['eventual', 'writeBehindMsMax', 0],
  ] as const) {
    it(`selects defaults that write the store sooner: ${protocol}`, async () => {
      const options = { nodes: 1, journalBytesMax: 96 * 1024 ** 2 };
      await using cluster = await (protocol === 'eventual'
        ? createCluster({ protocol, ...options })
        : createCluster({ protocol, application: kv, ...options }));
      const actors = await cluster.actors({ roles: ['replica'], path: ['settings', setting] });
      expect(actors[0]?.map(({ context }) => context)).to.deep.equal([value]);
    });
  }

  it('slows down the clients and peers of an eventual server, instead of stopping it', async () => {
    const ended: unknown[] = [];
    await using cluster = await createCluster({
      protocol: 'eventual',
      nodes: 3,
      journalBytesMax: 4 * 1024 ** 2,
      onNodeEnded: (_, error) => void (error && ended.push(error)),
    });
    await cluster.disconnect(0, 2);
    const rounds = Array.from({ length: 12 }, (_, round) => `${round}`.padEnd(20_000));
    await Promise.all(
      Array.from({ length: 32 }, async (_, writer) => {
        const client = await cluster.client({ node: 2 * (writer % 2), ...wait });
        for (const value of rounds) await client.put(`key ${writer}`, value);
      }),
    );
    await cluster.stabilize();
    const values = await Array.fromAsync(cluster.entries(1), ([, value]) => value === rounds.at(-1));
    expect([ended, values]).to.deep.equal([[], Array(32).fill(true)]);
  });
});

describe('Multi-Paxos with a log larger than one frame', () => {
  it('restarts, and readmits a node that lost its journal', async () => {
    await using folder = await temporaryFolder();
    const errors: Error[] = [];
    const options = {
      protocol: 'paxos',
      nodes: 3,
      application: kv,
      dataDir: folder.path,
      settings: {
        writeBehindMs: 1e9,
        acceptedBytesMax: 2 ** 32,
        decisionBytesMax: 2 ** 32,
        retryMs: 500,
        electionTimeoutMs: 1000,
      },
      onNodeEnded: (_: number, error?: Error) => void (error && errors.push(error)),
    } as const;
    {
      await using cluster = await createCluster(options);
      const store = openKeyValueStore(await cluster.client(wait));
      for (let number = 1; number <= 66; number++)
        await store.put('large', new Uint8Array(1024 ** 2).fill(number));
      await Promise.all(cluster.nodes.map((node) => cluster.crash(node)));
    }
    await using cluster = await createCluster(options);
    const store = openKeyValueStore(await cluster.client(wait));
    expect((await store.get('large'))![0]).to.equal(66);
    await cluster.crash(2);
    rmSync(join(folder.path, '2', 'journal'), { recursive: true });
    await cluster.restart(2);
    await cluster.settled();
    await cluster.crash(0);
    expect((await store.get('large'))![0]).to.equal(66);
    expect(errors).to.deep.equal([]);
  });
});

describe('Multi-Paxos with stores written up to different slots', () => {
  it('catches up after a restart without sending a snapshot', async () => {
    await using folder = await temporaryFolder();
    const options = { protocol: 'paxos', nodes: 3, application: kv, dataDir: folder.path } as const;
    {
      // Use a single ballot, and disable the progress reports that let acceptors drop slots.
      const settings = { writeBehindMs: 0, electionTimeoutMs: 60_000, progressMs: 600_000 };
      await using cluster = await createCluster({ ...options, settings });
      await cluster.crash(2);
      const store = openKeyValueStore(await cluster.client(wait));
      for (const key of KEYS.slice(0, 20)) await store.put(key, key);
    }
    await using cluster = await createCluster(options);
    await cluster.settled();
    const store = openKeyValueStore(await cluster.client(wait));
    expect(await store.get(KEYS[19]!, { consistency: 'stale', node: 2 })).to.equal(KEYS[19]);
    const actors = await cluster.actors({ roles: ['replica'], path: ['log', 'range', 'fromSlot'] });
    expect(actors[2]?.[0]?.context, 'the first slot that node 2 learned as a decision').to.equal(1);
  });
});
