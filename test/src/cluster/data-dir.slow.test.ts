import { chmodSync, mkdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { createActorSystem, createCluster, kv, restoreBackup, startProgram } from 'synod';
import { writeHistory } from '../../../src/tools/shell/shell.ts';
import { rejectionOf } from '../../errors.ts';
import { moduleBeside } from '../../files.ts';
import { useTemporaryFolder } from '../../temporary-folder.ts';
import { MACHINES } from '../cli/actors/shop.ts';

const RAFT = { protocol: 'raft', nodes: 1, application: kv } as const;

describe('dataDir: undefined', () => {
  const unset = { dataDir: undefined } as object;
  const program = moduleBeside('../tools/shell/echo-protocol', import.meta.url);
  for (const [name, open] of Object.entries<() => Promise<unknown>>({
    createCluster: () => createCluster({ ...RAFT, ...unset }),
    startProgram: () => startProgram({ name: 'echo', program, nodes: 1, ...unset }),
    createActorSystem: () => createActorSystem({ machines: MACHINES, ...unset }),
    'createActorSystem with replicate': () =>
      createActorSystem({ machines: MACHINES, replicate: { protocol: 'raft', nodes: 1 }, ...unset }),
  }))
    it(`is rejected by ${name}`, async () => {
      const { code, message } = await rejectionOf(open());
      expect(code).to.equal('SYNOD_BAD_OPTION');
      expect(message).to.match(/^dataDir: expected a folder.*leave the option out/);
    });
});

describe('the permissions of stored data', () => {
  const folder = useTemporaryFolder();
  const modeOf = (...path: string[]): string => (statSync(join(folder(), ...path)).mode & 0o777).toString(8);
  before(function () {
    if (process.platform === 'win32') this.skip();
  });

  it('give only the owner access to a new or restored data folder', async () => {
    const file = join(folder(), 'backup');
    {
      await using cluster = await createCluster({ ...RAFT, dataDir: join(folder(), 'data') });
      await cluster.backUp(file);
    }
    await restoreBackup({ file, dataDir: join(folder(), 'restored'), nodes: 1 });
    for (const name of ['data', 'restored'])
      expect([modeOf(name), modeOf(name, '0')], name).to.deep.equal(['700', '700']);
  });

  it("remove the access of others to the nodes' existing folders, and keep that of the group", async () => {
    const open = () => createCluster({ ...RAFT, dataDir: folder() });
    await (await open()).close();
    for (const name of ['0.damaged-1', 'unrelated']) mkdirSync(join(folder(), name));
    const names = ['0', '0.damaged-1', 'unrelated', '.'];
    for (const name of names) chmodSync(join(folder(), name), 0o755);
    await (await open()).close();
    expect(names.map((name) => modeOf(name))).to.deep.equal(['750', '750', '755', '755']);
  });

  it('give only the owner access to a new or existing history of a prompt', async () => {
    writeFileSync(join(folder(), 'old'), '', { mode: 0o644 });
    for (const name of ['new', 'old']) await writeHistory(join(folder(), name), ['set pin 1234']);
    expect([modeOf('new'), modeOf('old')]).to.deep.equal(['600', '600']);
  });
});
