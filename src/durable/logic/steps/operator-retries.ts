import type { AnyActorRef, EventObject } from 'xstate';
import { uniqueName } from '../../messages/addresses.ts';
import type { Call } from './call.ts';
import { isProtected } from './call.ts';
import { waitsForAdded } from './changes.ts';
import { CalleeGoneError, RequestInDoubtError, UnrepeatableStepError } from './errors.ts';
import type { Environment, Execution } from './execution.ts';
import { compensatedAmong } from './handled-failures.ts';
import type { StepsHost } from './host.ts';
import { isInserted } from './insertions.ts';
import { neededCallsOf } from './needed-calls.ts';
import { keyOf, type StepLog, thrownReceiveOf } from './step-log.ts';
import type { StepRegistrar } from './step-registrar.ts';
import type { LoggedStep } from './step-states.ts';
import { isOpen, isRunning } from './step-states.ts';
import type { StepsContext, StoredStep } from './types.ts';
import type { Callees } from './work/callees.ts';
import type { StepChildren } from './work/step-children.ts';

type StoredRetry = NonNullable<StepsContext['retry']>;
/** Set while the operator's call is pending. That resolves early if the function needs an added step before it throws. */
type RetryRequest = StepsHost['retry'];
/** Replaces the run's execution with one that has not started. */
type Restart = () => Execution;

interface OperatorRetriesOptions {
  readonly self: AnyActorRef;
  readonly host: StepsHost;
  readonly environment: Environment;
  readonly log: StepLog;
  readonly children: StepChildren;
  readonly callees: Callees;
  readonly registrar: StepRegistrar;
  readonly nowMs: () => number;
}

/** Applies an operator's retry to a function that has failed. */
export class OperatorRetries {
  readonly #self: AnyActorRef;
  readonly #host: StepsHost;
  readonly #environment: Environment;
  readonly #log: StepLog;
  readonly #children: StepChildren;
  readonly #callees: Callees;
  readonly #registrar: StepRegistrar;
  readonly #nowMs: () => number;

  constructor(options: OperatorRetriesOptions) {
    this.#self = options.self;
    this.#host = options.host;
    this.#environment = options.environment;
    this.#log = options.log;
    this.#children = options.children;
    this.#callees = options.callees;
    this.#registrar = options.registrar;
    this.#nowMs = options.nowMs;
  }

