import { idempotencyKey } from 'synod/actor';
import { assign, fromPromise, setup } from 'xstate';

/*
 * The machines whose snapshots are stored in released-data/failed-*.br. Their states, child ids and logic names
 * must not change.
 */

/** Set only by write-failed-data.ts. */
const HAS_BUG = process.env.SYNOD_FORMER_DATA_BUG !== undefined;
const CENTURY_MS = 100 * 365 * 24 * 3_600_000;

function bug(): void {
  // A real stack trace would leak local paths into the data folders.
  if (HAS_BUG) throw Object.assign(new Error('bug'), { stack: 'Error: bug' });
}

export const order = setup({
  types: { input: {} as { isBroken: boolean } | undefined, context: {} as { keys: string[] } },
  actors: {
    pay: fromPromise<string>(async ({ self }) => idempotencyKey(self)),
    ship: fromPromise<string>(({ self }) =>
      HAS_BUG ? new Promise(() => {}) : Promise.resolve(idempotencyKey(self)),
    ),
  },
}).createMachine({
  context: ({ input }) => {
    if (input?.isBroken) bug();
    return { keys: [] };
  },
  initial: 'open',
  on: { throw: { actions: bug } },
  states: {
    open: {
      on: {
        pay: 'paying',
        refund: 'refunding',
        ship: 'shipping',
        wait: 'waiting',
        remind: 'reminding',
        end: 'ended',
      },
    },
    paying: {
      invoke: {
        src: 'pay',
        onDone: {
          target: 'open',
          actions: assign({ keys: ({ context, event }) => [...context.keys, event.output] }),
        },
      },
    },
    refunding: { invoke: { src: 'pay', onDone: { target: 'ended', actions: bug } } },
    shipping: { invoke: { src: 'ship', onDone: 'ended' } },
    waiting: { after: { [CENTURY_MS]: 'ended' } },
    reminding: { after: { 1: { target: 'ended', actions: bug } } },
    ended: { type: 'final' },
  },
});
