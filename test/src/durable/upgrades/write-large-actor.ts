/*
 * Generates an archive released-data/large-7-KIND.br: `node write-large-actor.js durable|raft FILE`. `synod` must
 * resolve to a build of commit af85779. A child process makes a backup, fills a data folder further and is killed with
 * SIGKILL, and this process then archives both.
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createActorSystem } from 'synod';
import { packFolder } from '../../../packed-folder.ts';

type Machines = typeof import('./large-actor-machines.ts');

const [kind, target] = process.argv.slice(2) as ['durable' | 'raft', string];
const given = process.env.SYNOD_FORMER_DATA_FOLDER;
const folder = given ?? mkdtempSync(join(tmpdir(), 'synod-large-'));
const [dataDir, backup] = [join(folder, 'data'), join(folder, 'backup')];
if (given !== undefined) await fillFolder();

const env = { ...process.env, SYNOD_FORMER_DATA_FOLDER: folder };
const { signal } = spawnSync(process.execPath, process.argv.slice(1), { env, stdio: 'inherit' });
if (signal !== 'SIGKILL') throw new Error('the writer exited before it was killed');
packFolder(dataDir, target, { backup: readFileSync(backup) });
rmSync(folder, { recursive: true });

async function fillFolder(): Promise<void> {
  const options = { machines: new URL('./large-actor-machines.js', import.meta.url), dataDir };
  const system = await (kind === 'raft'
    ? createActorSystem<Machines>({ ...options, replicate: { protocol: 'raft', nodes: 3 } })
    : createActorSystem<Machines>({ ...options, threads: 1 }));
  const say = (number: number) => ({ type: 'say', number }) as const;
  await (await system.start('conversation', { id: 'small' })).ask(say(0));
  const large = await system.start('conversation', { id: 'large' });
  for (let number = 0; number < 200; number++) void large.send(say(number));
  await large.getSnapshot();
  await system.backUp(backup);
  // The client would acknowledge the reply to the first call with its next message.
  await Promise.all([large.ask(say(200)), large.send({ type: 'block' }), large.send(say(201))]);
  process.kill(process.pid, 'SIGKILL');
}
