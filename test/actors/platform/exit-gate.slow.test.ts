import { expect } from 'chai';
import { Child } from '../../child.ts';
import { useTemporaryFolder } from '../../temporary-folder.ts';

describe('the exit gate', () => {
  const folder = useTemporaryFolder();

  it('encloses every call to a class of the LMDB binding', async () => {
    const child = new Child('exit-in-binding', folder());
    const lines: string[] = [];
    for await (const line of child.lines()) lines.push(line);
    expect(lines).to.deep.equal([]);
    expect(await child.exitCode()).to.equal(0);
  });

  for (const call of ['dlopen', 'Env.commitTxn', 'Env.close'])
    it(`lets the process exit without an abort while a thread is in ${call}`, async () => {
      expect(await new Child('exit-in-binding', folder(), call, 'exit').exitCode()).to.equal(3);
    });

  for (const call of ['dlopen', 'Txn.renew', 'Cursor.close'])
    it(`terminates a thread that is in ${call} without aborting the process`, async () => {
      expect(await new Child('exit-in-binding', folder(), call, 'terminate').exitCode()).to.equal(3);
    });
});
