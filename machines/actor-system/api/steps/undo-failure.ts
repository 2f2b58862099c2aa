import type { EventObject } from 'xstate';
import { uniqueName } from '../../messages/addresses.ts';
import { type Call, isProtected } from './call.ts';
import { CalleeGoneError, UnrepeatableStepError } from './errors.ts';
import { Execution } from './execution.ts';
import type { StepsHost } from './host.ts';
import { stateOf } from './step-log.ts';
import type { StoredStep } from './types.ts';
import type { Callees } from './work/callees.ts';
import type { StepChildren } from './work/step-children.ts';
import type { RunParts } from './work/step-code.ts';

/**
 * Withdraws the results that have made a function throw, and those that have failed with them, for an operator's retry.
 * Returns false if there are none.
 * @throws UnrepeatableStepError if the function has already reacted to the failure.
 * @throws CalleeGoneError if a call would have to start its callee again.
 */
export function* undoFailure(
  execution: Execution,
  { isSkipping, failedCallees, goneCallees, repairedCallees }: NonNullable<StepsHost['retry']>,
  parts: RunParts & { readonly children: StepChildren; readonly callees: Callees },
): Generator<void, boolean> {
  const { log, host, scope, children, callees, nowMs } = parts;
  const { handled, last, end, waiting } = execution;
  const withdraw = (key: string): void => {
    log.end(key, { status: 'aborted', endedAt: nowMs() });
    log.withdrawn.add(key);
  };
  const received = yield* unhandledFailuresOf(execution, parts);
  if (received.length === 0) {
    const event = last?.step.kind === 'receive' ? log.get(last.key)!.output : undefined;
    if (isSkipping && event !== undefined) {
      host.deadLetter(scope.self, event as EventObject, 'threw');
      withdraw(last!.key);
      return true;
    }
    if (handled !== undefined) throw new UnrepeatableStepError(handled.failed, handled.later, end!.error);
    return false;
  }
  const [failed, gone, repaired] = [new Set(failedCallees), new Set(goneCallees), new Set(repairedCallees)];
  const isIn = (names: ReadonlySet<string>, { callee }: StoredStep): boolean =>
    !!callee && names.has(uniqueName(callee));
  const hasFailed = (step: StoredStep | undefined): boolean =>
    step?.status === 'error' || (stateOf(step) === 'running' && isIn(failed, step!));
  const calls = [...received, ...[...waiting.values()].filter(({ key }) => hasFailed(log.get(key)))];
  const isCancelled = (call: Call): boolean =>
    (log.cancelledAt !== undefined || host.isCancelQueued) &&
    call.turn < execution.cancelledTurn &&
    !isProtected(call);
  const lost = calls.find((call) => isIn(gone, log.get(call.key)!) && !isCancelled(call));
  if (lost !== undefined && !isSkipping) throw new CalleeGoneError(log.get(lost.key)!);
  for (const call of calls) {
    const [{ key }, { kind, child, status, error }] = [call, log.get(call.key)!];
    const isRepaired =
      isIn(repaired, log.get(key)!) && (status === 'running' || Object(error).code === 'SYNOD_ACTOR_FAILED');
    if (execution.isCancelled && isCancelled(call)) {
      // The work from before the cancellation must neither run again nor lead to more.
      log.end(key, {
        status: 'cancelled',
        outcome: 'unknown',
        error,
        endedAt: nowMs(),
        order: Math.floor(log.lastOrder) + 1,
      });
    } else if (isSkipping && kind !== 'receive' && !isRepaired) {
      if (child !== undefined) {
        children.disown(child);
        callees.keep(key, call);
      }
      log.end(key, { status: 'done', endedAt: nowMs() });
    } else if (status === 'error') {
      withdraw(key);
    }
  }
  return true;
}

/**
 * Returns the failures that the function has received since its last call. While it compensates for a rejected `Promise.all`,
 * further members of that may fail. These count as handled, which shows in that the function throws without them too.
 */
function* unhandledFailuresOf(
  { failures, handled, waiting }: Execution,
  { environment, log }: RunParts,
): Generator<void, Call[]> {
  const earlier = new Set(failures.filter(({ turn }) => turn < (handled?.turn ?? 0)).map(({ key }) => key));
  if (earlier.size > 0) {
    const without = new Execution(environment, log);
    yield* without.catchUp(new Set([...earlier, ...waiting.keys()]));
    if (without.end?.status !== 'error') earlier.clear();
  }
  return failures.filter(({ key }) => !earlier.has(key));
}
