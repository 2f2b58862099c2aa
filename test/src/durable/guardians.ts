import { type RemoteActor, watch } from 'synod/actor';
import { assign, setup } from 'xstate';

export { counter } from './machines.ts';

/** Watches other actors and records their outputs and errors. */
export const guardian = setup({
  types: {
    context: {} as { ends: string[] },
    events: {} as { type: 'watch'; other: RemoteActor },
  },
}).createMachine({
  context: { ends: [] },
  on: {
    watch: { actions: ({ self, event }) => watch(self, event.other) },
    'xstate.done.actor.*': {
      actions: assign({
        ends: ({ context, event }) => [
          ...context.ends,
          `done ${(event as unknown as { output: unknown }).output}`,
        ],
      }),
    },
    'xstate.error.actor.*': {
      actions: assign({
        ends: ({ context, event }) => [
          ...context.ends,
          String((event as unknown as { error: unknown }).error),
        ],
      }),
    },
  },
});

/** Watches other actors without handling their errors, so it fails when one of them does. */
export const dependent = setup({
  types: { events: {} as { type: 'watch'; other: RemoteActor } },
}).createMachine({ on: { watch: { actions: ({ self, event }) => watch(self, event.other) } } });
