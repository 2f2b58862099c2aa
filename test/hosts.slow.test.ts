import { spawnSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { ENGINE_FLAGS } from './engine-flags.ts';
import { ROOT } from './files.ts';
import { dependenciesOf, installFixture } from './fixture-packages.ts';
import { inLongRuns } from './long.ts';
import { installPackage, packPackage } from './packed-package.ts';
import { needs } from './requirements.ts';
import { useFolderOnce } from './temporary-folder.ts';
import { PROGRAM_MS_MAX } from './timeouts.ts';

const root = fileURLToPath(ROOT);
const OLDEST_PEERS = join(root, 'fixtures/oldest-peers');

const manifestIn = (folder: string) => JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));

/** Runs the projects in fixtures/hosts. Each of them installs fake timers. */
describe('the packed package', () => {
  const folder = useFolderOnce(async (parent) => {
    const tarball = packPackage(parent);
    for (const project of ['current', 'oldest']) {
      cpSync(join(root, 'fixtures/hosts'), join(parent, project), { recursive: true });
      writeFileSync(join(parent, project, 'package.json'), '{ "jest": { "preset": "synod" } }');
    }
    installPackage(tarball, join(parent, 'current'), dependenciesOf(installFixture('test-runners')));
    installPackage(tarball, join(parent, 'oldest'), dependenciesOf(installFixture('oldest-peers')));
    const imports = Object.keys(manifestIn(root).exports)
      .filter((entry) => entry !== './package.json')
      .map((entry) => `import 'synod${entry.slice(1)}';\n`);
    writeFileSync(join(parent, 'oldest/entries.ts'), imports.join(''));
  });

  /** Runs Node.js in a project, and expects it to succeed and exit by itself. Returns its output. */
  function run(project: 'current' | 'oldest', command: string): string {
    const { status, stdout, stderr } = spawnSync(process.execPath, command.split(' '), {
      cwd: join(folder(), project),
      encoding: 'utf8',
      env: { ...process.env, NO_COLOR: '1', FORCE_COLOR: undefined },
      timeout: PROGRAM_MS_MAX,
    });
    expect(status, stdout + stderr).to.equal(0);
    return stdout + stderr;
  }

  const jest = `node_modules/jest/bin/jest.js --cacheDirectory cache --testTimeout ${PROGRAM_MS_MAX}`;
  const vitest = `node_modules/vitest/vitest.mjs run --testTimeout ${PROGRAM_MS_MAX}`;
  const tsc = `${ENGINE_FLAGS.join(' ')} node_modules/typescript/bin/tsc --noEmit --strict --target es2022 --types node`;

  // Node.js can require ES modules since 20.19 and 22.12. The machines module of the projects depends on that.
  before(function () {
    // `npx mocha` turns that off in this process.
    const canRequire = run('current', '-p process.features.require_module').trim() === 'true';
    needs(this, 'a Node.js that can require ES modules', canRequire);
  });

  it("runs in Jest's default mode with the preset", () => {
    expect(run('current', `${jest} jest.test.cjs`)).to.include('5 passed');
  });

  it("runs in Jest's ES module mode", async () => {
    const output = run('current', `--experimental-vm-modules ${jest} --detectOpenHandles jest.test.mjs`);
    expect(output).to.include('5 passed').and.not.include('open handle');
  });

  for (const pool of ['forks', 'threads'])
    it(`runs in Vitest's ${pool} pool`, async () => {
      expect(run('current', `${vitest} --pool ${pool} vitest.test.mjs`)).to.include('5 passed');
    });

  it('runs in mocha', () => {
    const mocha = `node_modules/mocha/bin/mocha.js --timeout ${PROGRAM_MS_MAX}`;
    expect(run('current', `${mocha} mocha.test.mjs`)).to.include('5 passing');
  });

  it('runs in a CommonJS program under node:test, with the oldest XState', () => {
    expect(run('oldest', 'commonjs.test.cjs')).to.include('pass 5');
  });

  for (const options of ['commonjs', 'nodenext', ...inLongRuns('esnext --moduleResolution bundler')])
    it(`has declarations that compile with the oldest TypeScript and XState, and --module ${options}`, async () => {
      const type = options === 'commonjs' ? 'commonjs' : 'module';
      writeFileSync(join(folder(), 'oldest/package.json'), JSON.stringify({ type }));
      run('oldest', `${tsc} --skipDefaultLibCheck --module ${options} entries.ts typed.ts`);
    });

  it('is tested with the oldest XState and TypeScript that it claims to support', () => {
    const { xstate, typescript } = manifestIn(OLDEST_PEERS).dependencies;
    expect(manifestIn(root).peerDependencies.xstate).to.equal(`^${xstate}`);
    // TypeScript is not a peer dependency, because npm would then reject JavaScript projects that have an older one.
    const claim = `TypeScript ${typescript.replace(/\.\d+$/, '')}.`;
    expect(readFileSync(join(root, 'README.md'), 'utf8')).to.include(claim);
  });
});
