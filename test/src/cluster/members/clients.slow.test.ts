import { execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { expect } from 'chai';
import {
  connectActorSystem,
  connectCluster,
  createActorSystem,
  openKeyValueStore,
  restoreBackup,
} from 'synod';
import { codeOf } from '../../../errors.ts';
import { moduleBeside, nodeArguments } from '../../../files.ts';
import { WAIT_MS_MAX } from '../../../timeouts.ts';
import { Hosts } from './hosts.ts';

type Machines = typeof import('../../durable/machines.ts');
const machines = moduleBeside('../../durable/machines', import.meta.url);
const quiet = { onNodeEnded: (): void => {}, onWarning: (): void => {} };

describe('a client of a multi-host cluster', () => {
  it('follows a restored cluster with a warning, but rejects an empty replacement', async () => {
    await using hosts = await Hosts.open('raft', 1);
    const { members } = hosts;
    const original = hosts.start(0);
    await original.joined;
    const warnings: unknown[] = [];
    await using cluster = await connectCluster({
      members,
      ...quiet,
      onWarning: (warning) => warnings.push((warning as { code?: string }).code),
    });
    const store = openKeyValueStore(await cluster.client({ timeoutMs: WAIT_MS_MAX }));
    await store.put('colour', 'red');
    await cluster.backUp(hosts.path('backup'));
    await store.put('colour', 'green');
    await original.stop();

    await restoreBackup({ file: hosts.path('backup'), dataDir: hosts.path('restored'), node: 0, members });
    const restored = hosts.start(0, { dataDir: hosts.path('restored') });
    expect(await store.get('colour')).to.equal('red');
    await store.put('shape', 'round');
    expect(warnings).to.include('SYNOD_CLUSTER_RESTORED');
    expect(cluster.id).to.equal((await restored.joined).id);
    await (await restored.joined).backUp(hosts.path('backup'));
    await restored.stop();

    const stranger = await hosts.start(0, { dataDir: hosts.path('empty') }).joined;
    expect(await codeOf(stranger.backUp(hosts.path('backup')))).to.equal('SYNOD_BAD_OPTION');
    let code: string | undefined;
    do code = await codeOf(store.get('colour', { timeoutMs: 500 }));
    while (code === 'SYNOD_NO_QUORUM');
    expect(code).to.equal('SYNOD_CLUSTER_CHANGED');
  });

  it('fails actor calls with SYNOD_CLUSTER_CHANGED after the system is restored', async () => {
    await using hosts = await Hosts.open('raft', 1);
    const { members } = hosts;
    const open = (name: string) =>
      createActorSystem<Machines>({
        machines,
        dataDir: hosts.path(name),
        replicate: { protocol: 'raft', node: 0, members },
        ...quiet,
      });
    await using original = await open('original');
    await using system = await connectActorSystem<Machines>({ machines, members, ...quiet });
    const counter = await system.start('counter', { id: 'a' });
    await system.cluster.backUp(hosts.path('backup'));
    await original[Symbol.asyncDispose]();
    await restoreBackup({ file: hosts.path('backup'), dataDir: hosts.path('restored'), node: 0, members });
    await using _ = await open('restored');
    expect(await codeOf(counter.send({ type: 'add' }, { timeoutMs: Number.POSITIVE_INFINITY }))).to.equal(
      'SYNOD_CLUSTER_CHANGED',
    );
  });

  it('connects while a listed node is partitioned, and shows the status without a quorum', async () => {
    await using hosts = await Hosts.open('raft');
    const [zero, one, two] = await hosts.found();
    const cutOff = await zero.joined;
    for (const other of [1, 2]) await cutOff.disconnect(0, other);
    await (await one.store()).put('colour', 'green');
    await using cluster = await connectCluster({ members: hosts.members, ...quiet, timeoutMs: WAIT_MS_MAX });
    expect(await openKeyValueStore(await cluster.client({ timeoutMs: WAIT_MS_MAX })).get('colour')).to.equal(
      'green',
    );

    await Promise.all([one.stop(), two.stop()]);
    const synod = nodeArguments(moduleBeside('../../../../src/cli/main', import.meta.url));
    const { status, stdout, stderr } = spawnSync(
      process.execPath,
      [...synod, 'status', '--connect', hosts.members[0]!],
      { encoding: 'utf8' },
    );
    expect(status).to.equal(1);
    expect(stderr).to.contain(`in cluster ${cluster.id}`);
    expect(stdout)
      .to.contain(`node 2 is down (${hosts.members[2]}: connect ECONNREFUSED`)
      .and.contain('the cluster is unavailable');
  });

  it('does not count a node that was started with --join and never added', async () => {
    await using hosts = await Hosts.open('raft', 2);
    const zero = hosts.start(0, { members: { 0: hosts.members[0] } });
    await using cluster = await connectCluster({
      members: [hosts.members[0]!],
      ...quiet,
      timeoutMs: WAIT_MS_MAX,
    });
    await zero.joined;
    const synod = nodeArguments(moduleBeside('../../../../src/cli/main', import.meta.url));
    const list = `0=${hosts.members[0]},7=${hosts.members[1]}`;
    const serve = ['serve', '--join', '--node', '7', '--members', list, '--data', hosts.path(7)];
    const joiner = spawn(process.execPath, [...synod, ...serve], { stdio: ['ignore', 'pipe', 'ignore'] });
    const closed = once(joiner, 'close');
    try {
      const [firstLine] = await once(createInterface(joiner.stdout), 'line');
      expect(firstLine).to.contain(`node 7 is starting at ${hosts.members[1]}`);
      while (!cluster.nodes.includes(7)) await sleep(10);
    } finally {
      joiner.kill('SIGKILL');
      await closed;
    }
    const status = [...synod, 'status', '--connect', hosts.members[0]!];
    const { stderr } = await promisify(execFile)(process.execPath, status);
    expect(stderr).to.contain('synod: 1 nodes running raft');
  });
});
