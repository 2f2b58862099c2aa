import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'chai';
import { kv, openKeyValueStore } from 'synod';
import { creatorOn } from '../../../src/cluster/create-on-hosts.ts';
import { printStatus, statusOf } from '../../../src/tools/shell/status.ts';
import { WAIT_MS_MAX } from '../../timeouts.ts';
import { mortal } from './programs/mortal.ts';

/**
 * When idle, each of three nodes sends about ten messages per second to each peer. Threads in one process
 * send ten times as many.
 */
const MESSAGES_PER_SECOND_MAX = 100;

describe('a cluster with a process for each node', () => {
  let dataDir: string;
  beforeEach(() => {
    dataDir = mkdtempSync(join(tmpdir(), 'synod-test-'));
  });
  afterEach(() => rmSync(dataDir, { recursive: true, force: true }));

  const clusters = {
    raft: () => creatorOn({ hosts: true })({ protocol: 'raft', nodes: 3, application: kv, dataDir }),
    paxos: () => creatorOn({ hosts: true })({ protocol: 'paxos', nodes: 3, application: kv, dataDir }),
    'Paxos Commit': () =>
      creatorOn({ hosts: true })({ protocol: '2pc', nodes: 3, coordinator: 'replicated', dataDir }),
    'the eventually consistent store': () =>
      creatorOn({ hosts: true })({ protocol: 'eventual', nodes: [0, 1, 2], dataDir }),
  };
  for (const [protocol, create] of Object.entries(clusters)) {
    it(`sends few messages while idle: ${protocol}`, async () => {
      await using cluster = await create();
      const { messages: before } = await cluster.tally();
      const sinceMs = performance.now();
      await pause(2000);
      const { messages } = await cluster.tally();
      const seconds = (performance.now() - sinceMs) / 1000;
      expect((messages - before) / seconds)
        .to.be.greaterThan(1)
        .and.lessThan(MESSAGES_PER_SECOND_MAX);
    });
  }

  it('prints the tombstones of a server after its address in a pipe', async () => {
    await using cluster = await creatorOn({ hosts: true })({ protocol: 'eventual', nodes: [0], dataDir });
    const lines: string[] = [];
    printStatus(await statusOf(cluster), (line) => lines.push(line), false);
    expect(lines[1]?.match(/\w+/g)?.join(' ')).to.equal(
      'server state keys unacknowledged neighbours reaches address tombstones',
    );
  });

  it('restarts a node that has failed', async () => {
    const restarted: number[] = [];
    await using cluster = await creatorOn({ hosts: true })({
      protocol: 'raft',
      nodes: 3,
      application: mortal,
      dataDir,
      onNodeEnded: () => {},
      onNodeRestarted: (node) => restarted.push(node),
    });
    const client = await cluster.client({ timeoutMs: WAIT_MS_MAX });
    await client.query(mortal, 'end', { consistency: 'stale', node: 1, timeoutMs: 1000 }).catch(() => {});
    while (restarted.length === 0) await pause(20);
    expect(restarted).to.deep.equal([1]);
    expect(await client.query(mortal, 'hello', { consistency: 'stale', node: 1 })).to.equal('hello');
  });

  it('blocks all clients from a node whose client link is cut', async () => {
    await using cluster = await creatorOn({ hosts: true })({
      protocol: 'raft',
      nodes: 1,
      application: kv,
      dataDir,
    });
    const store = openKeyValueStore(await cluster.client());
    await store.put('colour', 'blue');
    await cluster.disconnect('clients', 0);
    const error = await store.get('colour', { timeoutMs: 500 }).catch(({ code }) => code);
    expect(error).to.equal('SYNOD_TIMEOUT');
    await cluster.connect('clients', 0);
    expect(await store.get('colour', { timeoutMs: WAIT_MS_MAX })).to.equal('blue');
  });

  it('reports the cause when no node can load its program', async () => {
    const module = `data:text/javascript,${encodeURIComponent('throw new Error("no licence here")')}`;
    const application = { name: 'echo', module, apply: () => 1, query: () => 1 };
    const error = await creatorOn({ hosts: true })({
      protocol: 'raft',
      nodes: 3,
      application,
      dataDir,
    }).catch((e) => e);
    expect(error).to.have.property('code', 'SYNOD_MODULE_FAILED');
    expect(error.message).to.match(/no licence here/);
  });
});
