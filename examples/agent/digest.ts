import { cron } from 'synod/actor';
import { assign, setup } from 'xstate';
import { actors } from './services.ts';

/** Reports the number of answers to a tenant every night. The actor's id is the tenant. */
export const digest = setup({
  types: { context: {} as { answers: number; reporting: number }, events: {} as { type: 'answered' } },
  actors: { callShop: actors.callShop },
  delays: { nightly: cron('0 2 * * *', { timeZone: 'Europe/Berlin' }) },
}).createMachine({
  context: { answers: 0, reporting: 0 },
  on: { answered: { actions: assign({ answers: ({ context }) => context.answers + 1 }) } },
  initial: 'waiting',
  states: {
    waiting: {
      after: {
        nightly: { target: 'reporting', actions: assign({ reporting: ({ context }) => context.answers }) },
      },
    },
    reporting: {
      invoke: {
        src: 'callShop',
        input: ({ self, context }) => ({
          tenant: self.id,
          name: 'report',
          arguments: JSON.stringify({ answers: context.reporting }),
        }),
        onDone: {
          target: 'waiting',
          actions: assign({ answers: ({ context }) => context.answers - context.reporting }),
        },
        // The next report includes these answers.
        onError: 'waiting',
      },
    },
  },
});
