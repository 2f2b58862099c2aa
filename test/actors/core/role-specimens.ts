import { assign, cancel, createMachine, enqueueActions, raise, sendTo, setup, stateIn } from 'xstate';
import type { Specimen } from '../../src/durable/nodes/side-by-side.ts';
import { BACK, eventWith, GO, records, STOP } from '../../src/durable/nodes/specimens/events.ts';

const events = [GO, BACK, STOP];
const retry = (peer: string) => eventWith('retry', { peer });
const keepPeer = assign({ peers: ({ context, event }) => [...context.peers, event.peer] });

/** Specimens for what a node implements itself: timers, `self` and the fast path for named actions. */
export const ROLE_SPECIMENS: Readonly<Record<string, Specimen>> = {
  'delayed events of one type without ids': {
    events,
    machine: createMachine({
      context: { peers: [] },
      on: {
        go: { actions: [raise(retry('a'), { delay: 10 }), raise(retry('b'), { delay: () => 50 })] },
        stop: { actions: cancel('retry') },
        retry: { actions: keepPeer as never },
      },
    }),
  },
  'delayed events that share an id': {
    events,
    waitsMs: [0, 1, 10, 30],
    machine: setup({ delays: { long: 40 } }).createMachine({
      context: { peers: [] },
      on: {
        go: { actions: raise(retry('a'), { delay: 'long', id: 'one' }) },
        back: { actions: raise(retry('b'), { delay: 10, id: 'one' }) },
        stop: { actions: cancel('one') },
        retry: { actions: keepPeer as never },
      },
    }),
  },
  'a delay that is not a number': {
    events,
    machine: setup({
      delays: { none: () => null as never },
      actions: { say: records('late') as never },
    }).createMachine({
      initial: 'a',
      states: { a: { after: { none: { actions: 'say' } }, on: { go: { target: 'a', reenter: true } } } },
    }),
  },
  'events to self': {
    events,
    machine: createMachine({
      entry: ({ self }) => self.send(retry('start')),
      context: { peers: [] },
      on: {
        go: {
          actions: [
            sendTo(({ self }) => self, retry('sendTo')),
            ({ self: { send } }) => send(retry('send')),
            raise(retry('raise')),
          ],
        },
        back: { actions: sendTo(({ self }) => self, retry('later'), { delay: 50, id: 'later' }) },
        stop: {
          actions: enqueueActions(({ enqueue, self, system }) => {
            enqueue.cancel('later');
            enqueue.raise(
              retry(`${self.id} ${self.getSnapshot().context.peers.length} ${system.get('other')}`),
            );
          }),
        },
        retry: { actions: keepPeer as never },
      },
    }),
  },
  'eventless transitions after a named action': {
    events,
    machine: setup({ actions: { say: records('said') as never } }).createMachine({
      context: { last: '' },
      initial: 'a',
      on: { go: { actions: 'say' }, back: '.a', raised: { actions: 'say' } },
      states: {
        a: {
          always: {
            guard: ({ event }) => event.type === 'go',
            target: 'b',
            actions: [assign({ last: ({ event }) => event.type }), raise({ type: 'raised' })],
          },
        },
        b: {},
      },
    }),
  },
  'a transition to the history of an active parallel state': {
    events,
    machine: setup({ actions: { inner: records('inner') as never } }).createMachine({
      initial: 'both',
      states: {
        both: {
          type: 'parallel',
          states: {
            region: {
              initial: 'a',
              states: {
                a: { on: { go: 'b', stop: { actions: 'inner' } } },
                b: { on: { back: '#last' } },
              },
            },
            last: { id: 'last', type: 'history', history: 'deep' },
          },
        },
      },
    }),
  },
  'regions without child states': {
    events,
    machine: setup({
      actions: { left: records('left') as never, root: records('root') as never },
    }).createMachine({
      type: 'parallel',
      on: { go: { actions: 'root' }, stop: { actions: 'root' } },
      states: {
        left: { tags: 'empty', on: { go: { guard: stateIn({ right: 'b' }) as never, actions: 'left' } } },
        middle: { after: { 10: { actions: 'left' } } },
        right: { initial: 'a', states: { a: { on: { back: 'b' } }, b: { on: { back: 'a' } } } },
      },
    }),
  },
};
