import { assign, createMachine, emit, sendParent, sendTo, setup, spawnChild } from 'xstate';
import type { Specimen } from '../side-by-side.ts';
import { BACK, GO, records, STOP } from './events.ts';

/** Specimens for the different ways in which a machine can fail. */
export const FAILURES: Readonly<Record<string, Specimen>> = {
  'an error in the context factory': {
    events: [GO],
    machine: createMachine({
      context: () => {
        throw new Error('no context');
      },
    }),
  },
  'an error in an initial entry action': {
    events: [GO],
    machine: createMachine({
      context: { count: 0 },
      entry: [
        records('begins'),
        () => {
          throw new Error('no entry');
        },
        records('not reached'),
      ],
      on: { go: { actions: assign({ count: 1 }) } },
    }),
  },
  'an error between two actions while children and delays are running': {
    events: [GO, GO, BACK],
    machine: setup({
      actors: {
        child: createMachine({ exit: records('child exits'), after: { 30: { actions: sendParent(GO) } } }),
      },
    }).createMachine({
      context: { count: 0 },
      invoke: { src: 'child', id: 'child' },
      after: { 50: { actions: records('late') } },
      on: {
        go: { actions: assign({ count: ({ context }) => context.count + 1 }) },
        back: {
          guard: ({ context }) => context.count > 2,
          actions: [
            emit({ type: 'before' }),
            assign({ count: 100 }),
            () => {
              throw new Error('between');
            },
            emit({ type: 'after' }),
          ],
        },
      },
    }),
  },
  'an event sent to a missing child': {
    events: [GO, BACK, STOP],
    machine: createMachine({
      initial: 'a',
      states: {
        a: { on: { go: 'b' } },
        b: { on: { go: 'c' } },
        c: { on: { back: { actions: sendTo('nobody', GO) } } },
      },
    }),
  },
  'an event sent to a missing parent': {
    events: [GO, BACK],
    machine: createMachine({
      context: { count: 0 },
      on: {
        go: { actions: assign({ count: ({ context }) => context.count + 1 }) },
        back: { guard: ({ context }) => context.count > 3, actions: sendParent(GO) },
      },
    }),
  },
  'a thrown value that is not an Error': {
    events: [GO, BACK],
    machine: createMachine({
      context: { count: 0 },
      on: {
        go: { actions: assign({ count: ({ context }) => context.count + 1 }) },
        back: {
          guard: ({ context }) => context.count > 2,
          actions: assign(() => {
            throw { code: 17 };
          }),
        },
      },
    }),
  },
  'two children with the same systemId': {
    events: [GO, BACK],
    machine: setup({ actors: { child: createMachine({}) } }).createMachine({
      context: { count: 0 },
      on: {
        go: { actions: assign({ count: ({ context }) => context.count + 1 }) },
        back: { actions: spawnChild('child', { id: 'one', systemId: 'same' }) },
      },
    }),
  },
};
