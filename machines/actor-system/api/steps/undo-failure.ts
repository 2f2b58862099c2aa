import type { EventObject } from 'xstate';
import { uniqueName } from '../../messages/addresses.ts';
import { CalleeGoneError, UnrepeatableStepError } from './errors.ts';
import { Execution } from './execution.ts';
import type { StepsHost } from './host.ts';
import { keyOf, stateOf } from './step-log.ts';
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
  { isSkipping, failedCallees, goneCallees }: NonNullable<StepsHost['retry']>,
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
  const [failed, gone] = [new Set(failedCallees), new Set(goneCallees)];
  const isIn = (names: ReadonlySet<string>, { callee }: StoredStep): boolean =>
    !!callee && names.has(uniqueName(callee));
  const unreceived = [...waiting.keys()]
    .flatMap((key) => log.get(key) ?? [])
    .filter((step) => step.status === 'error' || (stateOf(step) === 'running' && isIn(failed, step)));
  // A call that is about to be cancelled needs no result.
  const isCancelling = log.isCancelling || (host.isCancelQueued && !log.hasCancelled);
  const steps = [...received, ...unreceived];
  const lost = steps.find((step) => isIn(gone, step) && !(isCancelling && step.kept !== 'protected'));
  if (lost !== undefined && !isSkipping) throw new CalleeGoneError(lost);
  for (const step of steps) {
    const key = keyOf(step);
    if (isSkipping && step.kind !== 'receive') {
      if (step.child !== undefined) children.disown(step.child);
      callees.keep(key, waiting.get(key));
      log.end(key, { status: 'done', endedAt: nowMs() });
    } else if (step.status === 'error') {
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
  { failures, handled }: Execution,
  { environment, log }: RunParts,
): Generator<void, StoredStep[]> {
  const earlier = new Set(failures.filter(({ turn }) => turn < (handled?.turn ?? 0)).map(({ key }) => key));
  if (earlier.size > 0) {
    const without = new Execution(environment, log);
    yield* without.catchUp(earlier);
    if (without.end?.status !== 'error' || without.failures.length > failures.length - earlier.size)
      earlier.clear();
  }
  return failures.filter(({ key }) => !earlier.has(key)).map(({ key }) => log.get(key)!);
}
