import { expect } from 'chai';
import { createActor, createMachine } from 'xstate';
import { chartOf } from '../../../../actors/core/inspection/chart.ts';
import { fitChart } from '../../../../src/durable/inspection/machine-config.ts';

describe('the config that inspectors receive', () => {
  it('keeps the kind and the default target of a history state', () => {
    const machine = createMachine({
      initial: 'off',
      states: {
        off: { on: { resume: 'on.last' } },
        on: {
          initial: 'a',
          states: { a: {}, b: {}, last: { type: 'history', history: 'deep', target: 'b' } },
        },
      },
    });
    const rebuilt = createMachine(fitChart(chartOf(machine)).config as never);
    const actor = createActor(rebuilt).start();
    actor.send({ type: 'resume' });
    expect(actor.getSnapshot().value).to.deep.equal({ on: 'b' });
    expect(rebuilt.states.on!.states.last!.history).to.equal('deep');
  });
});
