import { expect } from 'chai';
import { createMachine, initialTransition } from 'xstate';
import { chartOf } from '../../../actors/core/inspection/chart.ts';
import { stateOf } from '../../../src/tools/simulation/search/abstraction.ts';
import { showValue } from '../../../src/traces/show-record.ts';

const flat = createMachine({ id: 'flat', on: { ping: {} } });
const regions = createMachine({
  initial: 'up',
  states: {
    up: { type: 'parallel', states: { empty: {}, full: { initial: 'a', states: { a: {} } } } },
  },
});
const single = createMachine({ type: 'parallel', states: { empty: {} } });
const snapshots = [flat, regions, single].map((machine) => initialTransition(machine)[0]);

describe('machines and regions without child states', () => {
  it('are described by the search', () => {
    expect(snapshots.map((snapshot) => stateOf(snapshot))).to.deep.equal(['', 'up', 'empty']);
  });

  it('are shown in traces', () => {
    const shown = snapshots.map(({ value }) => showValue(value));
    expect(shown).to.deep.equal(['(no child states)', 'up.empty up.full.a', 'empty']);
  });

  it('have a chart', () => {
    expect(chartOf(flat)).to.deep.include({ type: 'atomic', states: [] });
    expect(chartOf(flat).transitions.map(({ on }) => on)).to.deep.equal(['ping']);
  });
});
