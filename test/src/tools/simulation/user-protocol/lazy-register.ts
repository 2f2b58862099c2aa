import { type Address, type LoadProgram, send } from 'synod/runtime';
import { defineProtocol, type ProtocolDefinition } from 'synod/simulation';
import { assign, createMachine } from 'xstate';

/** Acknowledges a write before the other nodes have it. */
const register = createMachine({
  id: 'register',
  context: ({ input }) => ({ peers: input as Address[], value: null }),
  initial: 'empty',
  on: {
    write: {
      target: '.holding',
      actions: [
        assign({ value: ({ event }) => event.value }),
        ({ context, event }) =>
          context.peers.map((peer) => send(peer, { type: 'update', value: event.value })),
        ({ event }) => send(event.from, { type: 'written' }),
      ],
    },
    update: { target: '.holding', actions: assign({ value: ({ event }) => event.value }) },
    read: { actions: ({ context, event }) => send(event.from, { type: 'value', value: context.value }) },
  },
  states: { empty: {}, holding: {} },
});

export const program: LoadProgram = ({ node, nodes }) => ({
  roles: { register },
  start: [
    { role: 'register', input: nodes.filter((peer) => peer !== node).map((peer) => `${peer}/register`) },
  ],
});

export const definition: ProtocolDefinition = {
  name: 'lazy',
  program: import.meta.url,
  messages: ['update'],
  model: 'register',
  faults: ['loss'],
  async workload({ request, invoke }) {
    const written = invoke({ f: 'write', value: 41 });
    await request('0/register', { type: 'write', value: 41 });
    written('ok');
    const read = invoke({ f: 'read' });
    read('ok', await request<{ value: number | null }>('1/register', { type: 'read' }));
  },
  operations: [
    { to: '0/register', message: { type: 'write', value: 41 }, call: { f: 'write', value: 41 } },
    { to: 'register', message: { type: 'read' }, call: { f: 'read' }, result: ({ value }) => ({ value }) },
  ],
};

export const protocol = defineProtocol(definition);
