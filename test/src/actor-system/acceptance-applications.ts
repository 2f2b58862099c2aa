import { fromMachine } from 'synod';
import { assign, emit, enqueueActions, setup } from 'xstate';
import { codecs, ledger, timer, vault } from './acceptance-machines.ts';

const module = import.meta.url;

export const ledgers = fromMachine(ledger, { name: 'ledgers', module });
export const supervised = fromMachine(ledger, {
  name: 'supervised',
  module,
  supervision: { restartsMax: 1, backOffMs: 2000 },
});
export const impatient = fromMachine(ledger, { name: 'impatient', module, hungMs: 1500 });
export const timers = fromMachine(timer, { name: 'timers', module });
export const vaults = fromMachine(vault, { name: 'vaults', module, codecs });

interface BurstInput {
  readonly updates: number;
  readonly bytes?: number;
}

/** One second after `arm` it counts up to `updates`, with a snapshot and an emitted event for each number. */
export const bursts = fromMachine(
  setup({
    types: { input: {} as BurstInput, context: {} as { count: number; updates: number; padding: string } },
  }).createMachine({
    context: ({ input: { updates, bytes = 0 } }) => ({ count: 0, updates, padding: 'x'.repeat(bytes) }),
    initial: 'idle',
    states: {
      idle: { on: { arm: 'armed' } },
      armed: { after: { 1000: { target: 'idle', actions: ({ self }) => self.send({ type: 'count' }) } } },
    },
    on: {
      count: {
        actions: [
          assign({ count: ({ context }) => context.count + 1 }),
          emit({ type: 'counted' }),
          enqueueActions(({ context, enqueue, self }) => {
            if (context.count < context.updates) enqueue.sendTo(self, { type: 'count' });
          }),
        ],
      },
    },
  }),
  { name: 'bursts', module },
);

/** Throws one second after its start, when its client may be gone. */
export const fuses = fromMachine(
  setup({}).createMachine({
    entry: enqueueActions(({ enqueue }) => enqueue.raise({ type: 'blow' }, { delay: 1000 })),
    on: {
      blow: {
        actions: () => {
          throw new Error('the fuse has blown');
        },
      },
    },
  }),
  { name: 'fuses', module },
);
