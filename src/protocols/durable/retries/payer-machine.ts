import type { EventObject } from 'xstate';
import { assign, fromPromise, setup } from '../../../../actors/xstate/library.ts';
import type { Statechart } from '../../../../machines/shared/statechart.ts';
import { attemptOf, idempotencyKey, withRetry } from '../../../durable/logic/index.ts';

/** `concurrencyMax` is below the largest number of shards and executors. */
export const POLICY = {
  attemptsMax: 4,
  backOffMs: 60,
  backOffMsMax: 150,
  timeoutMs: 120,
  concurrencyMax: 2,
} as const;

/** One leaked permit stops a tenant, and the window is longer than most restarts take. */
export const TENANT_LIMITS = { concurrencyMax: 1, rate: { count: 4, perMs: 600 } } as const;

/** How the payment service responds to an attempt. A `declined` payment is not retried. */
export type Response = 'paid' | 'unavailable' | 'declined' | 'hang';

export interface PayerInput {
  /** Identifies the workload run to the {@link PaymentService}. */
  readonly run: string;
  readonly id: string;
  /** The limits apply to each tenant. Payers without one use other logic, which has neither a key nor a rate. */
  readonly tenant: string | undefined;
  /** The payer leaves its state, or throws, if it has no result after this long. */
  readonly patienceMs: number;
  readonly throws: boolean;
}

export interface PayerContext extends PayerInput {
  /** The last response and the number of its attempt, `timeout`, or `gave up`. */
  readonly result?: string;
}

export interface PaymentRequest {
  readonly id: string;
  readonly key: string;
  readonly attempt: number;
  readonly signal: AbortSignal;
}

/** The service outside the actor system. It responds with a string, also when it rejects. */
export type PaymentService = (request: PaymentRequest) => Promise<string>;

export type Payer = Statechart<PayerContext, EventObject, PayerInput>;

/** Creates a machine that makes one payment with retries. */
export function createPayer(serviceOf: (run: string) => PaymentService): Payer {
  const pay = fromPromise<string, PayerInput>(({ input: { run, id }, self, signal }) =>
    serviceOf(run)({ id, key: idempotencyKey(self), attempt: attemptOf(self), signal }),
  );
  const retryIf = (error: unknown): boolean => !String(error).startsWith('declined');
  const settle = { target: '#payer.settled', actions: 'keepResult' } as const;
  const invocation = {
    input: ({ context }: { context: PayerContext }) => context,
    onDone: settle,
    onError: settle,
  };
  return setup({
    types: {} as { context: PayerContext; input: PayerInput; events: EventObject },
    actors: {
      pay: withRetry(pay, { ...POLICY, retryIf }),
      payAsTenant: withRetry(pay, {
        ...POLICY,
        ...TENANT_LIMITS,
        retryIf,
        key: ({ input }) => input.tenant!,
      }),
    },
    actions: {
      keepResult: assign(({ event }) => {
        const { output, error } = event as { readonly output?: string; readonly error?: unknown };
        return { result: output ?? (typeof error === 'string' ? error : 'timeout') };
      }),
    },
    delays: { patience: ({ context }) => context.patienceMs },
  }).createMachine({
    id: 'payer',
    context: ({ input }) => input,
    initial: 'paying',
    states: {
      paying: {
        initial: 'choosing',
        states: {
          choosing: {
            always: [
              { guard: ({ context }) => context.tenant === undefined, target: 'alone' },
              { target: 'asTenant' },
            ],
          },
          alone: { invoke: { src: 'pay', ...invocation } },
          asTenant: { invoke: { src: 'payAsTenant', ...invocation } },
        },
        after: {
          patience: {
            target: 'settled',
            actions: assign(({ context }) => {
              if (context.throws) throw new Error(`planned failure of ${context.id}`);
              return { result: 'gave up' };
            }),
          },
        },
      },
      settled: {},
    },
  });
}
