import { type AnyEventObject, assign, type MachineContext, setup } from 'xstate';
import type { Statechart } from '../../../machines/shared/statechart.ts';

type CounterContext = { count: number };
type CounterEvent = { type: 'add'; by: number };

/** The machine that receives the events of the actor benchmark. */
export const counter: Statechart<CounterContext, CounterEvent> = setup({
  types: { context: {} as CounterContext, events: {} as CounterEvent },
}).createMachine({
  context: { count: 0 },
  initial: 'even',
  on: { add: { actions: assign({ count: ({ context, event }) => context.count + event.by }) } },
  states: {
    even: { on: { add: { target: 'odd', actions: assign({ count: ({ context }) => context.count + 1 }) } } },
    odd: { on: { add: 'even' } },
  },
});

/** A machine with a timer that outlasts the benchmark. */
export const sleeper: Statechart<MachineContext, AnyEventObject> = setup({}).createMachine({
  initial: 'asleep',
  states: { asleep: { after: { 86400000: 'awake' } }, awake: {} },
});

/** A machine that fails on any event. */
export const faulty: Statechart<MachineContext, AnyEventObject> = setup({}).createMachine({
  on: {
    '*': {
      actions: () => {
        throw new Error('this machine fails by design');
      },
    },
  },
});
