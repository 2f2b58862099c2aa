import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import {
  connectCluster,
  connectProgram,
  createCluster,
  joinCluster,
  joinProgram,
  kv,
  nats,
  type ProgramCluster,
  startProgram,
} from 'synod';
import { openInspector } from 'synod/inspector';
import { freeAddress } from '../../../../actors/hosts/processes/free-address.ts';
import { startProgramWith } from '../../../../src/cluster/programs/start-program.ts';
import { startOnThreads } from '../../../../src/cluster/start-on-threads.ts';
import { codeOf, rejectionOf } from '../../../errors.ts';
import { moduleBeside } from '../../../files.ts';
import { NatsServer, needsNatsServer } from '../../../nats-server.ts';
import { useTemporaryFolder } from '../../../temporary-folder.ts';
import { until } from '../../../until.ts';
import { button, openPage, shows, startBrowser } from '../../tools/inspector/browser.ts';

const QUIET = { onWarning() {}, onNodeEnded() {} };
const PROGRAM = { name: 'raft', program: moduleBeside('./greeters', import.meta.url), ...QUIET };

describe('a program with the name of a built-in protocol', () => {
  let members: Record<number, string>;
  const joining: Promise<ProgramCluster>[] = [];
  let stopping: AbortController;
  beforeEach(async () => {
    stopping = new AbortController();
    members = { 0: await freeAddress(), 2: await freeAddress(), 10: await freeAddress() };
  });
  afterEach(async () => {
    stopping.abort();
    for (const member of joining.splice(0)) await (await member.catch(() => undefined))?.close();
  });
  const folder = useTemporaryFolder();
  const dataOf = (node: number | string) => join(folder(), String(node));

  function start(node: number, options: object = {}): Promise<ProgramCluster> {
    const member = joinProgram({
      ...PROGRAM,
      node,
      members,
      dataDir: dataOf(node),
      signal: stopping.signal,
      ...options,
    });
    joining.push(member);
    return member;
  }
  const startAll = (options?: object) =>
    Promise.all([start(0, options), start(2, options), start(10, options)]);
  const untilKnown = (cluster: ProgramCluster) =>
    until(async () => {
      const actors = Object.values(await cluster.actors({ roles: ['peer'] })).flat();
      return actors.filter(({ value }) => value !== 'greeting').length === 3;
    });

  it('knows all members, and loses no first message at a start or a restart', async () => {
    const [first] = await startAll();
    await using client = await connectProgram({ members, ...QUIET });
    expect((await client.request('2/peer', { type: 'nodes' })).nodes).to.deep.equal(['0', '2', '10']);
    await untilKnown(client);
    expect((await client.tally()).messages).to.equal(12);
    await first.fail(0);
    await untilKnown(first);
    for (const call of [() => first.fail(2), () => client.disconnect(0, 2)])
      expect(await codeOf(call())).to.equal('SYNOD_NOT_HERE');
    expect((await client.status()).cut).to.deep.equal([]);
  });

  it('restarts alone with its data, and serves clients and metrics', async () => {
    const all = await startAll();
    await all[0].request('2/peer', { type: 'write', value: 7 });
    await Promise.all(all.map((member) => member.close()));
    const listenMetrics = await freeAddress();
    await start(2, { listenMetrics });
    await using client = await connectProgram({ name: 'raft', members, ...QUIET });
    expect((await client.request('2/peer', { type: 'read' })).value).to.equal(7);
    expect((await client.status()).nodes.map(({ up }) => up)).to.deep.equal([false, true, false]);
    expect((await fetch(`http://${listenMetrics}/health`)).status).to.equal(200);
    expect(await (await fetch(`http://${listenMetrics}/metrics`)).text()).to.include('synod_flush_seconds');
    expect((await rejectionOf(connectCluster({ members, ...QUIET }))).message).to.include(
      'use connectProgram',
    );
    expect((await rejectionOf(connectProgram({ name: 'other', members, ...QUIET }))).message).to.include(
      'raft, not other',
    );
  });

  it('refuses other members, an old copy and an empty folder', async () => {
    const [, second] = await startAll();
    await second.close();
    expect((await rejectionOf(start(2, { joins: true }))).message).to.include('are fixed');
    expect(await codeOf(start(2, { members: { 2: members[2] } }))).to.equal('SYNOD_MEMBERS_DIFFER');
    cpSync(dataOf(2), dataOf('copy'), { recursive: true });
    const again = await start(2);
    await untilKnown(again);
    await again.request('2/peer', { type: 'write', value: 7 });
    await again.close();
    rmSync(join(dataOf(2), '2', 'member.json'));
    expect((await rejectionOf(start(2))).message).to.include('keep the other files');
    rmSync(dataOf(2), { recursive: true });
    for (const dataDir of [dataOf('copy'), dataOf(2)])
      expect((await rejectionOf(start(2, { dataDir }))).message).to.include('cannot repair');
  });

  it('accepts a refused copy once all other nodes are restored too', async () => {
    const closeAll = (all: readonly ProgramCluster[]) => Promise.all(all.map((member) => member.close()));
    const copyOf = (node: number) => ({ dataDir: dataOf(`copy-${node}`) });
    await closeAll(await startAll());
    for (const node of [0, 2, 10]) cpSync(dataOf(node), copyOf(node).dataDir, { recursive: true });
    // A node with data does not wait for its peers, so only the one that starts last is sure to greet them all.
    const later = await Promise.all([start(0), start(10)]);
    const second = await start(2);
    await until(async () =>
      (await second.actors({ roles: ['peer'] }))[2]?.some(({ value }) => value !== 'greeting'),
    );
    await second.close();
    expect((await rejectionOf(start(2, copyOf(2)))).message).to.include('start this one last');
    await closeAll(later);
    await start(0, copyOf(0));
    expect(await codeOf(start(2, copyOf(2)))).to.equal('SYNOD_OLD_COPY');
    await start(10, copyOf(10));
    await start(2, copyOf(2));
  });

  it('runs no actors on the folder of another node or cluster', async () => {
    const elsewhere = { 0: await freeAddress(), 2: await freeAddress(), 10: await freeAddress() };
    const staging = await Promise.all(
      [0, 2, 10].map((node) => start(node, { members: elsewhere, dataDir: dataOf(`b-${node}`) })),
    );
    await Promise.all(staging.map((member) => member.close()));
    const [, second] = await startAll();
    await second.close();
    expect((await rejectionOf(start(2, { dataDir: dataOf('b-0') }))).message).to.include(
      'belongs to node 0, not to node 2',
    );
    let warnings = '';
    const onWarning = ({ message }: Error) => {
      warnings += message;
    };
    const ended = codeOf(start(2, { dataDir: dataOf('b-2'), onWarning }));
    await until(() => warnings.includes('reached only members of another cluster'));
    stopping.abort();
    expect(await ended).to.equal('SYNOD_CLOSED');
  });

  it('keeps a link to another process cut when its node restarts', async () => {
    const [first, second] = await startAll();
    await untilKnown(first);
    await first.disconnect(0, 2);
    await first.fail(0);
    const greetings = async () =>
      (Object.values(await first.actors({ roles: ['peer'] }))[0]![0]!.context as { greetings: number })
        .greetings;
    await until(async () => (await greetings()) >= 2);
    // Node 2 would have responded to a greeting before it responds to this.
    await second.request('2/peer', { type: 'write', value: 7 });
    expect(await greetings()).to.equal(2);
  });

  it('rejects the requests of a client whose cluster has been replaced', async () => {
    const all = await startAll();
    await using client = await connectProgram({ members, ...QUIET });
    await Promise.all(all.map((member) => member.close()));
    const read = () => rejectionOf(client.request('0/peer', { type: 'read' }, { timeoutMs: 300 }));
    await until(async () => (await read()).message.includes('raise retryMs'));
    await Promise.all([0, 2, 10].map((node) => start(node, { dataDir: dataOf(`new-${node}`) })));
    await until(async () => (await read()).code === 'SYNOD_CLUSTER_CHANGED');
  });

  it('refuses the nodes of another program, and of that protocol', async () => {
    let warnings = '';
    const onWarning = ({ message }: Error) => {
      warnings += message;
    };
    const ends = [
      start(0, { onWarning }),
      start(2, { name: 'other' }),
      joinCluster({
        protocol: 'raft',
        application: kv,
        node: 10,
        members,
        dataDir: dataOf(10),
        signal: stopping.signal,
        ...QUIET,
      }),
    ].map(codeOf);
    await until(
      () => warnings.includes('it runs program other, but') && warnings.includes('it runs raft, but'),
    );
    stopping.abort();
    expect(await Promise.all(ends)).to.deep.equal(Array(3).fill('SYNOD_CLOSED'));
  });

  it('keeps that protocol out of its folder on threads, and still opens a folder of 0.3.0', async () => {
    const options = { ...PROGRAM, nodes: 1, dataDir: dataOf('new') };
    await (await startProgram(options)).close();
    expect(
      await codeOf(createCluster({ protocol: 'raft', application: kv, nodes: 1, dataDir: options.dataDir })),
    ).to.equal('SYNOD_WRONG_FOLDER');
    const earlier = await startProgramWith(startOnThreads, { ...options, dataDir: dataOf('old') }, 'raft');
    await earlier.request('0/peer', { type: 'write', value: 7 });
    await earlier.close();
    await using later = await startProgram({ ...options, dataDir: dataOf('old') });
    expect((await later.request('0/peer', { type: 'read' })).value).to.equal(7);
  });

  it('shows the states of remote nodes in the inspector', async function () {
    await using browser = await startBrowser(this);
    const [first] = await startAll();
    await using client = await connectProgram({ members, ...QUIET });
    await using inspector = await openInspector(client);
    const { page, faults } = await openPage(browser, inspector.url);
    await untilKnown(client);
    await codeOf(client.request('0/peer', { type: 'work' }, { timeoutMs: 1 }));
    await page.locator('[data-state$="known.busy"].active').first().waitFor();
    await first.close();
    await page.locator('header .node.down').waitFor();
    expect(faults).to.deep.equal([]);
  });

  it('has a button in the inspector that makes the watchdog restart a node', async function () {
    await using browser = await startBrowser(this);
    const restarted: number[] = [];
    await using cluster = await startProgram({
      ...PROGRAM,
      nodes: 2,
      onNodeRestarted: (node) => restarted.push(node),
    });
    await using inspector = await openInspector(cluster);
    const { page, faults } = await openPage(browser, inspector.url);
    await button(page, 'watchdog').first().click();
    await button(page, /^Fail node 1/).click();
    for (const change of ['running → waiting', 'starting → running']) await shows(page, change);
    expect([restarted, faults]).to.deep.equal([[1], []]);
  });

  it('stays down after a failure with a restartsMax of 0', async () => {
    await using cluster = await startProgram({ ...PROGRAM, nodes: 1, restartsMax: 0 });
    await cluster.fail(0);
    expect(cluster.finalErrorOf(0)?.message).to.include('a failure was injected');
    expect(await codeOf(cluster.fail(0))).to.equal('SYNOD_NODE_DOWN');
    await cluster.restart(0);
    expect(cluster.finalErrorOf(0)).to.equal(undefined);
  });

  describe('over NATS', function () {
    needsNatsServer(this);

    it('reaches its peers and its clients', async () => {
      await using server = await NatsServer.start();
      const network = { members: [10, 0, 2], transport: nats({ servers: [server.address] }) };
      await startAll(network);
      await using client = await connectProgram({ ...network, ...QUIET });
      expect((await client.request('10/peer', { type: 'nodes' })).nodes).to.deep.equal(['0', '2', '10']);
      await untilKnown(client);
    });
  });
});
