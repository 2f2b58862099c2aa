import { type LoadProgram, type Received, send } from 'synod/runtime';
import { defineProtocol, type ProtocolDefinition } from 'synod/simulation';
import { assign, setup } from 'xstate';

export interface Register {
  readonly value: number | null;
}

/** A register that loses its value in a crash. */
const register = setup({
  types: {} as {
    context: Register;
    events: Received<{ type: 'write'; value: number } | { type: 'read' | 'fail' }>;
  },
}).createMachine({
  context: { value: null },
  initial: 'serving',
  states: { serving: {} },
  on: {
    write: {
      actions: [
        assign({ value: ({ event }) => event.value }),
        ({ event }) => send(event.from, { type: 'written' }),
      ],
    },
    read: {
      actions: ({ context, event }) => send(event.from, { type: 'value', ...context, to: event.from }),
    },
    fail: {
      actions: () => {
        throw new Error('the role is broken');
      },
    },
  },
});

export const program: LoadProgram = () => ({ roles: { register }, start: [{ role: 'register', input: {} }] });

export const definition: ProtocolDefinition = {
  name: 'register',
  program: import.meta.url,
  messages: ['write'],
  faults: [],
  clients: 1,
  workload: ({ request }) => request('0/register', { type: 'write', value: 1 }),
};

export const protocol = defineProtocol({
  ...definition,
  invariants: { 'nothing is written': ({ actors }) => actors<Register>('register')[0]?.context.value !== 1 },
});
