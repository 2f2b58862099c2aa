import { expect } from 'chai';
import { settingList } from '../../../src/cli/simulate-options.ts';

describe('the --settings option', () => {
  it('parses booleans, numbers and names', () => {
    expect(settingList('partitioned=true, deploys=false,threads=2,mode=raft')).to.deep.equal({
      partitioned: true,
      deploys: false,
      threads: 2,
      mode: 'raft',
    });
  });

  for (const text of ['', 'partitioned', 'threads=', 'mode=raft,,threads=2'])
    it(`rejects "${text}"`, () => {
      expect(() => settingList(text)).to.throw('--settings must be a list');
    });
});
