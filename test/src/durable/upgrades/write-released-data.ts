/*
 * Generates an archive in released-data/: `node write-released-data.js durable|raft FILE`. `synod` must
 * resolve to a build of commit bbbca7f. A child process fills a data folder and is killed with SIGKILL, and
 * this process then archives the folder.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type ActorSystem, createActorSystem } from 'synod';
import { moduleBeside, nodeArguments } from '../../../files.ts';
import { packFolder } from '../../../packed-folder.ts';
import { stepWallClock, WALL_CLOCK_ARGUMENTS } from '../step-wall-clock.ts';

type Machines = typeof import('./released-data-machines.ts');

const [mode, target] = process.argv.slice(2) as ['durable' | 'raft', string];
const progress = process.env.SYNOD_FORMER_DATA_PROGRESS;
await (progress === undefined ? packKilledFolder() : fillFolder(progress));

async function packKilledFolder(): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'synod-released-'));
  const file = join(folder, 'progress');
  const dataDir = join(folder, 'data');
  writeFileSync(file, '');
  const child = spawn(
    process.execPath,
    [...WALL_CLOCK_ARGUMENTS, ...nodeArguments(new URL(import.meta.url)), mode, dataDir],
    {
      env: { ...process.env, SYNOD_FORMER_DATA_PROGRESS: file },
      stdio: 'inherit',
    },
  );
  const [, signal] = await once(child, 'exit');
  if (signal !== 'SIGKILL') throw new Error('the writer exited before it was killed');
  const lines = readFileSync(file, 'utf8').matchAll(/^key (\S+) (.+)$/gm);
  const keys = Object.fromEntries([...lines].map(([, label, key]) => [label, key]));
  packFolder(dataDir, target, { keys });
  rmSync(folder, { recursive: true });
}

async function fillFolder(file: string): Promise<void> {
  // Set the clock back ten years, so that a one-hour delay is overdue whenever the tests run.
  stepWallClock(-10 * 365 * 24);
  const options = {
    machines: moduleBeside('./released-data-machines', import.meta.url),
    dataDir: target,
    onActorFailed: () => {},
  };
  // The blocked leader must not be replaced before the process is killed.
  const settings = { electionTimeoutMs: 5000, quorumTimeoutMs: 10_000 };
  const threaded =
    mode === 'durable' ? await createActorSystem<Machines>({ ...options, threads: 2 }) : undefined;
  const system: Pick<ActorSystem<Machines>, 'start' | 'get'> = threaded ??
  (await createActorSystem<Machines>({ ...options, replicate: { protocol: 'raft', nodes: 3, settings } }));
  const recorder = (id: string) => system.start('recorder', { id });
  const reported = async (text: string) => {
    while (!readFileSync(file, 'utf8').includes(text)) await sleep(5);
  };

  const company = await system.start('company', { id: 'a' });
  await company.ask({ type: 'hire', round: 1 });
  await company.ask({ type: 'count' });
  await system.start('reminder', { id: 'a', input: { peer: await recorder('reminded') } });
  await system.start('archive', { id: 'a' });
  await (await system.start('form', { id: 'a' })).send({ type: 'validate' });

  const done = await recorder('done');
  await done.send({ type: 'record', text: 'only' });
  await done.ask({ type: 'finish' });
  const failed = await recorder('failed');
  await failed.send({ type: 'throw' });
  await failed.output().catch(() => {});
  const observer = await system.start('observer', { id: 'a' });
  await observer.ask({ type: 'watch', other: await recorder('watched') });

  // With two threads, `left` runs on thread 1 and `right` on thread 0.
  const [left, right] = [await recorder('left'), await recorder('right')];
  await left.send({ type: 'meet', peer: right });
  await right.send({ type: 'meet', peer: left });
  await left.send({ type: 'forward', text: 'acknowledged' });
  await right.waitFor(({ context }) => context.log.length === 1);
  await threaded?.disconnect(0, 1, { oneWay: true });
  await left.send({ type: 'forward', text: 'received' });
  await right.waitFor(({ context }) => context.log.length === 2);
  await threaded?.disconnect(0, 1);
  await left.ask({ type: 'forward', text: 'unsent' });
  await right.ask({ type: 'forward', text: 'reply' });

  // These actors run on the same thread as the actor `started` below.
  const [busy, stopped] = [await recorder('busy'), await recorder('stopped')];
  const courier = await system.start('courier', { id: 'b' });
  await busy.ask({ type: 'record', text: 'first' });
  void courier.send({ type: 'settle' });
  await reported('blocked 500');
  const calls = Promise.all([
    busy.send({ type: 'block' }),
    busy.send({ type: 'record', text: 'second' }),
    system.start('recorder', { id: 'started', input: { peer: busy } }),
    system.get('recorder', 'started').send({ type: 'record', text: 'first' }),
    stopped.stop(),
    busy.send({ type: 'record', text: 'third' }),
  ]);
  await reported('blocked Infinity');
  // A blocked leader may not send its acknowledgements. The tests verify that the calls are in the folder.
  await Promise.race([calls, sleep(1000)]);
  process.kill(process.pid, 'SIGKILL');
}
