// Synod's worker threads load this module. The name of an export identifies its actors in storage.
import { fromSteps, type Provide, type Schemas, type Steps } from 'synod/actor';
import { assertEvent, setup } from 'xstate';
import { z } from 'zod';
import { type Shop, shop } from './shop.ts';

export const DAY_MS = 24 * 60 * 60 * 1000;

export const fulfil = fromSteps(
  async ({ input, services, step, sleep }: Steps<{ item: string; card: string }, never, Shop>) => {
    // A step that a crash interrupts runs again, with the same key.
    await step('charge', ({ idempotencyKey }) => services.charge(input.card, idempotencyKey));
    await sleep('packing', 10_000);
    await step('ship', ({ idempotencyKey }) => services.ship(input.item, idempotencyKey));
  },
);

export const order = setup({
  types: {} as {
    input: { item: string };
    context: { item: string };
    events: { type: 'pay'; card: string } | { type: 'cancel' };
  },
  actors: { fulfil },
}).createMachine({
  context: ({ input }) => input,
  initial: 'open',
  states: {
    open: {
      on: { pay: 'fulfilling', cancel: 'cancelled' },
      after: { [DAY_MS]: 'cancelled' },
    },
    // This state ignores `cancel`, because the card may already have been charged.
    fulfilling: {
      invoke: {
        id: 'fulfil',
        src: 'fulfil',
        input: ({ context, event }) => {
          assertEvent(event, 'pay');
          return { item: context.item, card: event.card };
        },
        onDone: 'shipped',
        onError: 'failed',
      },
    },
    shipped: { type: 'final' },
    cancelled: { type: 'final' },
    failed: { type: 'final' },
  },
});

export const schemas = {
  order: {
    input: z.object({ item: z.string().min(1) }),
    events: { pay: z.object({ card: z.string().min(1) }), cancel: z.object({}) },
  },
} satisfies Schemas<{ order: typeof order }>;

export const provide: Provide<{ fulfil: typeof fulfil }> = () => ({ fulfil: { services: shop } });
