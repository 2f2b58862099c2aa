import type { AnyActorRef } from 'xstate';
import { derivedRandom } from '../../../../actors/hosts/simulated/seed.ts';
import { doubledMs } from '../../../../actors/support/back-off.ts';
import { scheduleTimer } from '../../../../actors/xstate/actors.ts';
import { idempotencyKey } from '../gated-machine.ts';
import type { RetryPolicy } from './policy.ts';
import type { RetryProgress } from './progress.ts';
import { BACK_OFF_ENDED } from './progress.ts';

export function beginBackOff(
  self: AnyActorRef,
  { attempt, backOffMs }: RetryProgress,
  policy: RetryPolicy,
): void {
  const delayMs = backOffMs ?? backOffAfter(policy, idempotencyKey(self), attempt - 1);
  scheduleTimer(self, self, BACK_OFF_ENDED, delayMs, BACK_OFF_ENDED.type);
}

/**
 * Returns the wait after a failed attempt. The jitter is derived from the idempotency key, so that it differs
 * between invocations, and a seeded simulation stays deterministic.
 */
export function backOffAfter({ backOffMs, backOffMsMax }: RetryPolicy, key: string, attempt: number): number {
  // The doubling overflows after 1,024 attempts, and 0 times Infinity is NaN.
  const fullMs = doubledMs(backOffMs, attempt - 1, backOffMsMax);
  return (fullMs * (1 + derivedRandom(attempt, key).next())) / 2;
}
