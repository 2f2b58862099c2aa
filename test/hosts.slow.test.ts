import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { ENGINE_FLAGS } from './engine-flags.ts';
import { ROOT } from './files.ts';
import { dependenciesOf, installFixture } from './fixture-packages.ts';
import { createHostProject, runIn } from './host-projects.ts';
import { inLongRuns } from './long.ts';
import { packPackage } from './packed-package.ts';
import { useFolderOnce } from './temporary-folder.ts';
import { PROGRAM_MS_MAX } from './timeouts.ts';

const root = fileURLToPath(ROOT);
const OLDEST_PEERS = join(root, 'fixtures/oldest-peers');

const manifestIn = (folder: string) => JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));

/** Runs the projects in fixtures/hosts. Each of them installs fake timers. */
describe('the packed package', () => {
  const folder = useFolderOnce(async (parent) => {
    const tarball = packPackage(parent);
    createHostProject(tarball, join(parent, 'current'));
    createHostProject(tarball, join(parent, 'oldest'), dependenciesOf(installFixture('oldest-peers')));
    const imports = Object.keys(manifestIn(root).exports)
      .filter((entry) => entry !== './package.json')
      .map((entry) => `import 'synod${entry.slice(1)}';\n`);
    writeFileSync(join(parent, 'oldest/entries.ts'), imports.join(''));
  });

  const run = (project: 'current' | 'oldest', command: string) => runIn(join(folder(), project), command);
  const tsc = `${ENGINE_FLAGS.join(' ')} node_modules/typescript/bin/tsc --noEmit --strict --target es2022 --types node`;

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
      run(
        'oldest',
        `${tsc} --skipDefaultLibCheck --module ${options} entries.ts typed.ts typed-application.ts`,
      );
    });

  it('rejects wrong calls to an application with the newest TypeScript', () => {
    run('current', `${tsc} --skipLibCheck --module nodenext --declaration typed-application.ts`);
  });

  it('is tested with the oldest XState and TypeScript that it claims to support', () => {
    const { xstate, typescript } = manifestIn(OLDEST_PEERS).dependencies;
    expect(manifestIn(root).peerDependencies.xstate).to.equal(`^${xstate}`);
    // TypeScript is not a peer dependency, because npm would then reject JavaScript projects that have an older one.
    const claim = `TypeScript ${typescript.replace(/\.\d+$/, '')}.`;
    expect(readFileSync(join(root, 'README.md'), 'utf8')).to.include(claim);
  });
});
