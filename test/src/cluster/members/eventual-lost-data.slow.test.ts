import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { connectCluster, type EventualCluster, joinCluster, type StoreValue } from 'synod';
import type { Starts } from '../../../../actors/core/program.ts';
import { checkFolder } from '../../../../actors/hosts/check-folder.ts';
import { memberThreadOptions } from '../../../../actors/hosts/members/member-threads.ts';
import { freeAddress } from '../../../../actors/hosts/processes/free-address.ts';
import { ThreadHost } from '../../../../actors/hosts/threads/thread-host.ts';
import { lastStartIn } from '../../../../actors/network/identity/start-marker.ts';
import { policyOf } from '../../../../src/cluster/start-member.ts';
import { codeOf, rejectionOf } from '../../../errors.ts';
import { moduleBeside } from '../../../files.ts';
import { WAIT_MS_MAX } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { Processes } from './processes.ts';

/** Waits until each of the two servers has a link to the other. */
async function expectConnected({ members, warnings }: Processes): Promise<void> {
  await using cluster = await connectCluster({ protocol: 'eventual', members, onNodeEnded: () => {} });
  await until(async () => {
    const { nodes } = await cluster.status();
    return nodes.filter((node) => node.neighbours?.length === 1).length === 2;
  });
  expect(warnings.join()).not.to.match(/older copy|does not belong|another data folder/);
}

/** Waits until a connection has reached both servers, one of which may still be starting. */
function untilBothUp(cluster: EventualCluster): Promise<void> {
  return until(() => cluster.isUp(0) && cluster.isUp(1));
}

/** Writes at one server with a new client. The other server may be down. */
async function putAt({ members }: Processes, node: number, key: string, value: StoreValue): Promise<void> {
  await using cluster = await connectCluster({ protocol: 'eventual', members, onNodeEnded: () => {} });
  await until(() => cluster.isUp(node));
  await (await cluster.client({ node })).put(key, value);
}

/** Waits until the servers have converged, and asserts that a new client reads exactly these values at each. */
async function expectEverywhere({ members }: Processes, values: Record<string, unknown>): Promise<void> {
  await using cluster = await connectCluster({ protocol: 'eventual', members, onNodeEnded: () => {} });
  await untilBothUp(cluster);
  await cluster.stabilize({ timeoutMs: WAIT_MS_MAX });
  const client = await cluster.client({ node: 0 });
  for (const node of [0, 1]) {
    await client.moveTo(node);
    const read: Record<string, unknown> = {};
    for await (const [key] of cluster.entries(node)) read[key] = await client.get(key);
    expect(read, `server ${node}`).to.deep.equal(values);
    expect(await client.get('absent')).to.equal(undefined);
  }
}

describe('an eventual server in its own process', () => {
  for (const loss of ['was wiped', 'runs on an older copy']) {
    it(`connects to its peer if it ${loss}, and starts while the peer is down`, async () => {
      await using processes = await Processes.start('eventual', 2);
      const [folder, copy] = [processes.path(1), processes.path('copy')];
      const lastStart = () => lastStartIn(processes.path(1, 1));
      await expectConnected(processes);
      const starts = [lastStart()];
      await processes.end(1, 'SIGKILL');
      expect(lastStart()).to.be.a('string').and.equal(starts[0]);
      cpSync(folder, copy, { recursive: true, preserveTimestamps: true });
      await processes.start(1);
      await expectConnected(processes);
      starts.push(lastStart());
      // The copy lacks this write, so a server that kept its origin would use the same counter again.
      await putAt(processes, 1, 'before', 1);
      await expectEverywhere(processes, { before: 1 });
      await Promise.all([0, 1].map((node) => processes.end(node, 'SIGTERM')));

      rmSync(folder, { recursive: true });
      if (loss !== 'was wiped') cpSync(copy, folder, { recursive: true, preserveTimestamps: true });
      expect(lastStart()).not.to.be.oneOf(starts);
      await processes.start(1);
      await putAt(processes, 1, 'alone', 2);
      await processes.start(0);
      await expectConnected(processes);
      await expectEverywhere(processes, { alone: 2, before: 1 });
    });
  }

  it('rejects the reads of only the clients that depend on lost writes after all servers are restored from copies', async () => {
    await using processes = await Processes.start('eventual', 2);
    const { members } = processes;
    const nodes = [0, 1];
    /** Stops both servers, calls `change` with the folder and the path of the copy of each, and starts them again. */
    const restartAfter = async (change: (folder: string, copy: string) => void) => {
      await Promise.all(nodes.map((node) => processes.end(node, 'SIGTERM')));
      for (const node of nodes) change(processes.path(node), processes.path(`copy-${node}`));
      await Promise.all(nodes.map((node) => processes.start(node)));
      await expectConnected(processes);
      await untilBothUp(cluster);
    };
    await using cluster = await connectCluster({ protocol: 'eventual', members, onNodeEnded: () => {} });
    await untilBothUp(cluster);
    const old = await cluster.client({ node: 1 });
    await old.put('kept', 'copied');
    await expectEverywhere(processes, { kept: 'copied' });
    await restartAfter((folder, copy) => cpSync(folder, copy, { recursive: true, preserveTimestamps: true }));
    await old.put('kept', 'lost');
    await restartAfter((folder, copy) => {
      rmSync(folder, { recursive: true });
      cpSync(copy, folder, { recursive: true, preserveTimestamps: true });
    });

    await old.put('k', 'old client');
    await expectEverywhere(processes, { k: 'old client', kept: 'copied' });
    await putAt(processes, 0, 'k', 'new client');
    // These writes would reuse the counter of the lost write if server 1 had kept its origin.
    for (const value of [1, 2]) await putAt(processes, 1, 'l', value);
    await expectEverywhere(processes, { k: 'new client', kept: 'copied', l: 2 });
    for (const node of nodes) {
      await old.moveTo(node);
      expect(await codeOf(old.get('kept')), `server ${node}`).to.equal('SYNOD_DEPENDENCY');
    }
  });
});

