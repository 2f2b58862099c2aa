import { createMachine, fromPromise } from 'xstate';
import { pause } from '../../../../actors/core/world.ts';
import {
  fromSteps,
  idempotencyKey,
  type StepOptions,
  type Steps,
  withRetry,
} from '../../../../src/durable/logic/index.ts';
import { Ledger } from './ledger.ts';

/** Longer than the time after which a start is stored. */
export const LONG_MS = 1500;

/** Returns the jobs of `Bounds`. Only `errand` finishes, so that retention leaves the others for the checks. */
export function boundedMachines(node: string) {
  function work(id: string, key: string): Promise<void> {
    const ledger = Ledger.current;
    ledger.longStarts.push({ id, key, node, atMs: ledger.clock.now() });
    return pause(ledger.clock, LONG_MS);
  }
  const noteHandled = (): void => Ledger.current.check(false, 'no handler sees an interruption', '');
  const promise = fromPromise<void, string>(({ input, self }) => work(input, idempotencyKey(self)));
  return {
    transfer: fromSteps(({ input, self, step, receive }: Steps<StepOptions>) =>
      step('transfer', (context) => work(self.id, context.idempotencyKey), input)
        .catch(noteHandled)
        .then(() => receive('paid', { type: 'never' })),
    ),
    errand: fromSteps(async ({ input, self, step, call }: Steps<{ hasCallee: boolean }>) => {
      await step('first', (context) => work(self.id, context.idempotencyKey));
      if (input.hasCallee) await call('callee', 'errand', { input: { hasCallee: false } });
      return step('last', () => 'done');
    }),
    payout: createMachine({
      initial: 'paying',
      states: {
        paying: {
          invoke: {
            src: withRetry(promise, { interruptionsMax: 0 }),
            input: ({ self }) => self.id,
            onDone: 'paid',
            onError: { actions: noteHandled },
          },
        },
        paid: {},
      },
    }),
  };
}
