import type { EventObject } from 'xstate';
import { uniqueName } from '../../messages/addresses.ts';
import { type Call, isProtected } from './call.ts';
import { isAdded } from './changes.ts';
import { CalleeGoneError, UnrepeatableStepError } from './errors.ts';
import type { Execution } from './execution.ts';
import { compensatedAmong } from './handled-failures.ts';
import type { StepsHost } from './host.ts';
import { isInserted } from './insertions.ts';
import { neededCallsOf } from './needed-calls.ts';
import { keyOf, type StepLog, stateOf } from './step-log.ts';
import type { StepsContext, StoredStep } from './types.ts';
import type { Callees } from './work/callees.ts';
import type { StepChildren } from './work/step-children.ts';
import type { RunParts } from './work/step-code.ts';

type Retry = NonNullable<StepsContext['retry']>;

interface RetryParts extends RunParts {
  readonly children: StepChildren;
  readonly callees: Callees;
  /** Set while the operator's call is pending. It resolves early if the function needs an added step before it throws. */
  readonly request: StepsHost['retry'];
  /** Adds a call to the log. */
  register(call: Call): void;
  /** Replaces the execution with one that has not started. */
  restart(): Execution;
}

/**
 * Applies the retry in the log: as long as the function throws after unhandled failures from before that retry, these are
 * withdrawn, and the function runs again from its start.
 * @throws UnrepeatableStepError if the function has already reacted to the failure.
 * @throws CalleeGoneError if a call would have to start its callee again.
 */
export function* applyRetry(loaded: Execution, parts: RetryParts): Generator<void, void> {
  const { log, request } = parts;
  const retry = log.retry!;
  const failed = yield* withRepairedCallees(loaded, retry, parts);
  if (mayThrowLater(failed, log, retry)) return;
  log.retry = undefined;
  const isCovered = (execution: Execution): boolean =>
    execution.end?.status === 'error' && (request !== undefined || hasOldFailures(execution, log, retry));
  if (!isCovered(failed)) return;
  if (failed.ahead.size === 0) {
    // The next execution must find the calls that have waited for an added step.
    if (request === undefined) for (const call of failed.calls) parts.register(call);
    log.thrownOrder = log.get(failed.last?.key ?? '')?.order;
  }
  let execution = failed;
  do {
    const failures = yield* unhandledFailuresOf(execution, parts);
    if (failures.length > 0) undoFailures(execution, failures, request ?? retry, parts);
    else if (!(execution === failed && retry.isSkipping && skipEvent(execution, parts))) break;
    execution = parts.restart();
    yield* execution.catchUp();
    withdrawAborts(failed, execution, log);
  } while (isCovered(execution));
  const { handled, end, errors } = execution;
  const isStuck = execution === failed || (end?.status === 'error' && errors.has(end.error));
  if (request && handled && isStuck)
    throw new UnrepeatableStepError(handled.failed, handled.later, end!.error);
  if (execution === failed) return;
  // An added step may hide further failures.
  if (execution.ahead.size > 0) log.retry = retry;
  // The function had set its only state after the failure.
  if (failed.published && !execution.isBehind) execution.published ??= { state: undefined };
}

/**
 * Keeps a function from compensating for a callee that has been repaired since its failure was stored, as it would after a
 * deploy that adds a `catch`. Returns the execution with which the retry continues.
 */
function* withRepairedCallees(
  loaded: Execution,
  retry: Retry,
  parts: RetryParts,
): Generator<void, Execution> {
  const { log, host } = parts;
  if (log.cancelledAt !== undefined || host.isCancelQueued) return loaded;
  if (retry.repairedCallees === undefined) return loaded;
  const repaired = new Set(retry.repairedCallees);
  const outdated = neededCallsOf(log.steps)
    .filter(({ callee, order = 0 }) => order <= retry.order && repaired.has(uniqueName(callee!)))
    .filter(({ error }) => Object(error).code === 'SYNOD_ACTOR_FAILED');
  const keys = new Set(outdated.map(keyOf));
  const isHandled = loaded.handledFailures.some(({ key }) => keys.has(key));
  // An added step can keep the function from its stored failures. The retry then stays in the log.
  const goesOn = loaded.ahead.size === 0 && loaded.end?.status !== 'error';
  if (keys.size === 0 || !(isHandled || goesOn)) return loaded;
  for (const key of keys) withdraw(key, parts);
  const execution = parts.restart();
  yield* execution.catchUp();
  withdrawAborts(loaded, execution, log);
  return execution;
}

