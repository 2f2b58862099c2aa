import { expect } from 'chai';
import { createMachine, fromPromise } from 'xstate';
import { chartOf } from '../../../../actors/core/inspection/chart.ts';
import {
  likelyTransitions,
  statePathsOf,
} from '../../../../src/tools/inspector/page/chart/taken-transitions.ts';

describe('likelyTransitions', () => {
  it('attributes a macrostep that an event for a child has caused to the result of the invocation', () => {
    const invoke = { src: fromPromise(async () => {}), onDone: 'paid' };
    const states = { charging: { on: { waive: 'paid' }, invoke }, paid: {} };
    const chart = chartOf(createMachine({ id: 'bill', initial: 'charging', states }));
    const step = { event: 'synod.retry.ended', from: new Set(['bill.charging']), to: new Set(['bill.paid']) };
    const taken = likelyTransitions(chart, statePathsOf(chart), step);
    expect(taken).to.have.length(1);
    expect(taken[0]!.transition.on).not.to.equal('waive');
  });
});
