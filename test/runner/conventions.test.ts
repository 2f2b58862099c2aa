import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { filesUnder, ROOT } from '../files.ts';

const sources = filesUnder('test')
  .filter((file) => file.endsWith('.ts') && !file.startsWith('test/runner/'))
  .map((file) => ({ file, text: readFileSync(new URL(file, ROOT), 'utf8') }));

const filesWith = (pattern: RegExp): string[] =>
  sources.filter(({ text }) => pattern.test(text)).map(({ file }) => file);

describe('the tests', () => {
  it('take their seeds from seeds.ts', () => {
    expect(filesWith(/from 'fast-check'/)).to.deep.equal(['test/fast-check.ts']);
    expect(filesWith(/\bfreshSeed\(|env\.SYNOD_SEED/)).to.deep.equal([]);
  });

  it('take their timeouts from timeouts.ts', () => {
    expect(filesWith(/(?:this|\))\.timeout\(/)).to.deep.equal([]);
  });

  it('define each shared helper once', () => {
    const definition =
      /(?:const|function) (?:codeOf|errorCode|rejection|rejectionOf|thrownBy|until)(?:[(<:]| = (?:async )?[(<])/;
    expect(filesWith(definition)).to.have.members(['test/errors.ts', 'test/until.ts']);
  });
});
