import { assign, fromPromise, setup } from '../../../../actors/xstate/library.ts';
import type { Statechart } from '../../../../machines/shared/statechart.ts';
import { idempotencyKey } from '../../../durable/logic/index.ts';

export interface Purchase {
  /** Unique across all timelines. */
  readonly id: string;
  /** How long each promise and the delay take. */
  readonly ms: number;
}

/** Identifies an invocation by the input whose transition has started it. */
export interface Invocation {
  readonly purchase: Purchase;
  readonly cause: 'event' | 'outcome' | 'timer';
  /** The timeline in which the promise resolved or the timer fired. An event exists in only one version. */
  readonly timeline?: number;
}

export interface WalletContext {
  /** Identifies the workload run to the {@link WalletEnvironment}. */
  readonly run: string;
  /** The ids of all purchases, including those that arrived while the wallet was busy. */
  readonly log: readonly string[];
  readonly invocation?: Invocation;
}

export interface WalletEvent {
  readonly type: 'buy';
  readonly purchase: Purchase;
}

/** The world outside the actor system, which a restore does not roll back. */
export interface WalletEnvironment {
  /** The number of restores so far. */
  readonly timeline: number;
  /** Records a run of a promise, and waits for as long as it takes. */
  perform(invocation: Invocation, key: string): Promise<void>;
}

export type Wallet = Statechart<WalletContext, WalletEvent, string>;

/** Creates a machine that invokes a promise after an event, another after its outcome, and a third after a delay. */
export function createWallet(environmentOf: (run: string) => WalletEnvironment): Wallet {
  const input = ({ context }: { readonly context: WalletContext }): WalletContext => ({
    ...context,
    log: [],
  });
  return setup({
    types: {} as { context: WalletContext; events: WalletEvent; input: string },
    actors: {
      service: fromPromise<number, WalletContext>(async ({ input: { run, invocation }, self }) => {
        const { timeline } = environmentOf(run);
        await environmentOf(run).perform(invocation!, idempotencyKey(self));
        return timeline;
      }),
    },
    actions: {
      log: assign({ log: ({ context, event }) => [...context.log, event.purchase.id] }),
      begin: assign({ invocation: ({ event: { purchase } }) => ({ purchase, cause: 'event' as const }) }),
      // A custom action makes its input wait in the stored mailbox, where a backup can find it.
      sideEffect: () => {},
      proceed: assign({
        invocation: ({ context }, next: Omit<Invocation, 'purchase'>) => ({
          ...context.invocation!,
          ...next,
        }),
      }),
    },
    delays: { delivery: ({ context }) => context.invocation!.purchase.ms },
  }).createMachine({
    id: 'wallet',
    context: ({ input }) => ({ run: input, log: [] }),
    initial: 'idle',
    on: { buy: { actions: 'log' } },
    states: {
      idle: { on: { buy: { target: 'charging', actions: ['log', 'begin'] } } },
      charging: {
        invoke: {
          src: 'service',
          input,
          onDone: {
            target: 'shipping',
            actions: [
              'sideEffect',
              {
                type: 'proceed',
                params: ({ event }) => ({ cause: 'outcome', timeline: event.output }),
              },
            ],
          },
        },
      },
      shipping: { invoke: { src: 'service', input, onDone: 'delivering' } },
      delivering: {
        after: {
          delivery: {
            target: 'invoicing',
            actions: [
              'sideEffect',
              {
                type: 'proceed',
                params: ({ context }) => ({ cause: 'timer', timeline: environmentOf(context.run).timeline }),
              },
            ],
          },
        },
      },
      invoicing: { invoke: { src: 'service', input, onDone: 'idle' } },
    },
  });
}
