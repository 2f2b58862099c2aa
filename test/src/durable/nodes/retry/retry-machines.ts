import { assign, createMachine, fromPromise, sendTo, setup, spawnChild } from 'xstate';
import {
  attemptOf,
  fromRequest,
  idempotencyKey,
  reply,
  startActor,
  withRetry,
} from '../../../../../src/durable/logic/index.ts';

/** One run of the promise, which the test settles. */
export interface Call {
  readonly input: string;
  readonly key: string;
  readonly attempt: number;
  readonly signal: AbortSignal;
  resolve(output: string): void;
  reject(error: unknown): void;
}

/** The state is global because a source loader may load this module twice. */
const SERVICE = Symbol.for('synod/test/retry-service');
const globals = globalThis as { [SERVICE]?: { calls: Call[]; isWrapped: boolean; throws: number } };
globals[SERVICE] ??= { calls: [], isWrapped: true, throws: 0 };
export const service = globals[SERVICE];

const pay = fromPromise<string, string>(
  ({ input, self, signal }) =>
    new Promise((resolve, reject) => {
      service.calls.push({
        input,
        key: idempotencyKey(self),
        attempt: attemptOf(self),
        signal,
        resolve,
        reject,
      });
    }),
);

export const HOUR_MS = 3_600_000;

function payerWith(charge: typeof pay, deadlineMs = 24 * HOUR_MS) {
  return setup({
    types: {} as {
      input: string;
      context: { name: string; result?: unknown };
      events: { type: 'cancel' | 'again' | 'throw' | 'finish' };
    },
    actors: { charge },
  }).createMachine({
    context: ({ input }) => ({ name: input }),
    initial: 'paying',
    on: {
      cancel: '.cancelled',
      again: '.paying',
      finish: '.finished',
      throw: {
        actions: () => {
          throw new Error('planned');
        },
      },
    },
    states: {
      paying: {
        after: { [deadlineMs]: 'cancelled' },
        invoke: {
          id: 'charge',
          src: 'charge',
          input: ({ context }) => context.name,
          onDone: { target: 'paid', actions: assign({ result: ({ event }) => event.output }) },
          onError: { target: 'declined', actions: assign({ result: ({ event }) => event.error }) },
        },
      },
      paid: {},
      declined: {},
      cancelled: {},
      finished: { type: 'final' },
    },
  });
}

const slow = withRetry(pay, { attemptsMax: 3, backOffMs: HOUR_MS });
const single = withRetry(pay, { concurrencyMax: 1, backOffMs: HOUR_MS });

export const patient = payerWith(slow);
export const timed = payerWith(withRetry(pay, { attemptsMax: 2, timeoutMs: 60_000, concurrencyMax: 1 }));
export const limited = payerWith(single);
export const keyed = payerWith(withRetry(pay, { concurrencyMax: 1, key: ({ input }) => input[0]! }));
export const hasty = payerWith(single, 60_000);

/** Stands for a deploy that adds or removes the wrapper: the test sets `isWrapped` while the node is down. */
export const redeployed = payerWith(pay);
Object.defineProperty(redeployed.implementations.actors, 'charge', {
  get: () => (service.isWrapped ? slow : pay),
});

const mailer = createMachine({
  on: {
    mail: {
      actions: () => {
        if (service.throws-- > 0) throw new Error('planned');
      },
    },
  },
});

export const quoter = createMachine({
  on: { quote: { actions: ({ event }) => reply(event, 9) } },
});

/** Starts a payment in a transition that its child then fails. The input names what triggers that transition. */
export const renewal = setup({
  types: { input: '' as string, context: {} as { trigger: string } },
  actors: { pay, slow, mailer, request: fromRequest() },
}).createMachine({
  context: ({ input }) => ({ trigger: input }),
  invoke: { id: 'mailer', src: 'mailer' },
  on: { extra: { actions: spawnChild('pay', { id: 'extra', input: 'extra' }) } },
  initial: 'choosing',
  states: {
    choosing: {
      always: ['delay', 'promise', 'retried', 'reply', 'caller'].map((target) => ({
        target,
        guard: ({ context }: { context: { trigger: string } }) => context.trigger === target,
      })),
    },
    delay: { after: { 1000: 'charging' } },
    promise: { invoke: { src: 'pay', input: 'trigger', onDone: 'charging' } },
    retried: { invoke: { src: 'slow', input: 'trigger', onDone: 'charging' } },
    reply: { after: { 1000: 'requesting' } },
    requesting: {
      invoke: {
        src: 'request',
        input: ({ self }) => ({ to: startActor(self, 'quoter', { id: 'q' }), event: { type: 'quote' } }),
        onDone: 'charging',
      },
    },
    caller: { on: { renew: 'charging' } },
    charging: {
      entry: [
        spawnChild('pay', { id: 'charge', input: ({ context }) => context.trigger }),
        sendTo('mailer', { type: 'mail' }),
      ],
    },
  },
});

/** Handles the failure of a child that is paying, and spawns payments that all have the same id. */
export const family = setup({ actors: { limited, single } }).createMachine({
  invoke: { id: 'payer', src: 'limited', input: 'child', onError: {} },
  on: {
    throw: { actions: sendTo('payer', { type: 'throw' }) },
    cancel: { actions: sendTo('payer', { type: 'cancel' }) },
    spawn: { actions: spawnChild('single', { id: 'same', input: 'spawned' }) },
  },
});
