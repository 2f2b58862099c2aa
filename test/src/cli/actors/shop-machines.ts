import { appendFileSync } from 'node:fs';
import { assign, fromPromise, setup } from 'xstate';

export interface Config {
  readonly isFixed?: boolean;
  /** A file that gets one line for each payment. It does not ignore a repeated payment. */
  readonly ledger?: string;
}

/** Unless the bug is fixed, an order with a coupon fails after it has been charged. */
export const order = setup({
  types: { input: {} as { id: string; coupon?: string }, context: {} as { id: string; coupon?: string } },
  actors: { charge: fromPromise<void, string>(async () => {}) },
  actions: {
    printReceipt: ({ context }) => {
      if (context.coupon !== undefined) throw new TypeError(`unknown coupon ${context.coupon}`);
    },
  },
}).createMachine({
  context: ({ input }) => input,
  initial: 'paying',
  states: {
    paying: {
      invoke: {
        id: 'charge',
        src: 'charge',
        input: ({ context }) => context.id,
        onDone: { target: 'paid', actions: 'printReceipt' },
      },
    },
    paid: { type: 'final' },
  },
});

export const note = setup({}).createMachine({
  context: { value: undefined as unknown },
  initial: 'open',
  on: {
    set: { actions: assign({ value: ({ event }) => event.value }) },
    throwUndefined: {
      actions: () => {
        throw undefined;
      },
    },
    throw: {
      actions: ({ event }) => {
        throw Object.assign(new Error(event.message), event.code && { code: event.code });
      },
    },
  },
  states: {
    open: {
      initial: 'draft',
      states: { draft: {} },
      on: { file: 'filed', 'synod.cancel': 'filed' },
      after: { 86400000: 'filed' },
    },
    filed: {},
  },
});

export function provide({ isFixed = false, ledger }: Config = {}) {
  const charge = fromPromise<void, string>(async ({ input }) => {
    if (ledger !== undefined) appendFileSync(ledger, `${input}\n`);
  });
  return { order: { actors: { charge }, actions: isFixed ? { printReceipt: () => {} } : {} } };
}

export const attributes = {
  note: ({ context: { value } }: { readonly context: Readonly<Record<string, unknown>> }) => ({
    value: value instanceof Map ? undefined : (value as string | number | boolean | undefined),
    kind: 'note',
  }),
};
