import { spawnSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { ROOT } from '../../../files.ts';
import { installPackage, packPackage } from '../../../packed-package.ts';
import { needs } from '../../../requirements.ts';
import { useFolderOnce, useTemporaryFolder } from '../../../temporary-folder.ts';
import { PROGRAM_MS_MAX } from '../../../timeouts.ts';
import { Workplace } from '../synod-process.ts';

const COPIED = ['machines.test.ts', 'machines.ts', 'server.ts', 'shop.ts', 'tsconfig.json'];
const FILES = ['.gitignore', 'package.json', ...COPIED];
const TEMPLATE = fileURLToPath(new URL('examples/starter', ROOT));

const read = (...path: string[]) => readFileSync(join(...path), 'utf8');
const manifestIn = (folder: string) => JSON.parse(read(folder, 'package.json'));
const saveManifest = (folder: string, manifest: object) =>
  writeFileSync(join(folder, 'package.json'), JSON.stringify(manifest));

// test/tutorial.slow.test.ts runs the generated project.
describe('synod init', () => {
  const folder = useTemporaryFolder();
  /** The project in which the package is installed: either the cache of npx, or the user's own. */
  const installer = useFolderOnce(async (folder) => installPackage(packPackage(folder), folder));
  const tarball = () => `file:${join(installer(), 'my packages/synod.tgz')}`;
  const main = () => join(installer(), 'node_modules/synod/dist/src/cli/main.js');
  beforeEach(() => saveManifest(installer(), { dependencies: { synod: 'file:my packages/synod.tgz' } }));

  const init = (args: readonly string[] = [], cwd = folder(), manager = 'npm') =>
    spawnSync(process.execPath, [main(), 'init', ...args], {
      cwd,
      env: { ...process.env, npm_config_user_agent: `${manager}/1.0.0 npm/? node/v20.15.0` },
      encoding: 'utf8',
      timeout: PROGRAM_MS_MAX,
      killSignal: 'SIGKILL',
    });

  /** Runs the printed commands that precede `npm install`, and returns the resulting working directory. */
  function follow(stdout: string, cwd = folder()): string {
    const [, commands] = /Next, run:\n(.*) {2}npm install\n {2}npm test\n {2}npm start\n$/s.exec(stdout)!;
    const ended = spawnSync('sh', ['-ec', `${commands}pwd`], { cwd, encoding: 'utf8' });
    expect(ended.status, ended.stderr).to.equal(0);
    return ended.stdout.slice(0, -1);
  }

  function expectRejection(args: readonly string[], message: string): void {
    const before = readdirSync(folder());
    const { status, stdout, stderr } = init(args);
    expect(stderr).to.include(message);
    expect({ status, stdout }).to.deep.equal({ status: 2, stdout: '' });
    expect(readdirSync(folder())).to.deep.equal(before);
  }

  /** The template's package.json, with the dependency on Synod. */
  function manifestWith(synod: string): object {
    const template = manifestIn(TEMPLATE);
    return { ...template, dependencies: { ...template.dependencies, synod } };
  }

  it('writes the whole template to an empty folder, with a dependency on the tarball that ran it', () => {
    const { status, stdout } = init();
    expect(status).to.equal(0);
    expect(stdout).to.match(/Next, run:\n {2}npm install\n/);
    expect(readdirSync(folder())).to.have.members(FILES);
    expect(FILES).to.include.members(readdirSync(TEMPLATE));
    for (const name of COPIED) expect(read(folder(), name)).to.equal(read(TEMPLATE, name));
    expect(manifestIn(folder())).to.deep.equal(manifestWith(tarball()));
  });

  for (const name of ['a/b/c', 'My Shop', `it's "$HOME" & #1 100%`, '-rf', 'bücher 店', 'line\nbreak', '~'])
    it(`creates the folder ${JSON.stringify(name)}, and prints a command that enters it`, () => {
      expect(follow(init(['--', name]).stdout)).to.equal(join(folder(), name));
      expect(readdirSync(join(folder(), name))).to.have.members(FILES);
    });

  it('keeps a specifier that is not a path', () => {
    saveManifest(installer(), { devDependencies: { synod: 'git+ssh://git.example/synod#v1' } });
    init();
    expect(manifestIn(folder()).dependencies.synod).to.equal('git+ssh://git.example/synod#v1');
  });

  it('rejects a run from a checkout', async () => {
    using workplace = new Workplace();
    const { status, stderr } = await workplace.run(['init', folder()]);
    expect(stderr).to.include('build a tarball with npm pack');
    expect(status).to.equal(2);
  });

  it('rejects an installation whose origin is unknown, such as a global one', () => {
    rmSync(join(installer(), 'package.json'));
    expectRejection([], 'run: npx --package TARBALL synod init');
  });

  it('uses the dependency of a workspace member', () => {
    saveManifest(installer(), { workspaces: ['*'] });
    saveManifest(folder(), { dependencies: { synod: 'file:../synod.tgz' } });
    const { status, stdout } = init();
    expect(status).to.equal(0);
    expect(stdout).not.to.include('synod');
  });

  it('keeps the package.json of the project that installed it, and prints the command that completes it', () => {
    const before = read(installer(), 'package.json');
    const { stdout } = init([], installer());
    expect(read(installer(), 'package.json')).to.equal(before);
    expect(stdout).to.include('Kept package.json').and.not.to.include('replace');
    follow(stdout, installer());
    expect({ ...manifestIn(installer()), private: true }).to.deep.equal(
      manifestWith('file:my packages/synod.tgz'),
    );
  });

  it('names the values and versions that its command replaces', () => {
    const dependencies = { synod: '^0.1.0', typescript: '5.9.0' };
    saveManifest(folder(), { type: 'commonjs', scripts: { test: 'exit 1' }, dependencies });
    const { stdout } = init();
    expect(stdout).to.include(
      'replace its values for: type, scripts.test, dependencies.synod, dependencies.typescript\n',
    );
    follow(stdout);
    expect(manifestIn(folder()).dependencies).to.include({
      synod: tarball(),
      typescript: manifestIn(TEMPLATE).devDependencies.typescript,
    });
    expect(manifestIn(folder()).devDependencies).to.have.keys('@types/node');
  });

  it('warns that a project without a `type` will consist of ES modules', () => {
    saveManifest(folder(), { dependencies: { synod: 1 } });
    expect(init().stdout).to.include('make its .js files ES modules');
  });

  it('keeps a .gitignore', () => {
    writeFileSync(join(folder(), '.gitignore'), 'mine');
    expect(init().stdout).to.include('Kept .gitignore');
    expect(read(folder(), '.gitignore')).to.equal('mine');
  });

  it('rejects a second run, and keeps the edits since the first', () => {
    init();
    writeFileSync(join(folder(), 'machines.ts'), 'edited');
    expectRejection([], 'already contains machines.ts, machines.test.ts');
    expect(read(folder(), 'machines.ts')).to.equal('edited');
  });

  it('writes nothing if one name is taken, even by a folder', () => {
    mkdirSync(join(folder(), 'shop.ts'));
    expectRejection([], 'already contains shop.ts, so nothing was written. Move');
  });

  for (const [name, args, message] of [
    ['server.ts', [], 'already contains server.ts'],
    ['package.json', [], 'cannot read'],
    ['project', ['project'], 'cannot create the project'],
  ] as const)
    it(`does not write through a dangling symbolic link named ${name}`, () => {
      symlinkSync('missing', join(folder(), name));
      expectRejection(args, message);
    });

  it('rejects a package.json that is not JSON', () => {
    writeFileSync(join(folder(), 'package.json'), '{');
    expectRejection([], 'Repair or remove it');
  });

  it('rejects a file or an empty string as the folder', () => {
    writeFileSync(join(folder(), 'file'), '');
    expectRejection(['file'], 'Choose another folder');
    expectRejection([''], 'empty string');
  });

  it('rejects a folder in /proc, where a recursive mkdir never returns', function () {
    needs(this, '/proc', existsSync('/proc/self'));
    expectRejection(['/proc/shop'], 'Choose another folder');
  });

  it('removes its files if a write fails', () => {
    const script = ['-c', 'ulimit -f 1 && exec "$@"', 'sh', process.execPath, main(), 'init'];
    const { status, stderr } = spawnSync('sh', script, { cwd: folder(), encoding: 'utf8' });
    expect(stderr).to.include('EFBIG');
    expect(status).to.equal(2);
    expect(readdirSync(folder())).to.deep.equal([]);
  });

  it('prints the commands of the package manager that runs it', () => {
    expect(init(['a'], folder(), 'pnpm').stdout).to.match(/ pnpm install\n {2}pnpm test\n {2}pnpm start\n$/);
    expect(init(['b'], folder(), 'bun').stdout).to.match(
      / bun install\n {2}bun run test\n {2}bun run start\n$/,
    );
  });

  it('creates a sibling of the workspace member that depends on Synod', () => {
    const member = join(installer(), 'packages/api');
    mkdirSync(join(member, 'src'), { recursive: true });
    saveManifest(installer(), { workspaces: ['packages/*'] });
    saveManifest(member, { dependencies: { synod: 'file:../../my packages/synod.tgz' } });
    expect(init(['../../worker'], join(member, 'src')).status).to.equal(0);
    expect(manifestIn(join(installer(), 'packages/worker')).dependencies.synod).to.equal(tarball());
  });
});
