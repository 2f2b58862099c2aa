import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { buildSync } from 'esbuild';
import { ENGINE_FLAGS } from './engine-flags.ts';
import { filesUnder, ROOT } from './files.ts';
import { installFixture } from './fixture-packages.ts';
import { installPackage, packedFiles, packPackage } from './packed-package.ts';
import { useFolderOnce } from './temporary-folder.ts';

const root = fileURLToPath(ROOT);
const BYTES_MAX = 12_000_000;
const FILES_MAX = 1500;

const { exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
const ENTRIES = Object.keys(exports)
  .filter((entry) => entry !== './package.json')
  .map((entry) => `synod${entry.slice(1)}`);

/**
 * Returns the compiled modules that the sources locate through `import.meta.url`. It reads the sources, so that it
 * shares no mistake with the build, which reads its own output.
 */
function modulesLoadedByPath(): string[] {
  const sources = ['actors', 'machines', 'src']
    .flatMap(filesUnder)
    .filter((file) => file.endsWith('.ts') && !file.startsWith('src/build/'));
  const modules = sources.map((file) => file.slice(0, -'.ts'.length));
  return sources.flatMap((file) => {
    const code = readFileSync(join(root, file), 'utf8').replace(
      /^\s*(?:\/\*|\*|\/\/).*|^.* from '.*';$/gm,
      '',
    );
    if (!code.includes('import.meta.url')) return [];
    const paths = [
      ...code.matchAll(/'([\w-]+)',\s*import\.meta\.url/g),
      ...code.matchAll(/`(\.[^`]*)\$\{extname\(import\.meta\.url\)\}`/g),
      ...code.matchAll(/new URL\(\s*'(\.[^']*)\.js'/g),
    ];
    const named = paths.flatMap(([, path]) => {
      const pattern = new RegExp(`^${posix.join(file, '..', path!.replace(/\$\{.*?\}/g, '[\\w-]+'))}$`);
      return modules.filter((module) => pattern.test(module));
    });
    // A program or an application passes its own URL to the threads that import it.
    const own = /(?:module:|=) import\.meta\.url[,; ]/.test(code) ? [file.slice(0, -'.ts'.length)] : [];
    return [...named, ...own].map((module) => `dist/${module}.js`);
  });
}

describe('the package that npm pack creates', () => {
  let tarball: string;
  let files: string[];
  const folder = useFolderOnce(async (parent) => {
    tarball = packPackage(parent);
    files = packedFiles(tarball);
    installPackage(tarball, join(parent, 'project'));
  });
  const project = (): string => join(folder(), 'project');
  const installed = (file: string): string => join(project(), 'node_modules/synod', file);
  const evaluate = (script: string, cwd = project()): string =>
    execFileSync(process.execPath, ['--input-type=module', '--eval', script], { cwd, encoding: 'utf8' });

  function expectToPass(program: string, ...args: string[]): void {
    const script = join(installFixture('package-checks'), 'node_modules/.bin', program);
    const { status, stdout, stderr } = spawnSync(process.execPath, [...ENGINE_FLAGS, script, ...args], {
      cwd: folder(),
      encoding: 'utf8',
    });
    expect(status, stdout + stderr).to.equal(0);
  }

  it(`has fewer than ${FILES_MAX} files and ${BYTES_MAX} bytes`, () => {
    expect(files.length).to.be.below(FILES_MAX);
    expect(files.reduce((bytes, file) => bytes + statSync(installed(file)).size, 0)).to.be.below(BYTES_MAX);
  });

  it('has the docs and the examples, but no sources and no pages for contributors', () => {
    expect(files).to.include.members(['CHANGELOG.md', 'docs/errors.md', 'examples/orders/package.json']);
    expect(files.filter((file) => /^(actors|machines|src|docs\/internals)\//.test(file))).to.deep.equal([]);
  });

  it('has no example that would install the unrelated package named synod from the registry', () => {
    const manifests = files.filter((file) => /^examples\/.*package\.json$/.test(file));
    expect(manifests).not.to.be.empty;
    for (const file of manifests) {
      const { dependencies, devDependencies } = JSON.parse(readFileSync(installed(file), 'utf8'));
      expect({ ...dependencies, ...devDependencies }, file).not.to.have.property('synod');
    }
  });

  it('passes publint', () => expectToPass('publint', 'run', tarball, '--strict'));

  // The package has only ES modules, which `require` can load, but attw models Node.js 16. The
  // profile `esm-only` would also allow that, but would skip `typesVersions` and every other check of `require`.
  it('passes attw', () =>
    expectToPass('attw', tarball, '--no-definitely-typed', '--ignore-rules', 'cjs-resolves-to-esm'));

  it('exports the same names as the checkout', () => {
    const script = `for (const entry of ${JSON.stringify(ENTRIES)}) console.log(entry, ...Object.keys(await import(entry)));`;
    expect(evaluate(script)).to.equal(evaluate(script, root)).and.include('createActorSystem');
  });

  it('has every module that its modules import, statically or on demand', () => {
    const { metafile } = buildSync({
      entryPoints: files.filter((file) => /^dist\/.*\.js$/.test(file)).map(installed),
      bundle: true,
      splitting: true,
      format: 'esm',
      platform: 'node',
      packages: 'external',
      outdir: folder(),
      write: false,
      metafile: true,
      logLevel: 'silent',
    });
    // esbuild throws for a missing file, unless the code handles a failure of the import.
    const imports = Object.values(metafile.inputs).flatMap((input) => input.imports);
    expect(imports.filter(({ external, path }) => external && path.startsWith('.'))).to.deep.equal([]);
  });

  it('has every module that is loaded by its path', () => {
    const modules = modulesLoadedByPath();
    expect(modules).to.include.members([
      'dist/actors/storage/disk/disk-thread.js',
      'dist/machines/raft/program.js',
      'dist/src/tools/jest/transformer.js',
      'dist/src/protocols/durable/search/release-3.js',
    ]);
    const missing = modules.filter((module) => !files.includes(module));
    expect(missing, 'modules to add to src/build/select-files.ts').to.deep.equal([]);
  });

  it('names functions and files in a stack trace, at lines that can be read', () => {
    const stack = evaluate(`import { fromMachine } from 'synod';
      try { fromMachine(); } catch ({ stack }) { console.log(stack); }`);
    const frame = /at fromMachine \((.*\/synod\/dist\/.*durable.*\.js):(\d+):\d+\)/;
    expect(stack).to.match(frame);
    const [, url, line] = frame.exec(stack)!;
    const lines = readFileSync(new URL(url!), 'utf8').split('\n');
    expect(lines[Number(line) - 1]).to.match(/^ +checkOption\(MACHINE\S*, machine, 'machine'\);$/);
  });

  for (const name of ['C#', '100%20', 'why?'])
    it(`stores actors if it is installed under a folder named ${name}`, () => {
      const cwd = join(folder(), name);
      installPackage(tarball, cwd);
      // A link would give LMDB the path of the checkout.
      rmSync(join(cwd, 'node_modules/lmdb'));
      cpSync(join(root, 'node_modules/lmdb'), join(cwd, 'node_modules/lmdb'), { recursive: true });
      const files = {
        'machines.mjs': `import { createMachine } from 'xstate'; export const order = createMachine({ context: { n: 7 } });`,
        'main.mjs': `import { createActorSystem } from 'synod';
          const system = await createActorSystem({ machines: new URL('./machines.mjs', import.meta.url), dataDir: 'data' });
          console.log((await (await system.start('order', { id: '1' })).getSnapshot()).context.n);
          await system.close();`,
      };
      for (const [file, text] of Object.entries(files)) writeFileSync(join(cwd, file), text);
      expect(execFileSync(process.execPath, ['main.mjs'], { cwd, encoding: 'utf8' })).to.equal('7\n');
    });

  it('has declarations that import only XState and Node.js, except those for Mocha', () => {
    const imports = /^(?:import|export|\}).* from '([^.].*)';$|\bimport\("([^.][^"]*)"\)/gm;
    const packages = files
      .filter((file) => file.endsWith('.d.ts') && !file.startsWith('dist/src/tools/mocha/'))
      .flatMap((file) => [...readFileSync(installed(file), 'utf8').matchAll(imports)])
      .map(([, named, inline]) => named ?? inline!);
    expect([...new Set(packages)].filter((name) => !name.startsWith('node:'))).to.deep.equal(['xstate']);
  });

  it('has TSDoc in its declarations', () => {
    const declarations = readFileSync(installed('dist/src/durable/create-actor-system.d.ts'), 'utf8');
    expect(declarations).to.match(/@example[\s\S]*\*\/\nexport declare function createActorSystem/);
  });

  const XSTATE_6_CASES = [
    { title: 'as the only XState', name: 'xstate', source: 'the installed XState' },
    { title: 'beside XState 5', name: 'xstate-6', source: "the XState that created the machine 'order'" },
  ];
  for (const { title, name, source } of XSTATE_6_CASES)
    describe(`with XState 6 ${title}`, () => {
      const message = `Synod cannot run ${source}: XState 6 is not supported. Synod supports xstate ^5.20.0.`;
      const cwd = useFolderOnce(async (parent) => {
        const xstate6 = join(installFixture('package-checks'), 'node_modules/xstate-6');
        installPackage(tarball, parent, { [name]: xstate6 });
        const machines = `import { createMachine } from '${name}'; export const order = createMachine({ id: 'order' });`;
        writeFileSync(join(parent, 'machines.mjs'), machines);
      });

      for (const [entry, callee, args] of [
        ['synod', 'createActorSystem', "{ machines: './machines.mjs' }"],
        ['synod', 'fromMachine', "order, { module: './machines.mjs' }"],
        ['synod/testing', 'createTestSystem', '{ machines: { order } }'],
      ])
        it(`rejects ${callee}`, () => {
          const script = `import { order } from './machines.mjs';
            await import('${entry}')
              .then(({ ${callee} }) => ${callee}(${args}))
              .catch(({ code, message }) => console.log(code, message));`;
          expect(evaluate(script, cwd())).to.include(`SYNOD_XSTATE_UNSUPPORTED ${message}`);
        });

      it('fails synod actors check with one line', () => {
        const command =
          'node_modules/synod/dist/src/cli/main.js actors check --machines machines.mjs --data .';
        const { status, stderr } = spawnSync(process.execPath, command.split(' '), {
          cwd: cwd(),
          encoding: 'utf8',
        });
        expect(stderr).to.match(/^synod: .*SYNOD_XSTATE_UNSUPPORTED.*\n$/);
        expect(stderr).to.include(message);
        expect(status).to.be.above(0);
      });
    });
});
