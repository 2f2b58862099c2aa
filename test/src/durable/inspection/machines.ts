import { type AnyStateMachine, createMachine, fromPromise, sendParent, sendTo, setup } from 'xstate';

const courier = createMachine({
  id: 'courier',
  initial: 'waiting',
  states: {
    waiting: { on: { go: { target: 'driving', actions: sendParent({ type: 'left' }) } } },
    driving: {},
  },
});

function awkwardContext(): Record<string, unknown> {
  const loop: Record<string, unknown> = {};
  loop.self = loop;
  return { total: 10n, items: new Map([['book', 1n]]), loop };
}

export const order: AnyStateMachine = setup({
  actors: { courier, charge: fromPromise(async () => 'receipt') },
}).createMachine({
  id: 'order',
  context: awkwardContext,
  invoke: { id: 'courier', src: 'courier' },
  initial: 'open',
  on: {
    ship: { actions: sendTo('courier', { type: 'go' }) },
    close: '.closed',
    explode: {
      actions: () => {
        throw Object.assign(new RangeError('exploded'), { code: 'E_BOOM' });
      },
    },
  },
  states: {
    open: { on: { pay: 'paying' } },
    paying: { invoke: { id: 'charge', src: 'charge', onDone: 'paid' } },
    paid: {},
    closed: { type: 'final' },
  },
  output: () => ({ total: 10n }),
});
