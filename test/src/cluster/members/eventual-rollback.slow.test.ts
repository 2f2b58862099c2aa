import { cpSync, linkSync, renameSync, rmSync } from 'node:fs';
import { connectCluster } from 'synod';
import { until } from '../../../until.ts';
import { Processes } from './processes.ts';

async function connect({ members }: Processes, node: number) {
  const cluster = await connectCluster({ protocol: 'eventual', members, onNodeEnded: () => {} });
  await until(() => cluster.isUp(node));
  return cluster;
}

async function put(processes: Processes, node: number, key: string): Promise<void> {
  await using cluster = await connect(processes, node);
  await (await cluster.client({ node })).put(key, 1);
}

async function untilHas(processes: Processes, node: number, ...keys: string[]): Promise<void> {
  await using cluster = await connect(processes, node);
  const client = await cluster.client({ node });
  for (const key of keys) await until(async () => (await client.get(key)) === 1);
}

/** Rolls server 0 back over a write that server 1 has. A hard link preserves the marker, as a disk snapshot would. */
async function rollBack(processes: Processes): Promise<void> {
  const folder = processes.path(0);
  const snapshot = processes.path('snapshot');
  await put(processes, 0, 'first');
  await untilHas(processes, 1, 'first');
  await processes.end(0, 'SIGTERM');
  cpSync(folder, snapshot, { recursive: true, filter: (path) => !path.endsWith('start.json') });
  linkSync(processes.path(0, 0, 'start.json'), processes.path('snapshot', 0, 'start.json'));
  await processes.start(0);
  await put(processes, 0, 'second');
  await untilHas(processes, 1, 'second');
  await processes.end(0, 'SIGTERM');
  rmSync(folder, { recursive: true });
  renameSync(snapshot, folder);
}

describe('an eventual server whose disk snapshot was rolled back', () => {
  it('converges if its peer runs when it starts', async () => {
    await using processes = await Processes.start('eventual', 2);
    await rollBack(processes);
    await processes.start(0);
    await put(processes, 0, 'third');
    for (const node of [0, 1]) await untilHas(processes, node, 'first', 'second', 'third');
  });

  it('converges if it accepts a write while its peer is down', async () => {
    await using processes = await Processes.start('eventual', 2);
    await rollBack(processes);
    await processes.end(1, 'SIGTERM');
    await processes.start(0);
    await put(processes, 0, 'third');
    await processes.start(1);
    for (const node of [0, 1]) await untilHas(processes, node, 'first', 'second', 'third');
  });
});

describe('an eventual server whose original folder is moved back after it has run on a copy', () => {
  it('converges if it accepts a write while its peer is down', async () => {
    await using processes = await Processes.start('eventual', 2);
    const folder = processes.path(0);
    const original = processes.path('original');
    await put(processes, 0, 'first');
    await untilHas(processes, 1, 'first');
    await processes.end(0, 'SIGTERM');
    renameSync(folder, original);
    cpSync(original, folder, { recursive: true });
    await processes.start(0);
    await put(processes, 0, 'second');
    await untilHas(processes, 1, 'second');
    await Promise.all([0, 1].map((node) => processes.end(node, 'SIGTERM')));
    rmSync(folder, { recursive: true });
    renameSync(original, folder);
    await processes.start(0);
    await put(processes, 0, 'third');
    await processes.start(1);
    for (const node of [0, 1]) await untilHas(processes, node, 'first', 'second', 'third');
  });
});
