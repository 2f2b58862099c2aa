import { forwardTo, setup } from 'xstate';
import { actorOf, fromOutput, fromRequest, fromSteps } from '../../../../src/durable/logic/index.ts';

/** Waits for the reply or the output of the peer that an event names. It never replies. */
export const peer = setup({
  types: { events: {} as { type: 'ask' | 'join'; id: string } | { type: 'hold' | 'cancel' } },
  actors: { ask: fromRequest(), join: fromOutput() },
}).createMachine({
  initial: 'idle',
  on: { hold: { actions: () => {} }, cancel: '.idle' },
  states: {
    idle: { on: { ask: 'asking', join: 'joining' } },
    asking: {
      invoke: {
        id: 'call',
        src: 'ask',
        input: ({ self, event }) => ({
          to: actorOf(self, 'peer', (event as { id: string }).id),
          event: { type: 'hold' },
        }),
      },
    },
    joining: {
      invoke: {
        id: 'call',
        src: 'join',
        input: ({ self, event }) => ({ to: actorOf(self, 'peer', (event as { id: string }).id) }),
      },
    },
  },
});

export const flow = fromSteps(async ({ actorOf, request, output }) => {
  await Promise.all([
    request('quote', actorOf('peer', 'a'), { type: 'hold' }),
    output('end', actorOf('peer', 'b')),
  ]);
});

export const parent = setup({ actors: { peer, flow } }).createMachine({
  invoke: [
    { id: 'inner', src: 'peer' },
    { id: 'flow', src: 'flow' },
  ],
  on: { ask: { actions: forwardTo('inner') } },
});
