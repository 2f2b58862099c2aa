import { createMachine, fromPromise, setup } from 'xstate';
import { DELAY_MS } from './renamed-states-2.ts';

const waiting = (state: string, after: object) =>
  createMachine({ version: '1', initial: state, states: { [state]: { after }, over: {} } });

export const renamedState = waiting('payed', { [DELAY_MS]: 'over' });
export const changedDelay = waiting('paid', { 3600000: 'over' });
export const twoDelays = waiting('payed', { 3600000: 'payed', [DELAY_MS]: 'over' });

export const invoking = setup({ actors: { charge: fromPromise(() => new Promise(() => {})) } }).createMachine(
  {
    version: '1',
    initial: 'payed',
    states: { payed: { invoke: { src: 'charge', onDone: 'over' } }, over: {} },
  },
);
export const invokingWithId = invoking;

export const forgetful = createMachine({ version: '1', context: ({ input }) => ({ input }) });
