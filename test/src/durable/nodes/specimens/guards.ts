import { and, assign, createMachine, not, or, setup, stateIn } from 'xstate';
import type { Specimen } from '../side-by-side.ts';
import { BACK, GO, records, STOP } from './events.ts';

/** Specimens for guards, individually and in combination. */
export const GUARDS: Readonly<Record<string, Specimen>> = {
  'named and inline higher-order guards': {
    events: [GO, BACK, STOP],
    machine: setup({
      guards: {
        isOdd: ({ context }) => context.count % 2 === 1,
        isOver: ({ context }, { limit }: { limit: number }) => context.count > limit,
        isFine: and(['isOdd', { type: 'isOver', params: { limit: 3 } }]),
        isEither: or([not('isFine'), ({ context }) => context.count === 7]),
      },
    }).createMachine({
      context: { count: 0 },
      on: {
        go: [
          {
            guard: 'isFine',
            actions: [records('fine'), assign({ count: ({ context }) => context.count + 1 })],
          },
          {
            guard: and([not('isOdd'), 'isEither']),
            actions: assign({ count: ({ context }) => context.count + 3 }),
          },
          { actions: assign({ count: ({ context }) => context.count + 1 }) },
        ],
        back: {
          guard: { type: 'isOver', params: ({ event }) => ({ limit: event.type.length }) },
          actions: assign({ count: 0 }),
        },
      },
    }),
  },
  'guards that check the state of another region': {
    events: [GO, BACK, STOP],
    machine: createMachine({
      type: 'parallel',
      states: {
        door: {
          initial: 'open',
          states: {
            open: { on: { go: { guard: not(stateIn({ light: { on: 'bright' } })), target: 'shut' } } },
            shut: { id: 'shut', on: { go: 'open' } },
          },
        },
        light: {
          initial: 'off',
          states: {
            off: { on: { back: { guard: stateIn('#shut'), target: 'on' } } },
            on: {
              initial: 'dim',
              states: { dim: { on: { back: 'bright' } }, bright: {} },
              on: { stop: { guard: stateIn('door.open'), target: 'off' } },
            },
          },
        },
      },
    }),
  },
  'a guard that throws': {
    events: [GO, BACK],
    machine: createMachine({
      context: { count: 0 },
      on: {
        go: { actions: assign({ count: ({ context }) => context.count + 1 }) },
        back: {
          guard: ({ context }) => {
            if (context.count > 2) throw new Error('no guard');
            return true;
          },
          actions: records('passed'),
        },
      },
    }),
  },
  'a guard without an implementation': {
    events: [GO, BACK],
    machine: createMachine({
      initial: 'a',
      states: { a: { on: { go: 'b' } }, b: { on: { back: 'a', go: { guard: 'missing', target: 'a' } } } },
    }),
  },
};
