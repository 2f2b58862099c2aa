import { createMachine } from 'xstate';
import { accountOf, allData } from '../operating/search-machines.ts';

export const account = accountOf();
export const note = createMachine({
  type: 'parallel',
  states: { right: { initial: 'off', states: { off: {} } }, left: { initial: 'on', states: { on: {} } } },
});
export const attributes = { account: allData };
