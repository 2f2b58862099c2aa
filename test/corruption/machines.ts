import { assign, setup } from 'xstate';

/** Keeps every note that it is sent. */
export const notebook = setup({
  types: { context: {} as { notes: string[] }, events: {} as { type: 'note'; text: string } },
}).createMachine({
  context: { notes: [] },
  on: { note: { actions: assign({ notes: ({ context, event }) => [...context.notes, event.text] }) } },
});
