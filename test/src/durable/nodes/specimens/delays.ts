import { assign, createMachine, fromPromise, setup } from 'xstate';
import { type Specimen, sleep } from '../side-by-side.ts';
import { BACK, GO, records, STOP } from './events.ts';

const DAY_MS = 86_400_000;

/** Specimens for delayed transitions. */
export const DELAYS: Readonly<Record<string, Specimen>> = {
  'several guarded delays in one state': {
    events: [GO, BACK],
    machine: createMachine({
      context: { count: 0 },
      initial: 'a',
      states: {
        a: {
          after: {
            10: { actions: assign({ count: ({ context }) => context.count + 1 }) },
            20: [
              { guard: ({ context }) => context.count % 2 === 0, target: 'b' },
              { actions: records('stays') },
            ],
            60: { target: 'a', reenter: true },
          },
          on: { go: { target: 'a', reenter: true }, back: { actions: records('goes on') } },
        },
        b: { after: { 5: 'a' } },
      },
    }),
  },
  'concurrent delays at several nesting levels': {
    events: [GO, BACK],
    machine: createMachine({
      initial: 'a',
      states: {
        a: {
          initial: 'x',
          after: { 100: 'b' },
          states: { x: { after: { 50: 'y' }, on: { go: 'y' } }, y: { after: { 50: 'x', 100: 'x' } } },
        },
        b: {
          type: 'parallel',
          states: {
            one: { initial: 'x', states: { x: { after: { 10: 'y' } }, y: { after: { 10: 'x' } } } },
            two: { initial: 'x', states: { x: { after: { 10: 'y' } }, y: {} } },
          },
          after: { 50: { target: '.two.x' } },
          on: { back: 'a' },
        },
      },
    }),
  },
  'delays longer than a month': {
    events: [GO, BACK],
    waitsMs: [DAY_MS, 20 * DAY_MS, 30 * DAY_MS],
    machine: createMachine({
      initial: 'a',
      states: {
        a: { after: { [40 * DAY_MS]: 'b' }, on: { go: 'b' } },
        b: { after: { [25 * DAY_MS]: 'a', [24 * DAY_MS]: { actions: records('soon') } }, on: { back: 'a' } },
      },
    }),
  },
  'a timeout on an invoked promise': {
    takesTime: true,
    events: [GO, BACK, STOP],
    machine: setup({
      actors: {
        work: fromPromise<string, { ms: number }>(async ({ input }) => {
          await sleep(input.ms);
          return `after ${input.ms}`;
        }),
      },
      delays: { limit: ({ context }) => context.limitMs },
    }).createMachine({
      context: { ms: 10, limitMs: 50, result: '' },
      initial: 'idle',
      states: {
        idle: {
          on: {
            go: 'working',
            back: { actions: assign({ ms: ({ context }) => (context.ms * 3) % 101 }) },
          },
        },
        working: {
          invoke: {
            src: 'work',
            input: ({ context }) => ({ ms: context.ms }),
            onDone: { target: 'idle', actions: assign({ result: ({ event }) => event.output }) },
          },
          after: { limit: { target: 'idle', actions: assign({ result: 'too late' }) } },
          on: { stop: 'idle' },
        },
      },
    }),
  },
};
