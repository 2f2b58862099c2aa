import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { ROOT } from './files.ts';
import { dependenciesOf, installDependencies, installFixture } from './fixture-packages.ts';
import { isLong } from './long.ts';
import { needsNetworkNamespace, withOnlyLoopback } from './network-namespace.ts';
import { installPackage, packPackage } from './packed-package.ts';
import { usePostgres } from './postgres-server.ts';
import { useFolderOnce } from './temporary-folder.ts';
import { PROGRAM_MS_MAX } from './timeouts.ts';

const root = fileURLToPath(ROOT);

/** Replaces the links of {@link installPackage} with copies, because Next.js reads nothing outside a project. */
function copyPackages(linked: string, project: string): void {
  const lock: { packages: Record<string, { dev?: boolean }> } = JSON.parse(
    readFileSync(join(root, 'package-lock.json'), 'utf8'),
  );
  const paths = Object.entries(lock.packages)
    .filter(
      ([path, { dev }]) =>
        path.startsWith('node_modules/') &&
        (!dev || /\/@?(esbuild|xstate|pg|pgpass|postgres|split2|xtend)\b/.test(path)),
    )
    .map(([path]) => path);
  for (const path of ['node_modules/synod', ...paths])
    if (existsSync(join(linked, path)) && !existsSync(join(project, path)))
      cpSync(join(linked, path), join(project, path), { recursive: true, dereference: true });
}

/** Runs the scenarios in fixtures/frameworks. */
describe('the packed package in a framework', () => {
  before(function () {
    needsNetworkNamespace(this);
  });

  const postgres = usePostgres({ unix_socket_directories: '.' });
  const folder = useFolderOnce(async (parent) => {
    const tarball = packPackage(parent);
    const filter = (path: string): boolean => basename(path) !== 'node_modules';
    for (const project of ['next', 'vite'])
      cpSync(join(root, 'fixtures/frameworks'), join(parent, project), { recursive: true, filter });
    installPackage(tarball, join(parent, 'vite'), dependenciesOf(installFixture('bundlers')));
    installDependencies(join(parent, 'next'));
    copyPackages(join(parent, 'vite'), join(parent, 'next'));
  });

  function run(project: string, ...args: readonly string[]): void {
    // `timeout` signals its whole process group, so no server outlives a scenario that hangs.
    const command = withOnlyLoopback('timeout', String(PROGRAM_MS_MAX / 1000), process.execPath, ...args);
    const { status, stdout, stderr } = spawnSync(...command, {
      cwd: join(folder(), project),
      encoding: 'utf8',
    });
    expect(status, stdout + stderr).to.equal(0);
  }

  if (isLong)
    it('streams snapshots from Next.js, and picks up changed machines in a hot reload', () => {
      run('next', 'check.js', 'reload');
    });

  it('streams snapshots from Next.js on PostgreSQL, also after a hot reload', () => {
    run('next', 'check.js', 'reload', postgres().socketUrl, postgres().newSchema());
  });

  it('builds with Next.js without opening the data, and runs the standalone output on a folder and on PostgreSQL', () => {
    run('next', 'check.js', 'standalone', postgres().socketUrl, postgres().newSchema());
  });

  it('lets a step use a provider of NestJS, and ends after app.close()', () => {
    run('next', 'nest/main.js');
  });

  it('shares or replaces systems when Vite reloads their module, and runs from a build', () => {
    run('vite', 'vite.js');
  });
});
