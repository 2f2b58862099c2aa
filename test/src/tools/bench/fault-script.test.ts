import { expect } from 'chai';
import type { NodeGroup } from '../../../../src/cluster/node-group.ts';
import { FaultScript } from '../../../../src/tools/bench/programs/fault-script.ts';

describe('a script of faults', () => {
  it('is rejected with every line that is no fault, or that names an unknown node', () => {
    const read = () => new FaultScript('my.faults', 'sleep 10\ncrash 3\nrequest 0/replica {}\n', 3);
    expect(read).to.throw(/my\.faults:2.*\n.*my\.faults:3/);
  });

  it('undoes its crashes and cuts once, so that its next run starts as the first did', async () => {
    const calls: string[] = [];
    const recorders = ['crash', 'restart', 'disconnect', 'connect'].map((name) => [
      name,
      async (...nodes: number[]) => void calls.push([name, ...nodes].join(' ')),
    ]);
    const script = new FaultScript('my.faults', 'crash 1\ndisconnect 0 2\n', 3);
    await script.run(Object.fromEntries(recorders) as NodeGroup, new AbortController().signal, () => {});
    await script.undo();
    await script.undo();
    expect(calls).to.deep.equal(['crash 1', 'disconnect 0 2', 'restart 1', 'connect 0 2']);
  });

  it('is rejected if it is empty', () => {
    expect(() => new FaultScript('my.faults', '# nothing\n', 3)).to.throw('it has no command');
  });
});
