import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, readdirSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { expect } from 'chai';
import { ROOT } from './files.ts';
import { usePostgres } from './postgres-server.ts';
import { useTemporaryFolder } from './temporary-folder.ts';
import { until } from './until.ts';

// The other systems need packages that CI does not install.
describe('npm run bench:peers', () => {
  // The benchmark starts servers of its own, but needs the same programs.
  usePostgres();
  const folder = useTemporaryFolder();
  const dataFolders = () => readdirSync(folder()).filter((name) => name.startsWith('synod-peers-'));

  function start(args: string, variables = {}) {
    chmodSync(folder(), 0o755);
    const child = spawn(process.execPath, ['fixtures/peers/run.ts', ...args.split(' ')], {
      cwd: ROOT,
      env: { ...process.env, TMPDIR: folder(), ...variables },
    });
    return { child, ended: Promise.all([once(child, 'close'), text(child.stdout), text(child.stderr)]) };
  }

  it('prints a rate for every workload of Synod, and removes its data', async () => {
    const [[status], table, progress] = await start('synod-postgres --seconds 1 --jobs 50').ended;
    expect(status, progress).to.equal(0);
    expect(table).to.match(/^\| synod-postgres( \| +[\d,.]+){8} \|$/m);
    expect(dataFolders()).to.deep.equal([]);
  });

  it('lets the systems take turns in several rounds, and prints the median and the range', async () => {
    const [[status], table, progress] = await start(
      'synod-folder synod-postgres --workloads jobs --jobs 50 --rounds 2',
    ).ended;
    expect(status, progress).to.equal(0);
    expect(progress.match(/(?<=Measuring synod-)\w+/g)).to.deep.equal([
      'folder',
      'postgres',
      'folder',
      'postgres',
    ]);
    expect(table).to.match(/^\| synod-postgres \| +[\d,.]+ \([\d,.]+ to [\d,.]+\) \|$/m);
  });

  it('stops on Ctrl-C, and removes its data', async () => {
    const { child, ended } = start('synod-folder xstate-postgres --seconds 3600');
    await until(() => dataFolders().some((name) => readdirSync(`${folder()}/${name}`).includes('synod')));
    child.kill('SIGINT');
    const [[status], , progress] = await ended;
    expect(status).to.equal(130);
    expect(progress).to.not.include('xstate-postgres');
    expect(dataFolders()).to.deep.equal([]);
  });

  it('names a missing program before it measures anything', async () => {
    const [[status], table, message] = await start('synod-folder temporal', { PATH: '' }).ended;
    expect([status, table]).to.deep.equal([1, '']);
    expect(message).to.include("temporal needs temporal on the PATH, from Temporal's CLI.");
  });
});
