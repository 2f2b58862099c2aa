import { createMachine } from 'xstate';

/** The previous versions of the machines in ./changed-machines.ts. */
export const ticket = createMachine({ version: '1', initial: 'payed', states: { payed: {} } });
export const coat = createMachine({
  version: '1',
  initial: 'hung',
  states: { hung: { on: { go: 'given' } }, given: {} },
});

export const hat = createMachine({
  version: '1',
  initial: 'on',
  states: { on: { initial: 'head', states: { head: { initial: 'back', states: { back: {} } } } } },
});

/** The changed module no longer exports this machine. */
export const scarf = createMachine({
  initial: 'knitted',
  states: { knitted: { after: { 50: 'worn' } }, worn: {} },
});
