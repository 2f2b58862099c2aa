import { expect } from 'chai';
import { type AnyStateMachine, createMachine, fromPromise } from 'xstate';
import { machineChartsOf } from '../../../../../src/tools/inspector/api/machine-charts.ts';

describe('machineChartsOf', () => {
  it('lists each machine once, even if it is its own descendant, and omits other logic', () => {
    const leaf = createMachine({ id: 'leaf' });
    const branch: AnyStateMachine = createMachine({ id: 'branch', invoke: { src: leaf } });
    const tree = createMachine({ id: 'tree' }, { actors: { branch, fetch: fromPromise(async () => 1) } });
    branch.implementations.actors.tree = tree;
    const { machines, charts } = machineChartsOf({ tree });
    expect(machines).to.deep.equal({ tree: 0 });
    expect(charts.map(({ chart, children }) => [chart.id, children])).to.deep.equal([
      ['tree', { branch: 1 }],
      ['branch', { tree: 0, 'xstate.invoke.0.branch': 2 }],
      ['leaf', {}],
    ]);
  });
});
