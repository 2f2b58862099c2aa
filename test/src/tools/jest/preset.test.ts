import { cpSync, realpathSync } from 'node:fs';
import { join, sep } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect } from 'chai';
import type preset from '../../../../src/tools/jest/preset.ts';
import { ROOT } from '../../../files.ts';
import { useTemporaryFolder } from '../../../temporary-folder.ts';

describe('the Jest preset', () => {
  const folder = useTemporaryFolder();

  it('matches its own files in a folder whose name has the special characters of regular expressions', async () => {
    const name = `a^b$c.d+e(f)[g]{2}${process.platform === 'win32' ? '' : '*|?'}`;
    const modules = join(realpathSync(folder()), name, 'node_modules').replaceAll(sep, '/');
    const file = `${modules}/synod/dist/src/tools/jest/preset.mjs`;
    cpSync(new URL('dist/src/tools/jest/preset.js', ROOT), file);
    const { transform, transformIgnorePatterns }: typeof preset = (await import(pathToFileURL(file).href))
      .default;
    const [own, ignored] = [Object.keys(transform)[0]!, transformIgnorePatterns[0]!].map(
      (text) => new RegExp(text),
    );
    expect(file).to.match(own!).and.not.match(ignored!);
    expect(`${modules}/xstate/index.js`).to.match(ignored!).and.not.match(own!);
  });
});
