import { assign, type EventObject, forwardTo, fromPromise, sendTo, setup, stopChild } from 'xstate';
import {
  actorOf,
  fromOutput,
  fromRequest,
  type RemoteActor,
  reply,
  replyWithError,
  startActor,
} from '../../../../src/durable/logic/index.ts';

/** Makes the next reply that a `customer` receives throw. It is global because a loader may copy this module. */
export const faults = globalThis as { throwsOnReply?: boolean };

export type BankEvent =
  | { type: 'echo' | 'hold'; value: unknown }
  | { type: 'release' | 'refuse' | 'echoAndThrow' | 'echoAndClose' | 'echoSymbol' | 'close' | 'unknown' };

function fail(): never {
  throw new Error('planned failure');
}

/** Logs the values that it receives. Replies to `hold` only on `release`. */
export const bank = setup({
  types: {} as {
    context: { log: unknown[]; held: (EventObject & { value: unknown })[] };
    events: BankEvent;
    output: unknown[];
  },
}).createMachine({
  context: ({ input }) => ({ log: input === undefined ? [] : [input], held: [] }),
  output: ({ context }) => context.log,
  initial: 'open',
  states: {
    open: {
      on: {
        echo: {
          actions: [
            assign({ log: ({ context, event }) => [...context.log, event.value] }),
            ({ event }) => reply(event, event.value),
          ],
        },
        hold: {
          actions: assign(({ context, event }) => ({
            log: [...context.log, event.value],
            held: [...context.held, event],
          })),
        },
        release: {
          actions: [
            ({ context }) => reply(context.held[0]!, context.held[0]!.value),
            assign({ held: ({ context }) => context.held.slice(1) }),
          ],
        },
        refuse: { actions: ({ event }) => replyWithError(event, 'refused') },
        echoAndThrow: { actions: [({ event }) => reply(event, 'rolled back'), fail] },
        echoAndClose: { target: 'closed', actions: ({ event }) => reply(event, 'last words') },
        echoSymbol: { actions: ({ event }) => reply(event, Symbol('reply')) },
        close: 'closed',
      },
    },
    closed: { type: 'final' },
  },
});

type CustomerEvent =
  | { type: 'request'; id: string; event: BankEvent }
  | { type: 'await'; id: string }
  | { type: 'cancel' | 'throw' };

const SETTLE = {
  id: 'call',
  onDone: { target: 'idle', actions: 'keepResult' },
  onError: { target: 'idle', actions: 'keepResult' },
} as const;

/** Records the result of each invocation: its output, or the code of its error. */
export const customer = setup({
  types: {} as { context: { results: unknown[]; error?: unknown }; events: CustomerEvent },
  actors: { request: fromRequest<unknown, typeof bank>(), output: fromOutput<typeof bank>() },
  actions: {
    keepResult: assign(({ context, event }) => {
      if (faults.throwsOnReply) {
        faults.throwsOnReply = false;
        fail();
      }
      const { output, error } = event as { output?: unknown; error?: { code?: string } };
      return { error, results: [...context.results, error?.code ?? error ?? output] };
    }),
  },
}).createMachine({
  context: { results: [] },
  initial: 'idle',
  on: { request: '.requesting', await: '.awaiting', cancel: '.idle', throw: { actions: fail } },
  states: {
    idle: {},
    requesting: {
      invoke: {
        src: 'request',
        input: ({ self, event }) => {
          const request = event as Extract<CustomerEvent, { type: 'request' }>;
          return { to: actorOf(self, 'bank', request.id), event: request.event };
        },
        ...SETTLE,
      },
    },
    awaiting: {
      invoke: {
        src: 'output',
        input: ({ self, event }) => ({ to: actorOf(self, 'bank', (event as { id: string }).id) }),
        ...SETTLE,
      },
    },
  },
});

/** Runs a `customer` as its child. */
export const household = setup({
  types: {} as { events: CustomerEvent },
  actors: { customer },
}).createMachine({
  invoke: { id: 'customer', src: 'customer', onError: { actions: stopChild('customer') } },
  on: { request: { actions: forwardTo('customer') }, throw: { actions: forwardTo('customer') } },
});

type StartRequest = { id: string; machine?: string; input?: unknown };

export const starter = setup({
  types: {} as {
    context: { bank?: RemoteActor<typeof bank> };
    events: { type: 'start' | 'startInAssign' | 'startInPromise' | 'startAndThrow' | 'greet' } & StartRequest;
  },
  actions: {
    start: ({ self, event: { machine = 'bank', id, input } }) =>
      startActor<typeof bank>(self, machine, { id, input: input as string }).send({
        type: 'echo',
        value: 'after',
      }),
  },
  actors: {
    start: fromPromise<void, StartRequest>(async ({ self, input: { id } }) => {
      await Promise.resolve();
      startActor(self, 'bank', { id, input: 'promise' });
    }),
  },
}).createMachine({
  context: {},
  initial: 'idle',
  on: {
    start: { actions: 'start' },
    startAndThrow: { actions: ['start', fail] },
    startInAssign: {
      actions: assign({
        bank: ({ self, event }) => startActor<typeof bank>(self, 'bank', { id: event.id, input: 'assign' }),
      }),
    },
    startInPromise: '.starting',
    greet: {
      actions: sendTo(({ self, event }) => actorOf<typeof bank>(self, 'bank', event.id), {
        type: 'echo',
        value: 'hello',
      }),
    },
  },
  states: { idle: {}, starting: { invoke: { src: 'start', input: ({ event }) => event, onDone: 'idle' } } },
});
