import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { type ActorSystem, createActorSystem, restoreBackup } from 'synod';
import { moduleBeside, ROOT } from '../../../files.ts';
import { unpackFolder } from '../../../packed-folder.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { temporaryPaths } from '../harness.ts';
import { conversationOf } from './large-actor-machines.ts';

type Machines = typeof import('./large-actor-machines.ts');
type System = Pick<ActorSystem<Machines>, 'get'>;

const OPTIONS = { machines: moduleBeside('./large-actor-machines', import.meta.url), idleMs: 50 };
/** The number of messages in the backup, and in the folder. The last one there is still in the mailbox. */
const STORED = { backup: 200, folder: 202 };
const MESSAGES_PER_LOAD = 20;

async function expectMessages(system: System, id: string, count: number): Promise<void> {
  const { context } = await system.get('conversation', id).getSnapshot(PATIENT);
  expect(context).to.deep.equal(conversationOf(count));
  expect(context.latest).to.equal(context.messages.at(-1));
  for (const { author } of context.messages) expect(author).to.equal(context.authors.get(author.name));
}

for (const kind of ['durable', 'raft'])
  describe(`a ${kind} system of format 7 with a large actor`, () => {
    const newPath = temporaryPaths();
    const fixture = new URL(`test/src/durable/upgrades/released-data/large-7-${kind}.br`, ROOT);

    it('continues through events, evictions and a restart, in a folder of format 18', async () => {
      const dataDir = newPath();
      unpackFolder(fixture, dataDir);
      const format = () => JSON.parse(readFileSync(join(dataDir, 'cluster.json'), 'utf8')).formatVersion;
      expect(format()).to.equal(7);
      let count = STORED.folder;
      for (const _ of ['after the upgrade', 'after a restart']) {
        await using system = await (kind === 'raft'
          ? createActorSystem<Machines>({ ...OPTIONS, dataDir, replicate: { protocol: 'raft', nodes: 3 } })
          : createActorSystem<Machines>({ ...OPTIONS, dataDir }));
        await expectMessages(system, 'small', 1);
        expect(format()).to.equal(18);
        for (const _ of ['before an eviction', 'after it']) {
          await expectMessages(system, 'large', count);
          for (const end = count + MESSAGES_PER_LOAD; count < end;)
            await system.get('conversation', 'large').ask({ type: 'say', number: count++ }, PATIENT);
          await until(async () => {
            const status = await system.status();
            return ('threads' in status ? status.threads : [status]).every(({ inMemory }) => inMemory === 0);
          });
        }
        await expectMessages(system, 'large', count);
      }
    });

    it('is restored from its backup, and then makes backups that earlier releases reject', async () => {
      const [file, dataDir] = [newPath(), newPath()];
      writeFileSync(file, unpackFolder<{ backup: Uint8Array }>(fixture, newPath()).backup);
      const signature = () => readFileSync(file, 'latin1').match(/^synod backup \d+/)![0];
      expect(signature()).to.equal('synod backup 1');
      await restoreBackup({ file, dataDir, threads: 1 });
      await using system = await createActorSystem<Machines>({ ...OPTIONS, dataDir });
      await expectMessages(system, 'large', STORED.backup);
      await system.backUp(file, PATIENT);
      expect(signature()).to.equal('synod backup 18');
    });
  });
