import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { createActorSystem, createCluster, kv, restoreBackup } from 'synod';
import { rejectionOf } from '../../errors.ts';
import { MACHINES } from './actors/shop.ts';
import { Workplace } from './synod-process.ts';

const NOTES = 'the only copy\n';

describe('an output whose path names a file of another kind', () => {
  for (const command of [
    'simulate --protocol 2pc --seed 1 --trace',
    'search --protocol 2pc --runs 1 --trace',
    'explore --protocol 2pc --save',
    'bench --protocol raft --plot',
    'export - --format mermaid --output',
  ])
    it(`stops synod ${command} before it starts`, async () => {
      using workplace = new Workplace();
      const path = join(workplace.path, 'notes.txt');
      writeFileSync(path, NOTES);
      const { status, stdout, stderr } = await workplace.run([...command.split(' '), path]);
      expect(stderr).to.include(`${path} exists and is not a`);
      expect([status, stdout, readFileSync(path, 'utf8')]).to.deep.equal([2, '', NOTES]);
    });

  it('is not the earlier export of the same format', async () => {
    using workplace = new Workplace();
    const trace = join(workplace.path, 'run.jsonl');
    await workplace.run(['simulate', '--protocol', '2pc', '--seed', '1', '--trace', trace]);
    for (const format of ['shiviz', 'chrome', 'mermaid']) {
      const line = ['export', trace, '--format', format, '--until', '20', '-o', `${trace}.${format}`];
      for (const _ of ['first', 'again']) expect((await workplace.run(line)).status).to.equal(0);
    }
  });

  it('stops the backup of a cluster and of an actor system, which replace their earlier backups', async () => {
    using workplace = new Workplace();
    const [notes, dataDir] = [join(workplace.path, 'notes.txt'), join(workplace.path, 'data')];
    writeFileSync(notes, NOTES);
    await using cluster = await createCluster({ protocol: 'raft', nodes: 1, application: kv });
    await using system = await createActorSystem({ machines: MACHINES, threads: 1, dataDir });
    for (const [name, source] of Object.entries({ cluster, system })) {
      expect((await rejectionOf(source.backUp(notes))).message).to.include('is not a backup');
      for (const _ of ['first', 'again']) await source.backUp(join(workplace.path, name));
    }
    expect(readFileSync(notes, 'utf8')).to.equal(NOTES);
  });

  it('includes a backup that another system completes first', async () => {
    using workplace = new Workplace();
    const open = (name: string) =>
      createActorSystem({ machines: MACHINES, threads: 1, dataDir: join(workplace.path, name) });
    await using first = await open('first');
    await using second = await open('second');
    const results = await Promise.allSettled(
      [first, second].map((system) => system.backUp(join(workplace.path, 'backup'))),
    );
    expect(results.map(({ status }) => status)).to.have.members(['fulfilled', 'rejected']);
  });

  it('includes the backup of another system, unless the system was restored from it', async () => {
    using workplace = new Workplace();
    const at = (name: string) => join(workplace.path, name);
    const openers = {
      cluster: (dataDir: string) => createCluster({ protocol: 'raft', nodes: 1, application: kv, dataDir }),
      system: (dataDir: string) => createActorSystem({ machines: MACHINES, threads: 1, dataDir }),
    };
    for (const [kind, open] of Object.entries(openers)) {
      const backUp = async (folder: string) => {
        await using source = await open(at(`${kind} ${folder}`));
        await source.backUp(at(kind));
      };
      await backUp('original');
      const before = readFileSync(at(kind));
      expect((await rejectionOf(backUp('other'))).message).to.include('is a backup of another system');
      expect(readFileSync(at(kind))).to.deep.equal(before);
      await restoreBackup({
        file: at(kind),
        dataDir: at(`${kind} restored`),
        ...(kind === 'cluster' && { nodes: 1 }),
      });
      for (const folder of ['restored', 'restored']) await backUp(folder);
    }
    const statusOf = async (folder: string) =>
      (await workplace.run(['backup', '--data', at(folder), at('system')])).status;
    expect([await statusOf('system other'), await statusOf('system original')]).to.deep.equal([2, 0]);
  });
});
