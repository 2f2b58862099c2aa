import type { Clock } from '../../../../actors/core/world.ts';
import type { History } from '../recorder/history.ts';
import type { PaymentRequest, Response } from './payer-machine.ts';

/** One run of an attempt. After a crash, an attempt may run again with the same number. */
export interface AttemptRun {
  readonly key: string;
  readonly attempt: number;
  readonly startMs: number;
  /** When the run settled or was aborted. `Infinity` until then. */
  endMs: number;
}

export interface Payment {
  readonly id: string;
  readonly tenant: string | undefined;
  /** The response to each attempt, and how long it takes. */
  readonly plan: readonly { readonly response: Response; readonly ms: number }[];
  /** How the payer is interrupted if it takes too long, if at all. */
  readonly interruption: 'leave' | 'throw' | 'stop' | undefined;
  readonly runs: AttemptRun[];
  /** The result in the payer's context, or `gone` if it has failed or was stopped. Undefined while it is paying. */
  result?: string | undefined;
}

/** What the retry invariants are checked against. */
export interface Payments {
  readonly payments: readonly Payment[];
  readonly history: Pick<History, 'wasDisruptedBy' | 'mayHaveRestartedInvocationsBy'>;
}

/** Responds to an attempt as planned, and records the run. */
export function respond(
  clock: Clock,
  payment: Payment,
  { key, attempt, signal }: PaymentRequest,
): Promise<string> {
  const run: AttemptRun = { key, attempt, startMs: clock.now(), endMs: Number.POSITIVE_INFINITY };
  payment.runs.push(run);
  const end = (): void => {
    run.endMs = Math.min(run.endMs, clock.now());
  };
  signal.addEventListener('abort', end);
  const { response, ms } = payment.plan[attempt - 1] ?? { response: 'paid', ms: 0 };
  return new Promise((resolve, reject) => {
    // A hanging attempt succeeds once it has been aborted, which must have no effect.
    if (response === 'hang') signal.addEventListener('abort', () => resolve('late'));
    else
      clock.after(ms, () => {
        end();
        (response === 'paid' ? resolve : reject)(`${response} ${attempt}`);
      });
  });
}

/** Returns the number of the attempt that ends a payment if nothing interrupts it. */
export function lastAttemptOf({ plan }: Payment): number {
  return plan.findIndex(({ response }) => response === 'paid' || response === 'declined') + 1 || plan.length;
}
