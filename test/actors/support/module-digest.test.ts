import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect } from 'chai';
import { moduleDigestOf, traceImports } from '../../../actors/support/module-digest.ts';

const FILES = {
  'main.mjs': "import './rules/rate.mjs'; import 'library'; import 'node:os';",
  'rules/rate.mjs': "import './table.cjs';",
  'rules/table.cjs': "require('./rate.json');",
  'rules/rate.json': '1',
  'node_modules/library/index.js': '1',
  'unused.mjs': '1',
};

/** Loads the files from a new folder. */
async function digestWith(changes: Partial<typeof FILES>): Promise<string> {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'synod-test-'));
  for (const [name, content] of Object.entries({ ...FILES, ...changes })) {
    mkdirSync(dirname(join(folder.path, name)), { recursive: true });
    writeFileSync(join(folder.path, name), content);
  }
  const url = import.meta.resolve(pathToFileURL(join(folder.path, 'main.mjs')).href);
  await traceImports(() => import(url));
  return moduleDigestOf(url);
}

describe('the digest of a module', () => {
  it('changes with a file that the module imports indirectly', async () => {
    expect(await digestWith({ 'rules/rate.json': '2' })).to.not.equal(await digestWith({}));
  });

  it('changes with a package', async () => {
    expect(await digestWith({ 'node_modules/library/index.js': '2' })).to.not.equal(await digestWith({}));
  });

  it('does not depend on the folder, or on other files', async () => {
    expect(await digestWith({ 'unused.mjs': '2' })).to.equal(await digestWith({}));
  });
});
