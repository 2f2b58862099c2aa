import { expect } from 'chai';
import { foldFrames, foldHistory } from '../../../../src/tools/inspector/page/console/folding.ts';

describe('foldFrames', () => {
  it('groups the frames of packages, Node.js and built-in functions, and keeps the order', () => {
    const groups = [
      ['at book (file:///app/node_modules_report.js:1:1)'],
      [
        'at Array.map (<anonymous>)',
        'at step (file:///app/node_modules/xstate/dist/xstate.js:1:1)',
        'at C:\\app\\node_modules\\pg\\index.js:1:1',
        'at async Promise.all (index 0)',
        'at process.tick (node:internal/process/task_queues:1:1)',
        'at async node:internal/main:1:1',
      ],
      ['at Object.<anonymous> (/app/node:1:1)', 'a message about /node_modules/'],
    ];
    expect(foldFrames(`    ${groups.flat().join('\n    ')}\n`)).to.deep.equal(
      groups.map((lines, index) => ({ isLibrary: index === 1, lines })),
    );
    expect(foldFrames('\n')).to.deep.equal([]);
  });
});

describe('foldHistory', () => {
  it('folds only consecutive entries with the same event type, receiver, states and error', () => {
    const tick = { at: 0, event: { type: 'tick' }, value: 'b' };
    const failing = (message: string) => ({ ...tick, error: { $error: { message } } });
    const runs = foldHistory([
      { ...tick, event: { type: 'xstate.init' }, value: 'a' },
      tick,
      tick,
      { ...tick, at: 1, event: { type: 'tick', count: 1 } },
      { ...tick, child: ['clock'] },
      failing('one'),
      failing('one'),
      failing('other'),
      tick,
    ]);
    expect(runs.map(({ first, last }) => last - first + 1)).to.deep.equal([1, 1, 2, 1, 2, 1, 1]);
  });
});
