import { actorOf, fromRequest } from 'synod/actor';
import { assign, fromPromise, sendTo, setup } from 'xstate';
import { delivery } from './delivery.ts';
import { type Charge, isDeclined } from './payments.ts';
import type { stock } from './stock.ts';

const MINUTE_MS = 60 * 1000;
const DAY_MS = 24 * 60 * MINUTE_MS;

const notProvided = () => Promise.reject(new Error('no payment provider is configured'));

/**
 * An order as a saga: it reserves the item, charges the card and ships. If a step fails, the order undoes the
 * earlier ones.
 */
export const order = setup({
  types: {
    input: {} as { item: string },
    context: {} as { item: string; cents: number; card: string },
    events: {} as { type: 'pay'; card: string } | { type: 'cancel' } | { type: 'return' },
  },
  actors: {
    reserve: fromRequest<{ cents: number }, typeof stock>(),
    delivery,
    // machines.ts provides these two.
    charge: fromPromise<void, Charge>(notProvided),
    refund: fromPromise<void, string>(notProvided),
  },
  actions: {
    release: sendTo(({ context, self }) => actorOf<typeof stock>(self, 'stock', context.item), {
      type: 'release',
    }),
  },
  delays: { paymentDeadline: 30 * MINUTE_MS, returnPeriod: 30 * DAY_MS },
}).createMachine({
  id: 'order',
  version: '2',
  context: ({ input }) => ({ item: input.item, cents: 0, card: '' }),
  initial: 'reserving',
  states: {
    reserving: {
      invoke: {
        src: 'reserve',
        input: ({ context, self }) => ({
          to: actorOf<typeof stock>(self, 'stock', context.item),
          event: { type: 'reserve' },
        }),
        onDone: { target: 'awaitingPayment', actions: assign({ cents: ({ event }) => event.output.cents }) },
        onError: 'soldOut',
      },
    },
    awaitingPayment: {
      on: {
        pay: { target: 'charging', actions: assign({ card: ({ event }) => event.card }) },
        cancel: { target: 'cancelled', actions: 'release' },
      },
      after: { paymentDeadline: { target: 'cancelled', actions: 'release' } },
    },
    charging: {
      invoke: {
        src: 'charge',
        input: ({ context: { card, cents }, self }) => ({ order: self.id, card, cents }),
        onDone: 'shipping',
        onError: [
          { guard: ({ event }) => isDeclined(event.error), target: 'awaitingPayment' },
          // The provider may have charged the card without being able to say so.
          { target: 'refunding', actions: 'release' },
        ],
      },
    },
    shipping: {
      invoke: {
        src: 'delivery',
        input: ({ self }) => ({ order: self.id }),
        onDone: [{ guard: ({ event }) => event.output === 'delivered', target: 'delivered' }, 'refunded'],
      },
    },
    delivered: {
      on: { return: { target: 'refunding', actions: 'release' } },
      after: { returnPeriod: 'closed' },
    },
    refunding: {
      invoke: { src: 'refund', input: ({ self }) => self.id, onDone: 'refunded' },
    },
    soldOut: { type: 'final' },
    cancelled: { type: 'final' },
    refunded: { type: 'final' },
    closed: { type: 'final' },
  },
});
