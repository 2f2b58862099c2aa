import { idempotencyKey } from 'synod/actor';
import type { TestSystemOptions } from 'synod/testing';
import { assign, fromPromise, type PromiseActorLogic, type SnapshotFrom, setup } from 'xstate';

type Charge = PromiseActorLogic<string>;

export const DAY_MS = 24 * 60 * 60 * 1000;

/** Returns logic for `charge` that calls a function with the idempotency key. */
export function charging(pay: (key: string, signal: AbortSignal) => string | Promise<string>): Charge {
  return fromPromise(async ({ self, signal }) => pay(idempotencyKey(self), signal));
}

/** An order that expires unless it is paid within 30 days, and closes a day after it is paid. */
export const order = setup({
  types: { context: {} as { receipt?: string; paidAtMs?: number }, events: {} as { type: 'pay' } },
  actors: { charge: charging(() => 'real') },
  actions: { notify: () => {} },
}).createMachine({
  context: {},
  initial: 'open',
  states: {
    open: { on: { pay: 'paying' }, after: { [30 * DAY_MS]: 'expired' } },
    paying: {
      invoke: {
        src: 'charge',
        onDone: {
          target: 'paid',
          actions: assign(({ event }) => ({ receipt: event.output, paidAtMs: Date.now() })),
        },
      },
    },
    paid: { entry: 'notify', after: { [DAY_MS]: 'closed' } },
    expired: { type: 'final' },
    closed: { type: 'final' },
  },
  output: ({ context }) => context.receipt,
});

/** Returns options for a system of orders that are paid through `charge`. */
export function paidBy(charge: Charge): TestSystemOptions<{ order: typeof order }> {
  return { machines: { order }, provide: { order: { actors: { charge } } } };
}

export function isPaid(snapshot: SnapshotFrom<typeof order>): boolean {
  return snapshot.matches('paid');
}
