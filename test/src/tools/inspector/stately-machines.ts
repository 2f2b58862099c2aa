import { createMachine } from 'xstate';

export const door = createMachine({
  context: { code: 'secret' },
  initial: 'closed',
  states: { closed: { on: { push: 'open' } }, open: {} },
});
