import { decode, encode, type LoadProgram, persist, send } from 'synod/runtime';
import { assign, createMachine } from 'xstate';

/** Each node greets all nodes once, and keeps a register of its own. */
export const program: LoadProgram = ({ nodes, journal }) => {
  const stored = journal.get(['value']);
  const peer = createMachine({
    context: { value: stored === undefined ? null : decode(stored), greetings: 0 },
    entry: () => nodes.map((node) => send(`${node}/peer`, { type: 'hello' })),
    on: {
      hello: { actions: ({ event }) => send(event.from, { type: 'welcome' }) },
      welcome: { actions: assign({ greetings: ({ context }) => context.greetings + 1 }) },
      read: { actions: ({ context, event }) => send(event.from, { type: 'value', value: context.value }) },
      write: {
        actions: [
          assign({ value: ({ event }) => event.value }),
          ({ event }) => [
            persist({ key: ['value'], value: encode(event.value) }),
            send(event.from, { type: 'ok' }),
          ],
        ],
      },
      block: { actions: () => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0) },
      garble: { actions: () => send('1/peer', { type: 'xstate.stop' }) },
      leave: '.gone',
      nodes: { actions: ({ event }) => send(event.from, { type: 'nodes', nodes }) },
    },
    initial: 'greeting',
    states: {
      gone: { type: 'final' },
      greeting: { always: { guard: ({ context }) => context.greetings === nodes.length, target: 'known' } },
      known: { initial: 'idle', states: { idle: { on: { work: 'busy' } }, busy: {} } },
    },
  });
  return { roles: { peer }, start: [{ role: 'peer', input: {} }] };
};
