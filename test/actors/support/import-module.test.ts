import { mkdirSync, realpathSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, relative } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect } from 'chai';
import { importModule } from '../../../actors/support/import-module.ts';
import { moduleUrlOf } from '../../../actors/support/module-files.ts';
import { loadMachines } from '../../../src/durable/client/machines-module.ts';
import { rejectionOf } from '../../errors.ts';
import { COMPILED } from '../../files.ts';
import { needs } from '../../requirements.ts';
import { useTemporaryFolder } from '../../temporary-folder.ts';

const ESM = 'export const order = 1;';
const MACHINE = '{ getStateNodeById() {}, provide() {} }';

describe('importModule', () => {
  const folder = useTemporaryFolder();

  /** Writes the files, and returns the path of the first. */
  function write(files: Readonly<Record<string, string>>): string {
    const paths = Object.entries(files).map(([name, text]) => {
      const path = join(folder(), name);
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, text);
      return path;
    });
    return paths[0]!;
  }

  async function messageOf(module: string): Promise<string> {
    const { code, message } = await rejectionOf(importModule(module));
    expect(code).to.equal('SYNOD_MODULE_FAILED');
    return message;
  }

  it('reloads a CommonJS module that a watcher has removed from the cache', async () => {
    const path = write({ 'watched.cjs': 'exports.order = 1;' });
    for (const order of [1, 2, 3]) {
      const module = await importModule(path);
      expect(module).to.have.property('order', order);
      write({ 'watched.cjs': `exports.order = ${order + 1};` });
      expect(await importModule(path)).to.equal(module);
      delete createRequire(path).cache[realpathSync(path)];
    }
  });

  for (const name of ['a b', 'a#b', '100%', 'a%20b', 'zürich'])
    it(`loads a module in the folder '${name}' by URL, absolute path and relative path`, async () => {
      const path = write({ [`${name}/m.mjs`]: ESM });
      for (const module of [pathToFileURL(path).href, path, moduleUrlOf(relative('.', path))])
        expect(await importModule(module)).to.have.property('order', 1);
    });

  for (const [named, present, text] of [
    ['m.ts', 'm.js', 'exports.order = 1;'],
    ['m.mts', 'm.mjs', ESM],
    ['m.cts', 'm.cjs', 'exports.order = 1;'],
  ] as const)
    it(`loads ${present} if ${named} does not exist`, async () => {
      write({ [present]: text });
      expect(await importModule(join(folder(), named))).to.have.property('order', 1);
    });

  const commonJs = {
    'an object that is assigned to module.exports': `module.exports = { order: Object(${MACHINE}) };`,
    'the output of tsc': `Object.defineProperty(exports, '__esModule', { value: true });
      exports.order = void 0; exports.order = ${MACHINE};`,
    'getters that a bundler defines': `Object.defineProperty(exports, '__esModule', { value: true });
      for (const name of ['order']) Object.defineProperty(exports, name, { enumerable: true, get: () => (${MACHINE}) });`,
  };
  for (const [title, text] of Object.entries(commonJs))
    it(`finds the machines of a CommonJS module in ${title}`, async () => {
      const { machines } = await loadMachines(write({ 'm.cjs': text }));
      expect(machines).to.have.all.keys('order');
    });

  it('asks for named exports if the machines are in the default export', async () => {
    const path = write({ 'm.mjs': `export default { order: ${MACHINE} };` });
    expect((await rejectionOf(loadMachines(path))).message).to.include('as in `export { order }`');
  });

  it('names the mistake in the path of a missing module', async () => {
    const path = write({ 'a b/m.mjs': ESM, 'a#b/m.mjs': ESM });
    expect(await messageOf(join(folder(), 'none.js'))).to.match(/none\.js does not exist\. Check the path/);
    expect(await messageOf(dirname(path))).to.include('is a folder');
    expect(await messageOf(path.slice(0, -4))).to.include('has no extension. Name m.mjs');
    expect(await messageOf(pathToFileURL(path).pathname)).to.include('Pass the URL itself');
    expect(await messageOf(`${pathToFileURL(folder())}/a#b/m.mjs`)).to.match(/contains #.*pathToFileURL/);
  });

  const failures: readonly (readonly [string, Record<string, string>, RegExp])[] = [
    ['a missing package', { 'm.mjs': 'import "no-such";' }, /imports is missing: .*'no-such'.*Install/],
    [
      'a missing package in CommonJS',
      { 'm.cjs': 'require("no-such");' },
      /'no-such' required from .*m\.cjs\. Install/,
    ],
    ['an import of a source file', { 'm.mjs': 'import "./a.mts";', 'a.mjs': '' }, /Only a\.mjs exists/],
    ['a syntax error', { 'm.mjs': 'const a = ;' }, /has a syntax error: .*node --check/],
    ['a syntax error in CommonJS', { 'm.cjs': '\nconst a = ;' }, /has a syntax error: .*m\.cjs:2\)/],
    [
      'top-level await under tsx',
      {
        'm.mjs': `throw new Error('Top-level await is currently not supported with the "cjs" output format');`,
      },
      /uses top-level await.*Move the code that awaits/,
    ],
    ['ES module syntax in CommonJS', { 'm.cjs': ESM }, /as CommonJS: set "type": "module"/],
    [
      'a SyntaxError that the module throws',
      { 'm.mjs': 'JSON.parse("{");' },
      /loaded: (?!it has).*top-level code of the module/,
    ],
    [
      'a missing import attribute',
      { 'm.mjs': 'import "./a.json";', 'a.json': '1' },
      /Add `with \{ type: 'json' \}` to the import$/,
    ],
    [
      'an invalid machine',
      {
        'm.mjs': `import { createMachine } from '${import.meta.resolve('xstate')}'; createMachine({ on: { a: '.b' } });`,
      },
      /Correct the definition of the machine$/,
    ],
    [
      'TSX without a loader',
      { 'm.tsx': 'let a: 1;' },
      /is TypeScript.*node --import tsx.*NODE_OPTIONS='--import tsx' npx synod/,
    ],
    [
      'an import of TSX without a loader',
      { 'm.mjs': 'import "./a.tsx";', 'a.tsx': '' },
      /a\.tsx is TypeScript/,
    ],
    ['an enum', { 'm.mts': 'enum A {}' }, /cannot erase.*enum.*m\.mts:1.*erasableSyntaxOnly/],
    ['TypeScript in node_modules', { 'node_modules/a/m.mts': ESM }, /node_modules.*Compile/],
    ['an import of a compiled file', { 'm.mts': 'import "./a.mjs";', 'a.mts': '' }, /Only a\.mts exists/],
    [
      'an import of a type',
      { 'm.mts': 'import { A } from "./a.mts";', 'a.mts': 'export type A = 1;' },
      /import type/,
    ],
  ];
  for (const [title, files, expected] of failures)
    it(`names the cause and the fix for ${title}`, async function () {
      needs(this, 'compiled tests, because a loader changes the errors', COMPILED);
      expect(await messageOf(write(files))).to.match(expected);
    });
});

describe('moduleUrlOf', () => {
  it('converts Windows drive and UNC paths', () => {
    expect(moduleUrlOf('C:\\my app\\#1\\m.js', true)).to.equal('file:///C:/my%20app/%231/m.js');
    expect(moduleUrlOf('c:/app/m.js', true)).to.equal('file:///c:/app/m.js');
    expect(moduleUrlOf('\\\\server\\share\\m.js', true)).to.equal('file://server/share/m.js');
    expect(moduleUrlOf(new URL('C:\\my app\\m.js', import.meta.url), true)).to.match(
      /^file:\/\/\/c:\/my%20app\/m\.js$/i,
    );
  });

  it('keeps URLs', () => {
    for (const url of ['file:///C:/m.js?v=2', 'data:text/javascript,'])
      expect(moduleUrlOf(url)).to.equal(url);
  });
});
