// The machines module of runs with `keys` or `erasures`.
import { assign, raise, setup } from '../../../../actors/xstate/library.ts';
import type { Statechart } from '../../../../machines/shared/statechart.ts';
import { reply, replyWithError } from '../../../durable/logic/index.ts';

export * from '../simulated-machines.ts';

export const KEY_MACHINES_URL: string = import.meta.url;
/** How the machine responds. `sent` is an event without a reply. */
export const HANDLINGS = ['sent', 'now', 'later', 'error'] as const;

export interface Sale {
  readonly type: (typeof HANDLINGS)[number];
  readonly key: string;
  /** Sales with the same key and different variants conflict. */
  readonly variant: number;
}

type TillEvent = Sale | { readonly type: 'respond'; readonly sale: Sale; readonly position: number };
type TillContext = { readonly log: readonly Sale[] };

/** Logs each sale, and responds with its position in the log. */
export const till: Statechart<TillContext, TillEvent> = setup({
  types: {} as { context: TillContext; events: TillEvent },
  actions: {
    log: assign({
      log({ context, event }) {
        const { type, key, variant } = event as Sale;
        return [...context.log, { type, key, variant }];
      },
    }),
  },
}).createMachine({
  id: 'till',
  context: { log: [] },
  on: {
    sent: { actions: 'log' },
    now: { actions: [({ context, event }) => reply(event, context.log.length), 'log'] },
    error: { actions: [({ context, event }) => replyWithError(event, context.log.length), 'log'] },
    later: {
      actions: [
        raise(({ context, event }) => ({ type: 'respond', sale: event, position: context.log.length }), {
          delay: 300,
        }),
        'log',
      ],
    },
    respond: { actions: ({ event }) => reply(event.sale, event.position) },
  },
});
