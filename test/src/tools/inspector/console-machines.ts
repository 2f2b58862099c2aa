import { assign, createMachine, fromPromise, setup } from 'xstate';
import { withRetry } from '../../../../src/durable/logic/retry/with-retry.ts';

const DAY_MS = 24 * 60 * 60 * 1000;

export const MARKUP = '<img src=x onerror=alert(1)>';

const dunning = createMachine({
  id: 'dunning',
  initial: 'reminded',
  states: { reminded: { after: { [DAY_MS]: 'warned' } }, warned: {} },
});

function book(): never {
  throw new Error('the ledger rejected the refund');
}

export const subscription = setup({
  actors: {
    dunning,
    notify: withRetry(
      fromPromise(() => Promise.reject(new Error('the mail server is down'))),
      { attemptsMax: 5, backOffMs: DAY_MS },
    ),
  },
  delays: { grace: 7 * DAY_MS },
}).createMachine({
  id: 'subscription',
  context: ({ input }) => ({
    plan: 'team',
    cents: 4900n,
    seats: new Map([['ada', 'owner']]),
    ...(input as object),
  }),
  initial: 'trial',
  on: { changePlan: { actions: assign({ plan: 'enterprise' }) } },
  states: {
    trial: { on: { subscribe: 'paying', 'synod.cancel': 'cancelled' } },
    paying: {
      initial: 'current',
      on: { cancel: 'cancelled', refund: { actions: assign(book) } },
      states: {
        current: { on: { decline: 'overdue' } },
        overdue: {
          invoke: [
            { id: 'dunning', src: 'dunning' },
            { id: 'notify', src: 'notify' },
          ],
          after: { grace: '#subscription.cancelled' },
          on: { pay: 'current' },
        },
      },
    },
    cancelled: { type: 'final' },
  },
});

/** Has markup wherever a user can put text, parallel states, and an inline child machine. */
export const note = createMachine({
  context: ({ input }) => ({ ...(input as object) }),
  type: 'parallel',
  states: {
    left: {
      initial: MARKUP,
      states: {
        [MARKUP]: {
          invoke: {
            id: MARKUP,
            src: createMachine({ id: 'inline', initial: 'waiting', states: { waiting: {} } }),
          },
        },
      },
    },
    right: { initial: 'new', states: { new: { after: { 1: 'idle' } }, idle: {} } },
  },
  on: {
    [MARKUP]: {
      actions: assign(() => {
        throw new Error(MARKUP);
      }),
    },
  },
});

export const attributes = {
  subscription(snapshot: { matches(value: object): boolean }) {
    const isLate = snapshot.matches({ paying: 'overdue' });
    return { isLate, label: isLate ? 'late payer' : undefined };
  },
};
