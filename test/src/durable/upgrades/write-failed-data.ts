/*
 * Generates an archive released-data/failed-FORMAT-KIND.br: `node write-failed-data.js durable|raft FILE`. `synod`
 * must resolve to a build of commit bbbca7f for format 4, or of commit 93e21984 for format 6.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createActorSystem } from 'synod';
import { packFolder } from '../../../packed-folder.ts';

type Machines = typeof import('./failed-data-machines.ts');

/** The events after which each actor has failed. */
const FAILING = {
  event: ['throw'],
  timer: ['wait', 'throw'],
  child: ['ship', 'throw'],
  delay: ['remind'],
  outcome: ['refund'],
};

const [kind, target] = process.argv.slice(2) as ['durable' | 'raft', string];
const dataDir = mkdtempSync(join(tmpdir(), 'synod-failed-'));
process.env.SYNOD_FORMER_DATA_BUG = '1';
await fillFolder();
packFolder(dataDir, target);
rmSync(dataDir, { recursive: true });

async function fillFolder(): Promise<void> {
  const options = {
    machines: new URL('./failed-data-machines.js', import.meta.url),
    dataDir,
    onActorFailed: () => {},
  };
  await using system = await (kind === 'raft'
    ? createActorSystem<Machines>({ ...options, replicate: { protocol: 'raft', nodes: 3 } })
    : createActorSystem<Machines>({ ...options, threads: 1 }));
  const paid = async (id: string) => {
    const actor = await system.start('order', { id });
    await actor.send({ type: 'pay' });
    await actor.waitFor(({ context }) => context.keys.length > 0);
    return actor;
  };
  await (await paid('active')).ask({ type: 'wait' });
  await (await paid('done')).ask({ type: 'end' });
  for (const [id, types] of Object.entries(FAILING)) {
    const actor = await paid(id);
    for (const type of types) await actor.send({ type });
    await actor.output().catch(() => {});
  }
  await system.start('order', { id: 'init', input: { isBroken: true } }).catch(() => {});
  await system
    .get('order', 'init')
    .output()
    .catch(() => {});
}
