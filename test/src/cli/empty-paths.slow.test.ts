import { expect } from 'chai';
import { Workplace } from './synod-process.ts';

describe('an empty path on the command line', () => {
  it('is rejected with the name of its flag', async () => {
    using place = new Workplace();
    const { status, stderr } = await place.run(['restore', 'absent.backup', '--data', '']);
    expect(stderr).to.match(/--data: .* a path that is not empty/);
    expect(status).to.equal(2);
  });
});