/** A function may throw its failures only after the event that is being repeated, or after an added step. */
function mayThrowLater(execution: Execution, log: StepLog, retry: Retry): boolean {
  if (execution.end !== undefined) return false;
  if (execution.isBehind) return true;
  if (!hasOldFailures(execution, log, retry)) return false;
  return !retry.isSkipping || [...execution.waiting.values()].some(isAdded);
}

function hasOldFailures({ failures }: Execution, log: StepLog, retry: Retry): boolean {
  const isOld = ({ key }: Call): boolean => !isInserted(log.get(key)) && log.get(key)!.order! <= retry.order;
  return failures.length > 0 && failures.every(isOld);
}

function withdraw(key: string, { log, nowMs }: RunParts): void {
  log.end(key, { status: 'aborted', endedAt: nowMs() });
  log.withdrawn.add(key);
}

/** Starts the calls again that the function has aborted only because of a withdrawn failure, such as the deadline of a step. */
function withdrawAborts(failed: Execution, repeated: Execution, log: StepLog): void {
  for (const key of repeated.waiting.keys()) {
    const wasAborted = log.get(key)?.status === 'aborted' && !failed.waiting.has(key);
    if (wasAborted) log.withdrawn.add(key);
  }
}

/** Withdraws the event on which a function has thrown. Returns false if there is none. */
function skipEvent({ last }: Execution, parts: RunParts): boolean {
  const event = last?.step.kind === 'receive' ? parts.log.get(last.key)!.output : undefined;
  if (event === undefined) return false;
  parts.host.deadLetter(parts.scope.self, event as EventObject, 'threw');
  withdraw(last!.key, parts);
  return true;
}

/** Withdraws or skips the failures that a function has received, and those that it has yet to receive. */
function undoFailures(
  execution: Execution,
  received: readonly Call[],
  { isSkipping, failedCallees, goneCallees, repairedCallees }: NonNullable<StepsHost['retry']>,
  parts: RetryParts,
): void {
  const { log, host, children, callees, nowMs } = parts;
  const [failed, gone, repaired] = [new Set(failedCallees), new Set(goneCallees), new Set(repairedCallees)];
  const isIn = (names: ReadonlySet<string>, { callee }: StoredStep): boolean =>
    !!callee && names.has(uniqueName(callee));
  const hasFailed = (step: StoredStep | undefined): boolean =>
    step?.status === 'error' || (stateOf(step) === 'running' && isIn(failed, step!));
  const calls = [
    ...received,
    ...[...execution.waiting.values()].filter(({ key }) => hasFailed(log.get(key))),
  ];
  const isCancelled = (call: Call): boolean =>
    (log.cancelledAt !== undefined || host.isCancelQueued) &&
    call.turn < execution.cancelledTurn &&
    !isProtected(call);
  const lost = calls.find((call) => isIn(gone, log.get(call.key)!) && !isCancelled(call));
  if (lost !== undefined && !isSkipping) throw new CalleeGoneError(log.get(lost.key)!);
  // Behind the cancellation, the calls that follow a repeated step would count as the cleanup.
  if (
    execution.isCancelled &&
    received.some((call) => call.turn < execution.cancelledTurn && isProtected(call))
  )
    log.postponeCancellation((step) => children.unusedIdFor(step, log.running));
  for (const call of calls) {
    const [{ key }, { kind, child, status, error }] = [call, log.get(call.key)!];
    const isRepaired =
      isIn(repaired, log.get(key)!) && (status === 'running' || Object(error).code === 'SYNOD_ACTOR_FAILED');
    if (execution.isCancelled && log.hasCancelled && isCancelled(call)) {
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
      log.end(key, { status: 'done', endedAt: nowMs(), isSkipped: true });
    } else if (status === 'error') {
      withdraw(key, parts);
    }
  }
}

/** Returns the failures that the function has received since its last call, and has not compensated for. */
function* unhandledFailuresOf(execution: Execution, parts: RunParts): Generator<void, Call[]> {
  const compensated = yield* compensatedAmong(execution.failures, execution, parts);
  return execution.failures.filter(({ key }) => !compensated.has(key));
}
