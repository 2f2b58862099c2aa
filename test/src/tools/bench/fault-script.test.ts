import { expect } from 'chai';
import { FaultScript } from '../../../../src/tools/bench/programs/fault-script.ts';

describe('a script of faults', () => {
  it('is rejected with every line that is no fault, or that names an unknown node', () => {
    const read = () => new FaultScript('my.faults', 'sleep 10\ncrash 3\nrequest 0/replica {}\n', 3);
    expect(read).to.throw(/my\.faults:2.*\n.*my\.faults:3/);
  });

  it('is rejected if it is empty', () => {
    expect(() => new FaultScript('my.faults', '# nothing\n', 3)).to.throw('it has no command');
  });
});
