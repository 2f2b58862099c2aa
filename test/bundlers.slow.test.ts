import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { build as esbuild } from 'esbuild';
import type { WebpackConfiguration } from '../fixtures/bundlers/index.ts';
import { ROOT } from './files.ts';
import { installFixture } from './fixture-packages.ts';
import { useTemporaryFolder } from './temporary-folder.ts';

installFixture('bundlers');
const { vite, webpack } = await import('../fixtures/bundlers/index.ts');

const SOURCES = {
  'package.json': '{ "type": "module" }',
  'prices.js': 'export const price = (item) => item.length;',
  'machines.js': `
    import { assign, createMachine } from 'xstate';
    import { price } from './prices.js';
    export const order = createMachine({
      context: ({ input }) => ({ item: input.item, price: 0 }),
      on: { count: { actions: assign({ price: ({ context }) => price(context.item) }) } },
    });`,
  'server.js': `
    import { createActorSystem } from 'synod';
    const system = await createActorSystem({
      machines: new URL('./machines.js', import.meta.url),
      dataDir: new URL('./data', import.meta.url).pathname,
      threads: 1,
    });
    const order = await system.start('order', { id: 'o-17', input: { item: 'book' } });
    console.log((await order.ask({ type: 'count' })).context.price);
    await system[Symbol.asyncDispose]();`,
};

/**
 * The setups from docs/actors/toolchains.md: the machines module is a separate entry point, and packages stay
 * external.
 */
const BUNDLERS: Readonly<Record<string, (folder: string) => Promise<unknown>>> = {
  esbuild: (folder) =>
    esbuild({
      absWorkingDir: folder,
      entryPoints: ['server.js', 'machines.js'],
      bundle: true,
      packages: 'external',
      platform: 'node',
      target: 'node26',
      format: 'esm',
      outdir: 'out',
    }),
  vite: (folder) =>
    vite({
      root: folder,
      configFile: false,
      logLevel: 'error',
      ssr: { external: true },
      build: {
        ssr: true,
        outDir: 'out',
        rollupOptions: { input: ['server.js', 'machines.js'].map((file) => join(folder, file)) },
      },
    }),
  webpack: withWebpack,
};

const FIX = /Keep the package `synod` external.*SYNOD_MODULE_FAILED/s;

async function withWebpack(folder: string, changes: WebpackConfiguration = {}): Promise<void> {
  const compiler = webpack({
    context: folder,
    mode: 'production',
    target: 'node26',
    entry: { server: './server.js', machines: './machines.js' },
    output: { path: join(folder, 'out'), filename: '[name].js', module: true, library: { type: 'module' } },
    externalsType: 'module',
    externals: [/^(synod|xstate)/],
    module: { parser: { javascript: { url: false, importMeta: false } } },
    ...changes,
  });
  const errors = await new Promise<unknown>((resolve) =>
    compiler?.run((error, stats) => resolve(error ?? stats?.toJson().errors)),
  );
  await new Promise((resolve) => compiler?.close(resolve));
  expect(errors).to.deep.equal([]);
}

describe('a program with an actor system', () => {
  const folder = useTemporaryFolder();
  const run = () => spawnSync(process.execPath, ['out/server.js'], { cwd: folder(), encoding: 'utf8' });

  beforeEach(() => {
    for (const [file, text] of Object.entries(SOURCES)) writeFileSync(join(folder(), file), text);
    const modules = join(folder(), 'node_modules');
    mkdirSync(modules);
    const root = fileURLToPath(ROOT);
    symlinkSync(root, join(modules, 'synod'));
    for (const name of readdirSync(join(root, 'node_modules')))
      if (!name.startsWith('.')) symlinkSync(join(root, 'node_modules', name), join(modules, name));
  });

  for (const [name, bundle] of Object.entries(BUNDLERS))
    it(`runs after being bundled by ${name}`, async () => {
      await bundle(folder());
      expect(readdirSync(join(folder(), 'out'))).to.include.members(['server.js', 'machines.js']);
      // The bundle must run without its sources.
      for (const file of ['server.js', 'machines.js', 'prices.js']) rmSync(join(folder(), file));
      const { status, stdout, stderr } = run();
      expect(status, stderr).to.equal(0);
      expect(stdout.trim()).to.equal('4');
    });

  for (const format of ['esm', 'cjs'] as const)
    it(`fails with the fix if its ${format} bundle includes Synod`, async () => {
      writeFileSync(
        join(folder(), 'package.json'),
        JSON.stringify({ type: format === 'esm' ? 'module' : 'commonjs' }),
      );
      const program =
        "import { createActorSystem } from 'synod'; createActorSystem({ machines: 'out/machines.js' });";
      writeFileSync(join(folder(), 'server.js'), program);
      await esbuild({
        absWorkingDir: folder(),
        entryPoints: ['server.js', 'machines.js'],
        bundle: true,
        platform: 'node',
        format,
        outdir: 'out',
        logLevel: 'error',
      });
      expect(run().stderr).to.match(FIX);
    });

  it('fails with the fix if webpack includes Synod', async () => {
    await withWebpack(folder(), { mode: 'none', externals: [/^(?!synod|\.)/] });
    expect(run().stderr).to.match(FIX);
  });
});
