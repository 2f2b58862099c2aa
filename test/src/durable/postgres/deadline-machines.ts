import { actorOf, fromSteps } from 'synod/actor';
import { assign, sendTo, setup } from 'xstate';

export { ledger } from '../acceptance-machines.ts';

/** Logs its events and its deadline, which is a wall-clock time. */
export const chart = setup({
  types: {
    input: {} as number,
    context: {} as { dueMs: number; log: string[] },
    events: {} as { type: 'note'; text: string },
  },
  delays: { deadline: ({ context }) => context.dueMs - Date.now() },
}).createMachine({
  context: ({ input }) => ({ dueMs: input, log: [] }),
  on: { note: { actions: assign({ log: ({ context, event }) => [...context.log, event.text] }) } },
  after: { deadline: { actions: assign({ log: ({ context }) => [...context.log, 'deadline'] }) } },
});

export const relay = setup({}).createMachine({
  on: {
    note: { actions: sendTo(({ self }) => actorOf(self, 'chart', 'c'), { type: 'note', text: 'relayed' }) },
  },
});

export const offer = fromSteps<string, number, { type: 'note' }>(async ({ input, receive }) =>
  (await receive('answer', { type: 'note', timeoutMs: input })) ? 'accepted' : 'expired',
);
