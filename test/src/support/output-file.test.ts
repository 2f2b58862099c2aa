import { execFileSync } from 'node:child_process';
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { devNull } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { checkTarget } from '../../../src/cluster/backup/backup-target.ts';
import { checkOutput } from '../../../src/support/output-file.ts';
import { TraceFile } from '../../../src/traces/trace-file.ts';
import { thrownBy } from '../../errors.ts';
import { useTemporaryFolder } from '../../temporary-folder.ts';

describe('the check of an output file', () => {
  const folder = useTemporaryFolder();
  const KIND = { name: 'a drawing', signature: 'drawing:' };
  function fileWith(content: string): string {
    const path = join(folder(), 'output');
    writeFileSync(path, content);
    return path;
  }

  it('accepts a new path, a device, an empty file and an earlier output', () => {
    for (const pathOf of [
      () => join(folder(), 'new'),
      () => devNull,
      () => fileWith(''),
      () => fileWith('drawing: 1'),
    ])
      expect(() => checkOutput('--output', pathOf(), KIND)).not.to.throw();
  });

  for (const content of ['notes', 'draw', ' drawing: 1'])
    it(`rejects a file with "${content}", also through a link`, () => {
      const path = fileWith(content);
      symlinkSync(path, `${path}.link`);
      for (const name of [path, `${path}.link`])
        expect(thrownBy(() => checkOutput('--output', name, KIND))).to.include({
          code: 'SYNOD_BAD_OPTION',
          message: `--output: ${name} exists and is not a drawing, so it was not replaced. Choose another path, or delete the file`,
        });
    });

  it('rejects a pipe for a backup, which would remove it', function () {
    if (process.platform === 'win32') this.skip();
    const pipe = join(folder(), 'pipe');
    execFileSync('mkfifo', [pipe]);
    expect(() => checkTarget(pipe)).to.throw('not of a device or a pipe');
  });

  it('lets a trace replace a trace, but not a script', () => {
    const write = (path: string, seed: number): void =>
      new TraceFile(path, { world: 'simulated', protocol: 'raft', seed })[Symbol.dispose]();
    const path = fileWith('start 3 1\n');
    expect(thrownBy(() => write(path, 1)).code).to.equal('SYNOD_BAD_OPTION');
    expect(readFileSync(path, 'utf8')).to.equal('start 3 1\n');
    for (const seed of [1, 2]) write(`${path}.jsonl`, seed);
    expect(readFileSync(`${path}.jsonl`, 'utf8')).to.include('"seed":2');
  });
});
