import { send } from 'synod/runtime';
import { defineProtocol } from 'synod/simulation';
import { createMachine } from 'xstate';

const server = createMachine({
  initial: 'idle',
  states: {
    idle: {
      on: { read: { actions: ({ event }) => send(event.from, { type: 'echo', value: event.value }) } },
    },
  },
});

export const program = () => ({ roles: { server }, start: [{ role: 'server' }] });

export const protocol = defineProtocol({
  name: 'echo',
  program: import.meta.url,
  messages: ['read'],
  async workload() {},
  table: {
    title: 'Echoes',
    role: 'server',
    cells: ({ node }) => ({ node, markup: ['<b>'], none: undefined }),
  },
});
