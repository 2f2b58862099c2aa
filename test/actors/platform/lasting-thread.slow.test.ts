import { expect } from 'chai';
import { Child } from '../../child.ts';
import { useTemporaryFolder } from '../../temporary-folder.ts';

describe('LastingThread', () => {
  const folder = useTemporaryFolder();

  it('does not abort the process if it ends while its module is being linked', async () => {
    expect(await new Child('end-while-linking', folder()).exitCode()).to.equal(0);
  });
});
