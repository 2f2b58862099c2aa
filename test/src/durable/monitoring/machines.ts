import { isMainThread } from 'node:worker_threads';
import { context, propagation, trace } from '@opentelemetry/api';
import { assign, fromPromise, sendTo, setup } from 'xstate';
import {
  actorOf,
  attemptOf,
  fromOutput,
  fromRequest,
  reply,
  startActor,
  withRetry,
} from '../../../../src/durable/logic/index.ts';

/** Obtained before a provider is registered, as is usual. It keeps the first provider that it finds. */
const early = trace.getTracer('shop');
/** In the main thread, each test registers its own provider. */
const tracer = () => (isMainThread ? trace.getTracer('shop') : early);

const charge = fromPromise(async () => {
  await Promise.resolve();
  return tracer().startActiveSpan('POST', (span) => {
    const headers = {};
    propagation.inject(context.active(), headers);
    span.setAttribute('status', 200).addEvent('sent').end();
    return headers;
  });
});

const failOnce = fromPromise(async ({ self }) => {
  tracer()
    .startSpan(`attempt ${attemptOf(self)}`)
    .end();
  if (attemptOf(self) === 1) throw new Error('unavailable');
});
const flaky = withRetry(failOnce, { concurrencyMax: 1 });

export const unlimited = setup({ actors: { flaky: withRetry(failOnce) } }).createMachine({
  invoke: { src: 'flaky' },
});

export const stock = setup({}).createMachine({
  initial: 'open',
  states: { open: { on: { close: 'closed' } }, closed: { type: 'final' } },
  on: { count: { actions: ({ event }) => reply(event, 3) } },
});

export const order = setup({
  actors: { charge, flaky, ask: fromRequest(), outcome: fromOutput() },
}).createMachine({
  context: { headers: undefined as unknown },
  initial: 'open',
  on: {
    bug: {
      actions: () => {
        throw new Error('bug');
      },
    },
    note: { actions: () => tracer().startSpan('action').end() },
    restock: { actions: ({ self }) => void startActor(self, 'stock', { id: 's' }) },
    close: { actions: sendTo(({ self }) => actorOf(self, 'stock', 's'), { type: 'close' }) },
  },
  states: {
    open: { on: { pay: 'paying', wait: 'waiting', insist: 'insisting', ask: 'asking', follow: 'following' } },
    waiting: { after: { 60000: 'paying' } },
    paying: {
      invoke: {
        id: 'charge',
        src: 'charge',
        onDone: { target: 'paid', actions: assign({ headers: ({ event }) => event.output }) },
      },
    },
    insisting: { invoke: { id: 'flaky', src: 'flaky', onDone: 'paid' } },
    asking: {
      invoke: {
        src: 'ask',
        input: ({ self }) => ({ to: actorOf(self, 'stock', 's'), event: { type: 'count' } }),
        onDone: 'paid',
      },
    },
    following: {
      invoke: { src: 'outcome', input: ({ self }) => ({ to: actorOf(self, 'stock', 's') }), onDone: 'paid' },
    },
    paid: {},
  },
});
