import { randomUUID } from 'node:crypto';
import { actorOf, reply, type Schemas } from 'synod/actor';
import { type AnyEventObject, assign, setup } from 'xstate';
import { z } from 'zod';

/** Records its input and its events. */
export const order = setup({
  types: {} as { input: unknown; context: { input: unknown; events: unknown[] }; events: AnyEventObject },
}).createMachine({
  context: ({ input }) => ({ input, events: [] }),
  on: {
    forward: { actions: ({ self }) => actorOf(self, 'order', 'other').send({ type: 'unlisted' }) },
    '*': {
      actions: [
        assign({
          events: ({ context, event: { 'synod.replyTo': _, ...event } }) => [...context.events, event],
        }),
        ({ event }) => reply(event, event.card),
      ],
    },
  },
});

export const schemas = {
  order: {
    input: z.object({ item: z.string().trim() }),
    events: {
      // A second parse would be visible.
      pay: z.object({ card: z.string().transform((card) => `#${card}`) }),
      stamp: z.object({ at: z.coerce.date(), nonce: z.string().default(randomUUID) }),
      forward: z.object({}),
      slow: z.object({}).refine(async () => true),
    },
  },
} satisfies Schemas<{ order: typeof order }>;