describe('a new connection to an eventual store', () => {
  it('has reached every running server when it resolves', async () => {
    await using processes = await Processes.start('eventual', 3);
    const { members } = processes;
    for (let attempt = 0; attempt < 20; attempt++) {
      await using cluster = await connectCluster({ protocol: 'eventual', members });
      expect(cluster.nodes.filter((node) => !cluster.isUp(node))).to.deep.equal([]);
    }
  });
});

describe('the folder of a member', () => {
  let dataDir = '';
  beforeEach(() => {
    dataDir = mkdtempSync(join(tmpdir(), 'synod-test-'));
  });
  afterEach(() => rmSync(dataDir, { recursive: true, force: true }));

  /** Starts the thread of a node twice, and returns the `starts` that its program has received. */
  async function startsOf(protocol: string, storage: { dataDir: string } | { journal: 'memory' }) {
    const listen = await freeAddress();
    const place = { listen, addresses: { 0: listen }, transport: { kind: 'tcp' } } as const;
    const network = { cluster: 'synod', protocol, policy: policyOf(protocol), joins: false, ...place };
    const program = { module: moduleBeside('./starts-program', import.meta.url).href, options: undefined };
    await using host = new ThreadHost(memberThreadOptions('0', { program, network, ...storage }));
    const start = async (): Promise<Starts | null> =>
      JSON.parse(/starts: (null|\{.*\})/.exec((await rejectionOf(host.start(['0']))).message)![1]!);
    return [await start(), await start()] as const;
  }

  it('identifies each start of the thread to an eventual server', async () => {
    const [first, second] = await startsOf('eventual', { dataDir });
    expect(first).to.have.keys('current');
    expect(second).to.deep.equal({ previous: first!.current, current: lastStartIn(join(dataDir, '0')) });
  });

  it('has no previous start if the journal is in memory', async () => {
    for (const starts of await startsOf('eventual', { journal: 'memory' }))
      expect(starts).to.have.keys('current');
  });

  it('identifies no start to another protocol', async () => {
    expect(await startsOf('raft', { dataDir })).to.deep.equal([null, null]);
  });

  for (const file of ['cluster.json', '0/member.json', '0/journal/data.mdb']) {
    it(`stays untouched if ${file} is damaged, and the error of an eventual server suggests emptying it`, async () => {
      const options = {
        protocol: 'eventual',
        node: 0,
        members: { 0: await freeAddress() },
        dataDir,
      } as const;
      await (await joinCluster(options)).close();
      expect((await checkFolder(dataDir, {})).filter(({ error }) => error !== undefined)).to.deep.equal([]);
      writeFileSync(join(dataDir, file), 'garbage');
      const { message } = await rejectionOf(joinCluster(options));
      expect(message).to.match(/from a copy, or empty it to get all data that the other servers have$/);
      expect(readFileSync(join(dataDir, file), 'utf8')).to.equal('garbage');
    });
  }
});