  /** Stores a retry in the log, where it stays until the function has reached its failure. */
  store({ isSkipping, repairedCallees = [] }: NonNullable<RetryRequest>): void {
    this.#log.retry = {
      isSkipping,
      order: this.#log.lastOrder,
      ...(repairedCallees.length > 0 && { repairedCallees }),
    };
  }

  /**
   * As long as the function throws after unhandled failures from before the retry, withdraws these, and runs the function
   * again from its start.
   * @throws UnrepeatableStepError if the function has already reacted to the failure.
   * @throws CalleeGoneError if a call would have to start its callee again.
   * @throws RequestInDoubtError if a request could take effect twice.
   */
  *apply(
    loaded: Execution,
    retry: StoredRetry,
    request: RetryRequest,
    restart: Restart,
  ): Generator<void, void> {
    if (request?.isSkipping && this.#skipThrownEvent()) {
      this.#log.retry = undefined;
      this.#withdrawRepairedCalls(loaded, retry);
      const execution = yield* this.#runAgain(loaded, restart);
      // The function had set its only state after the event.
      if (loaded.published && !execution.isBehind) execution.published ??= { state: undefined };
      return;
    }
    const failed = this.#withdrawRepairedCalls(loaded, retry)
      ? yield* this.#runAgain(loaded, restart)
      : loaded;
    if (this.#mayThrowLater(failed, retry)) return;
    this.#log.retry = undefined;
    if (!this.#covers(failed, retry, request)) return;
    if (failed.ahead.size === 0) {
      // The next execution must find the calls that have waited for an added step.
      if (request === undefined) for (const call of failed.calls) this.#registrar.register(call, failed);
      this.#log.thrownOrder = this.#log.get(failed.last?.key ?? '')?.order;
    }
    const execution = yield* this.#runPastFailures(failed, retry, request, restart);
    const { handled, end } = execution;
    const isStuck = execution === failed || execution.hasRethrown;
    if (request && handled && isStuck)
      throw new UnrepeatableStepError(handled.failed, handled.later, end?.error);
    if (execution === failed) return;
    // An added step may hide further failures.
    if (execution.ahead.size > 0) this.#log.retry = retry;
    // The function had set its only state after the failure.
    if (failed.published && !execution.isBehind) execution.published ??= { state: undefined };
  }

  /** Each undone failure may reveal another. Returns the last execution, which is `failed` if there was nothing to undo. */
  *#runPastFailures(
    failed: Execution,
    retry: StoredRetry,
    request: RetryRequest,
    restart: Restart,
  ): Generator<void, Execution> {
    let execution = failed;
    do {
      const failures = yield* this.#unhandledFailuresOf(execution);
      const maySkipEvent = execution === failed && retry.isSkipping;
      if (failures.length > 0) this.#undoFailures(execution, failures, request ?? retry);
      else if (!maySkipEvent || !this.#skipEvent(execution)) break;
      execution = yield* this.#runAgain(failed, restart);
    } while (this.#covers(execution, retry, request));
    return execution;
  }

  get #hasCancellation(): boolean {
    return this.#log.cancelledAt !== undefined || this.#host.isCancelQueued;
  }

  /** Returns whether an execution has thrown an error to which the retry applies. */
  #covers(execution: Execution, retry: StoredRetry, request: RetryRequest): boolean {
    if (execution.end?.status !== 'error') return false;
    return request !== undefined || this.#hasOldFailures(execution, retry);
  }

  /**
   * Keeps a function from compensating for a callee that has been repaired since its failure was stored, as it would after a
   * deploy that adds a `catch`. Returns whether the function has to run again.
   */
  #withdrawRepairedCalls(loaded: Execution, retry: StoredRetry): boolean {
    if (this.#hasCancellation || retry.repairedCallees === undefined) return false;
    const repaired = new Set(retry.repairedCallees);
    const outdated = neededCallsOf(this.#log.steps)
      .filter(({ callee, order = 0 }) => order <= retry.order && repaired.has(uniqueName(callee)))
      .filter(hasFailureOfCallee);
    const keys = new Set(outdated.map(keyOf));
    const isHandled = loaded.handledFailures.some(({ key }) => keys.has(key));
    // An added step can keep the function from its stored failures. The retry then stays in the log.
    const goesOn = loaded.ahead.size === 0 && loaded.end?.status !== 'error';
    if (!isHandled && !goesOn) return false;
    for (const key of keys) this.#withdraw(key);
    return keys.size > 0;
  }

  /** A function may throw its failures only after the event that is being repeated, or after an added step. */
  #mayThrowLater(execution: Execution, retry: StoredRetry): boolean {
    if (execution.end !== undefined) return false;
    if (execution.isBehind) return true;
    if (!this.#hasOldFailures(execution, retry)) return false;
    return !retry.isSkipping || waitsForAdded(execution);
  }

  #hasOldFailures({ failures }: Execution, retry: StoredRetry): boolean {
    const isOld = ({ key }: Call): boolean => {
      const step = this.#log.stepOf(key);
      const { order = Number.POSITIVE_INFINITY } = step;
      return order <= retry.order && !isInserted(step);
    };
    return failures.length > 0 && failures.every(isOld);
  }

  /** Returns the failures that the function has received since its last call, and has not compensated for. */
  *#unhandledFailuresOf(execution: Execution): Generator<void, Call[]> {
    const compensated = yield* compensatedAmong(execution.failures, execution, this.#environment, this.#log);
    return execution.failures.filter(({ key }) => !compensated.has(key));
  }

  *#runAgain(failed: Execution, restart: Restart): Generator<void, Execution> {
    const execution = restart();
    yield* execution.catchUp();
    // A call that was aborted only because of a withdrawn failure starts again too, such as the deadline of a step.
    for (const key of execution.waiting.keys()) {
      const wasAborted = this.#log.get(key)?.status === 'aborted' && !failed.waiting.has(key);
      if (wasAborted) this.#log.withdrawn.add(key);
    }
    return execution;
  }

  /** Withdraws or skips the failures that a function has received, and those that it has yet to receive. */
  #undoFailures(execution: Execution, received: readonly Call[], request: NonNullable<RetryRequest>): void {
    const calls = [...received, ...this.#unreceivedFailuresOf(execution, new Set(request.failedCallees))];
    const precedesCancellation = (call: Call): boolean => call.turn < execution.cancelledTurn;
    const isCancelled = (call: Call): boolean =>
      this.#hasCancellation && precedesCancellation(call) && !isProtected(call);
    if (!request.isSkipping)
      this.#checkRepeatable(
        calls.filter((call) => !isCancelled(call)),
        new Set(request.goneCallees),
      );
    // Behind the cancellation, the calls that follow a repeated step would count as the cleanup.
    if (execution.isCancelled && received.filter(precedesCancellation).some(isProtected))
      this.#log.postponeCancellation((step) => this.#children.unusedIdFor(step, this.#log.openKeys));
    const hasSeenCancellation = execution.isCancelled && this.#log.hasCancelled;
    const repaired = new Set(request.repairedCallees);
    for (const call of calls) {
      const step = this.#log.stepOf(call.key);
      if (hasSeenCancellation && isCancelled(call)) this.#addToCancellation(call.key);
      else if (request.isSkipping && isSkippable(step, repaired)) this.#skip(call);
      else if (step.status === 'error') this.#withdraw(call.key);
    }
  }

  #unreceivedFailuresOf({ waiting }: Execution, failedCallees: ReadonlySet<string>): Call[] {
    return [...waiting.values()].filter(({ key }) => {
      const step = this.#log.get(key);
      return isRunning(step) ? hasCalleeAmong(failedCallees, step) : step?.status === 'error';
    });
  }

  #checkRepeatable(calls: readonly Call[], gone: ReadonlySet<string>): void {
    for (const { key, step } of calls) {
      const { callee, error } = this.#log.stepOf(key);
      if (step.kind === 'request' && Object(error).mayStillReply) throw new RequestInDoubtError(step);
      if (callee !== undefined && gone.has(uniqueName(callee))) throw new CalleeGoneError(step, callee);
    }
  }

  #withdraw(key: string): void {
    this.#log.end(key, { status: 'aborted', endedAt: this.#nowMs() });
    this.#log.withdrawn.add(key);
  }

  /** The work from before a cancellation must neither run again nor lead to more. */
  #addToCancellation(key: string): void {
    const { error } = this.#log.stepOf(key);
    const order = Math.floor(this.#log.lastOrder) + 1;
    this.#log.end(key, { status: 'cancelled', outcome: 'unknown', error, endedAt: this.#nowMs(), order });
  }

  #skip(call: Call): void {
    const step = this.#log.stepOf(call.key);
    if (isOpen(step)) {
      this.#children.disown(step.child);
      this.#callees.keep(call.key, call);
    }
    this.#log.end(call.key, { status: 'done', endedAt: this.#nowMs(), isSkipped: true });
  }

  /** Withdraws the event that has failed the actor, even if the code no longer throws on it. Returns false if there is none. */
  #skipThrownEvent(): boolean {
    const step = thrownReceiveOf(this.#log);
    if (step === undefined) return false;
    this.#host.freeKey(this.#log.thrownEvent?.keyAddress);
    this.#log.thrownEvent = undefined;
    this.#withdraw(keyOf(step));
    return true;
  }

  /** Withdraws the event on which a function throws, although that is no `thrownEvent`. Returns false if there is none. */
  #skipEvent({ last }: Execution): boolean {
    if (last?.step.kind !== 'receive') return false;
    const event = this.#log.stepOf(last.key).output;
    if (event === undefined) return false;
    this.#host.deadLetter(this.#self, event as EventObject, 'threw');
    this.#withdraw(last.key);
    return true;
  }
}

/** A failed `receive` waits for another event instead, and the call of a repaired callee for its output. */
function isSkippable(step: LoggedStep, repaired: ReadonlySet<string>): boolean {
  if (step.kind === 'receive') return false;
  const dependsOnCallee = isOpen(step) || hasFailureOfCallee(step);
  return !(dependsOnCallee && hasCalleeAmong(repaired, step));
}

function hasCalleeAmong(names: ReadonlySet<string>, { callee }: LoggedStep): boolean {
  return callee !== undefined && names.has(uniqueName(callee));
}

function hasFailureOfCallee({ error }: StoredStep): boolean {
  return Object(error).code === 'SYNOD_ACTOR_FAILED';
}
