import { createMachine, fromPromise, setup } from 'xstate';

/** Long enough that the delay is still pending after the actors have started and the system has closed. */
export const DELAY_MS = 4000;

const waiting = (after: object) =>
  createMachine({ version: '2', initial: 'paid', states: { paid: { after }, over: {} } });

export const renamedState = waiting({ [DELAY_MS]: 'over' });
export const changedDelay = waiting({ [DELAY_MS]: 'over' });
export const twoDelays = waiting({ 3600000: 'paid', [DELAY_MS]: 'over' });

const charging = (id: string | undefined) =>
  setup({ actors: { charge: fromPromise(async () => {}) } }).createMachine({
    version: '2',
    initial: 'paid',
    states: { paid: { invoke: { ...(id && { id }), src: 'charge', onDone: 'over' } }, over: {} },
  });

export const invoking = charging(undefined);
export const invokingWithId = charging('0.(machine).payed');

export const forgetful = createMachine({ version: '2', context: { input: 'reset' } });

const rename = (snapshot: { value: unknown }) =>
  snapshot.value === 'payed' ? { ...snapshot, value: 'paid' } : snapshot;

export const migrations = {
  renamedState: rename,
  twoDelays: rename,
  invoking: rename,
  invokingWithId: rename,
  forgetful: () => undefined,
};
