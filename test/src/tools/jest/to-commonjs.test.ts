import { readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { compileFunction } from 'node:vm';
import { expect } from 'chai';
import { toCommonJs } from '../../../../src/tools/jest/to-commonjs.ts';
import { ROOT } from '../../../files.ts';

function compile(source: string, filename: string) {
  return compileFunction(toCommonJs(source), ['exports', 'require', 'module', '__filename'], { filename });
}

function evaluate(...lines: string[]): Record<string, unknown> {
  const exports = {};
  const filename = fileURLToPath(import.meta.url);
  compile(lines.join('\n'), filename)(exports, createRequire(filename), {}, filename);
  return exports;
}

describe('the conversion to CommonJS for Jest', () => {
  it('converts every module of the package, and keeps its line numbers', () => {
    const dist = fileURLToPath(new URL('dist', ROOT));
    const scripts = [
      join('cli', 'main.js'),
      join('build', 'merge-modules.js'),
      join('tools', 'bench', 'actors', 'postgres', 'replica-process.js'),
    ];
    for (const folder of ['actors', 'machines', 'src'])
      for (const name of readdirSync(join(dist, folder), { recursive: true, encoding: 'utf8' })) {
        if (!name.endsWith('.js') || scripts.includes(name)) continue;
        const source = readFileSync(join(dist, folder, name), 'utf8');
        expect(() => compile(source, name), name).not.to.throw();
        expect(toCommonJs(source).split('\n'), name).to.have.length(source.split('\n').length + 1);
      }
  });

  it('exports declarations, lists and the exports of other modules', () => {
    const exports = evaluate(
      "import path from 'node:path';",
      "import { sep as module } from 'node:path';",
      "export { EOL as end,\n/** Not a name. */\nEOL } from 'node:os';",
      'export const { length } = path.sep;',
      'export default function* generate() {}',
      'export { module as separator };',
    );
    expect(exports).to.have.keys('end', 'EOL', 'length', 'default', 'separator');
    expect(exports).to.include({ length: 1, end: exports.EOL });
  });

  it('converts the names that the build makes unique with a dollar sign', () => {
    const exports = evaluate(
      "import path$1 from 'node:path';",
      'const sep$1 = path$1.sep;',
      'export { sep$1 as sep, sep$1 };',
    );
    expect(exports).to.deep.equal({ sep, sep$1: sep });
  });

  it('replaces import.meta and import() in code, but not in messages', async () => {
    const { url, text, loading } = evaluate(
      'export const url = import.meta.url;',
      "export const text = 'new URL(name, import.meta.url), import(name)';",
      "export const loading = import('node:path');",
    );
    expect(url).to.equal(import.meta.url);
    expect(text).to.equal('new URL(name, import.meta.url), import(name)');
    expect(await loading).to.have.nested.property('default.join', join);
  });
});
