import type { AnyActorRef, EventObject } from 'xstate';
import { UnrepeatableStepError } from './errors.ts';
import type { Execution } from './execution.ts';
import type { StepsHost } from './host.ts';
import { keyOf, type StepLog } from './step-log.ts';

/**
 * Withdraws the results that have made a function throw, for an operator's retry. Returns false if there are none.
 * @throws UnrepeatableStepError if the function has already reacted to the failure.
 */
export function undoFailure(
  { failures, handled, last, end }: Execution,
  isSkipping: boolean,
  log: StepLog,
  host: StepsHost,
  self: AnyActorRef,
): boolean {
  const endedAt = Math.floor(host.timeMs(self));
  const withdraw = (key: string): void => {
    log.end(key, { status: 'aborted', endedAt });
    log.withdrawn.add(key);
  };
  for (const step of failures)
    if (isSkipping && step.kind !== 'receive') log.end(keyOf(step), { status: 'done', endedAt });
    else withdraw(keyOf(step));
  if (failures.length > 0) return true;
  const event = last?.step.kind === 'receive' ? log.get(last.key)!.output : undefined;
  if (isSkipping && event !== undefined) {
    host.deadLetter(self, event as EventObject, 'threw');
    withdraw(last!.key);
    return true;
  }
  if (handled !== undefined) throw new UnrepeatableStepError(...handled, end!.error);
  return false;
}
