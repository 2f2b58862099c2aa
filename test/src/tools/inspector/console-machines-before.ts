/* An earlier version of console-machines.ts, with a state that has since been removed. */
import { createMachine } from 'xstate';

export const subscription = createMachine({ id: 'subscription', initial: 'paused', states: { paused: {} } });
