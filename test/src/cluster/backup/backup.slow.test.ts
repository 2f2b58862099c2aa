import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import {
  type Cluster,
  createCluster,
  joinCluster,
  type KeyValueStore,
  kv,
  openKeyValueStore,
  restoreBackup,
} from 'synod';
import { freeAddress } from '../../../../actors/hosts/processes/free-address.ts';
import { rejectionOf } from '../../../errors.ts';
import { until } from '../../../until.ts';
import { threadNumbers } from './thread-numbers.ts';

const KEYS = 10;
/** The size of each value: the write's sequence number, followed by filler bytes. */
const VALUE_BYTES = 20_000;

describe('backup and restore', () => {
  let folder = '';
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'synod-test-'));
  });
  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  /** Writes new values to a few keys in rotation, in concurrent batches, until `end` is called. */
  function write(store: KeyValueStore) {
    let acknowledged = 0;
    let isEnding = false;
    let next = 1;
    const writing = async () => {
      while (!isEnding) {
        const batch = Array.from({ length: 50 }, () => next++);
        await Promise.all(batch.map((number) => store.put(`key${number % KEYS}`, binaryOf(number))));
        acknowledged = batch.at(-1)!;
      }
    };
    const ended = writing();
    return {
      acknowledged: () => acknowledged,
      end: () => {
        isEnding = true;
        return ended;
      },
    };
  }

  for (const protocol of ['raft', 'paxos'] as const)
    it(`copies differing replicas only from the named node, which needs no majority: ${protocol}`, async () => {
      const [file, dataDir] = [join(folder, 'chosen.backup'), join(folder, 'restored')];
      const options = { protocol, nodes: 3, application: threadNumbers, onWarning: () => {} };
      let acknowledged: number;
      {
        await using cluster = await createCluster(options);
        const { leader } = await cluster.status();
        const client = await cluster.client();
        acknowledged = await client.execute(threadNumbers, null);
        await until(async () => (await cluster.status()).differences.length === 2);
        for (const node of cluster.nodes) {
          const read = () => client.query(threadNumbers, null, { consistency: 'stale', node });
          expect(await rejectionOf(read())).to.include({ code: 'SYNOD_REPLICAS_DIFFER' });
        }
        expect(await rejectionOf(cluster.backUp(file))).to.include({ code: 'SYNOD_REPLICAS_DIFFER' });
        for (const node of cluster.nodes) if (node !== leader) await cluster.crash(node);
        await cluster.backUp(file, { node: leader });
      }
      await restoreBackup({ file, dataDir, protocol, nodes: 3 });
      await using cluster = await createCluster({ ...options, dataDir });
      expect(await (await cluster.client()).query(threadNumbers, null)).to.equal(acknowledged);
    });

  /** Backs up a new cluster that `fill` has populated, and returns the backup's path. */
  async function backUpNew(
    protocol: 'paxos' | 'raft',
    fill: (store: KeyValueStore) => Promise<void>,
  ): Promise<string> {
    const file = join(folder, 'backup');
    await using cluster = await createCluster({ protocol, nodes: 1, application: kv, journal: 'memory' });
    await fill(openKeyValueStore(await cluster.client()));
    await cluster.backUp(file);
    return file;
  }

  function binaryOf(number: number): Uint8Array {
    const value = Buffer.alloc(VALUE_BYTES, number % 251);
    value.writeUInt32BE(number);
    return value;
  }

  /** Checks that the data matches the state after one particular write, and returns that write's number. */
  async function lastWriteIn(cluster: Cluster): Promise<number> {
    await using client = await cluster.client();
    const numbers: number[] = [];
    for await (const [, value] of openKeyValueStore(client).scan()) {
      const number = Buffer.from(value as Uint8Array).readUInt32BE();
      expect(Buffer.from(value as Uint8Array).equals(binaryOf(number))).to.equal(true);
      numbers.push(number);
    }
    const last = Math.max(...numbers);
    const expected = Array.from({ length: KEYS }, (_, index) => last - index);
    expect(numbers.sort((a, b) => b - a)).to.deep.equal(expected);
    return last;
  }

  for (const protocol of ['raft', 'paxos'] as const) {
    it(`captures a consistent state with all acknowledged writes while under load: ${protocol}`, async () => {
      const file = join(folder, 'backup');
      let before = 0;
      {
        await using cluster = await createCluster({ protocol, nodes: 3, application: kv, journal: 'memory' });
        const writes = write(openKeyValueStore(await cluster.client()));
        while (writes.acknowledged() < 500) await cluster.status();
        before = writes.acknowledged();
        const { position } = await cluster.backUp(file);
        expect(position).to.be.greaterThan(0);
        await writes.end();
        expect(readdirSync(folder)).to.deep.equal(['backup']);
      }
      const dataDir = join(folder, 'restored');
      await restoreBackup({ file, dataDir });
      await using cluster = await createCluster({ protocol, nodes: 3, application: kv, dataDir });
      expect(await lastWriteIn(cluster)).to.be.at.least(before);
    });
  }

  it('restores a multi-host cluster, and replicates to a node that was not restored', async () => {
    const file = await backUpNew('paxos', async (store) => {
      const puts = Array.from({ length: KEYS }, (_, n) => store.put(`key${(n + 1) % KEYS}`, binaryOf(n + 1)));
      await Promise.all(puts);
    });
    const members = { 0: await freeAddress(), 1: await freeAddress(), 2: await freeAddress() };
    const dataDirs = [0, 1, 2].map((node) => join(folder, String(node)));
    // Node 2 is deliberately not restored.
    for (const node of [0, 1])
      await restoreBackup({ file, dataDir: dataDirs[node]!, protocol: 'raft', node, members });
    const joined = await Promise.all(
      dataDirs.map((dataDir, node) =>
        joinCluster({ protocol: 'raft', node, members, dataDir, application: kv }),
      ),
    );
    try {
      expect(await lastWriteIn(joined[2]!)).to.equal(KEYS);
      await joined[0]!.settled();
      const store = openKeyValueStore(await joined[1]!.client());
      expect(await store.get('key0', { consistency: 'stale', node: 2 })).to.deep.equal(
        new Uint8Array(binaryOf(KEYS)),
      );
    } finally {
      await Promise.all(joined.map((member) => member[Symbol.asyncDispose]()));
    }
  });

  it('rejects a corrupt or truncated backup, and a folder that already has data', async () => {
    const file = await backUpNew('raft', (store) => store.put('colour', 'blue'));
    const dataDir = join(folder, 'restored');
    const whole = readFileSync(file);
    const tryRestore = (content: Uint8Array) => {
      writeFileSync(file, content);
      return restoreBackup({ file, dataDir }).then(
        () => 'restored',
        (error: unknown) => error,
      );
    };
    const damaged = Buffer.from(whole);
    damaged[200]! ^= 1;
    const bad = [
      whole.subarray(0, -1),
      whole.subarray(0, 100),
      damaged,
      Buffer.concat([whole, whole]),
      Buffer.alloc(0),
    ];
    for (const content of bad) expect(await tryRestore(content)).to.have.property('code', 'SYNOD_BAD_BACKUP');
    expect(readdirSync(folder)).to.deep.equal(['backup']);
    expect(await tryRestore(whole)).to.equal('restored');
    expect(await tryRestore(whole)).to.have.property('code', 'SYNOD_BAD_OPTION');
  });
});
