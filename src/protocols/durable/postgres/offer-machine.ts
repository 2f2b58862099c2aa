import { assign, setup } from '../../../../actors/xstate/library.ts';
import type { Statechart } from '../../../../machines/shared/statechart.ts';

/** Stands for the timer in the log of an offer. */
export const DEADLINE = 'deadline';

export interface OfferInput {
  readonly run: string;
  readonly delayMs: number;
}

export interface OfferContext extends OfferInput {
  readonly dueMs: number;
  readonly log: readonly string[];
}

interface OfferEvent {
  readonly type: 'note';
  readonly id: string;
}

export type Offer = Statechart<OfferContext, OfferEvent, OfferInput>;

/** Returns a machine that logs the order of its events and its one timer. */
export function createOffer(timeMsOf: (run: string) => number): Offer {
  return setup({
    types: {} as { context: OfferContext; input: OfferInput; events: OfferEvent },
    delays: { deadline: ({ context }) => context.delayMs },
  }).createMachine({
    id: 'offer',
    context: ({ input }) => ({ ...input, dueMs: timeMsOf(input.run) + input.delayMs, log: [] }),
    on: { note: { actions: assign({ log: ({ context, event }) => [...context.log, event.id] }) } },
    after: { deadline: { actions: assign({ log: ({ context }) => [...context.log, DEADLINE] }) } },
  });
}
