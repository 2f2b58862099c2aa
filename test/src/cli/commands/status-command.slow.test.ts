import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { ROOT } from '../../../files.ts';
import { Workplace } from '../synod-process.ts';

describe('the versions that synod reports', () => {
  it('include its own, which has a section in the changelog', async () => {
    using workplace = new Workplace();
    const { stdout } = await workplace.run(['--version']);
    expect(stdout).to.match(/^\d+\.\d+\.\d+\n$/);
    expect(/^## (\d\S*)/m.exec(readFileSync(new URL('CHANGELOG.md', ROOT), 'utf8'))![1]).to.equal(
      stdout.trim(),
    );
  });

  it('include the format of a data folder, even one that it cannot open', async () => {
    using workplace = new Workplace();
    const report = () => workplace.run(['status', '--data', workplace.path]);
    expect(await report()).to.include({ status: 2, stdout: '' });
    workplace.file('cluster.json', '{ "formatVersion": 99 }');
    expect(await report()).to.include({ status: 0, stdout: 'data format 99\n' });
  });
});
