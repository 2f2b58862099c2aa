import { fromMachine } from 'synod';
import { referenceOf } from 'synod/actor';
import { assign, emit, enqueueActions, raise, setup } from 'xstate';
import { codecs, ledger, timer, vault } from './acceptance-machines.ts';

const module = import.meta.url;

export const ledgers = fromMachine(ledger, { name: 'ledgers', module });
export const supervised = fromMachine(ledger, {
  name: 'supervised',
  module,
  supervision: { restartsMax: 1, backOffMs: 2000 },
  mailboxMax: 3,
});
export const impatient = fromMachine(ledger, { name: 'impatient', module, hungMs: 1500 });
export const timers = fromMachine(timer, { name: 'timers', module });
export const vaults = fromMachine(vault, { name: 'vaults', module, codecs });

export interface BurstInput {
  readonly updates: number;
  readonly bytes?: number;
  /** Whether to count in a single transition, instead of in one transition per number. */
  readonly isOneStep?: boolean;
}

/**
 * Counts up to `updates` one second after `arm`, producing a snapshot and an emitted event for each number.
 */
export const bursts = fromMachine(
  setup({
    types: { input: {} as BurstInput, context: {} as BurstInput & { count: number; padding: unknown } },
    actions: {
      countOn: enqueueActions(({ context: { count, updates, isOneStep }, enqueue, self }) => {
        if (isOneStep && count < updates) enqueue.sendTo(self, { type: 'count' });
      }),
      sendAll: ({ context: { updates, isOneStep }, self }) => {
        for (let sent = 0; sent < (isOneStep ? 1 : updates); sent++)
          referenceOf(self).send({ type: 'count' });
      },
    },
  }).createMachine({
    context: ({ input }) => ({ ...input, count: 0, padding: 'x'.repeat(input.bytes ?? 0) }),
    initial: 'idle',
    states: {
      idle: { on: { arm: 'armed' } },
      armed: { after: { 1000: { target: 'idle', actions: 'sendAll' } } },
    },
    on: {
      count: {
        actions: [
          // The whole padding changes, or subscribers would receive only a small patch. Its key changes too,
          // which saves the search for what two large strings have in common.
          assign(({ context: { count, bytes = 0 } }) => ({
            count: count + 1,
            padding: count % 2 === 0 ? { y: 'y'.repeat(bytes) } : { z: 'z'.repeat(bytes) },
          })),
          emit({ type: 'counted' }),
          'countOn',
        ],
      },
    },
  }),
  { name: 'bursts', module },
);

/**
 * Sends itself an event that throws one second after it starts, by which time its client may have
 * disconnected.
 */
export const fuses = fromMachine(
  setup({ types: { input: {} as 'blow' | 'ignite' } }).createMachine({
    entry: raise(({ event }) => ({ type: event.input }), { delay: 1000 }),
    on: {
      ignite: { actions: ({ self }) => referenceOf(self).send({ type: 'blow' }) },
      blow: {
        actions: () => {
          throw new Error('the fuse has blown');
        },
      },
    },
  }),
  { name: 'fuses', module },
);
