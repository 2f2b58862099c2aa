import type { AnyActorRef } from 'xstate';
import { isSynodError } from '../../../../actors/support/errors.ts';
import type { StepOutcome } from '../actor-errors.ts';
import { isFailureToStore } from '../actor-errors.ts';
import { isProtected } from './call.ts';
import { isWait } from './definition.ts';
import { BlockedCancellationError } from './errors.ts';
import type { StepsHost } from './host.ts';
import { isInserted, isOpenInsertion } from './insertions.ts';
import type { Progress } from './progress.ts';
import type { StepLog } from './step-log.ts';
import type { OpenStep, RunningStep } from './step-states.ts';
import { isOpen, isOpenEnded, isRunning } from './step-states.ts';
import type { StoredStep } from './types.ts';
import type { Callees } from './work/callees.ts';
import type { StepChildren } from './work/step-children.ts';

/** What is stored about the end of a step. */
export type Ending = Pick<
  StoredStep,
  'status' | 'output' | 'error' | 'idempotencyKey' | 'attempts' | 'interruptions' | 'lastError'
>;

interface CancellationOptions {
  readonly self: AnyActorRef;
  readonly host: StepsHost;
  readonly log: StepLog;
  readonly children: StepChildren;
  readonly callees: Callees;
  readonly progress: Progress;
  readonly nowMs: () => number;
}

/**
 * Cancels a function so that its cleanup waits for its work.
 *
 * 1. It interrupts all steps, except for the protected ones, which run to their end.
 * 2. A step that has ended or is lost becomes `withheld`: it gets an `outcome`, but keeps the status `running`. The function
 *    therefore sees nothing yet, even after a crash.
 * 3. When the last has ended, all become `cancelled` at one position among the results. At that position, every execution
 *    aborts the function's signal.
 */
export class Cancellation {
  readonly #self: AnyActorRef;
  readonly #host: StepsHost;
  readonly #log: StepLog;
  readonly #children: StepChildren;
  readonly #callees: Callees;
  readonly #progress: Progress;
  readonly #nowMs: () => number;
  /** The keys of the interrupted steps whose code or callee has yet to end, and of the protected ones that are running. */
  readonly #busy = new Set<string>();
  readonly #protected = new Set<string>();
  /** Whether a result may have been withheld since the last check for those of protected steps. A load may find some. */
  #mayHaveWithheld = true;
  /** Whether every open step has been visited, after which only the changed ones need to be. */
  #hasVisitedAll = false;

  constructor(options: CancellationOptions) {
    this.#self = options.self;
    this.#host = options.host;
    this.#log = options.log;
    this.#children = options.children;
    this.#callees = options.callees;
    this.#progress = options.progress;
    this.#nowMs = options.nowMs;
  }

  /** Stores the cancellation, and passes it on to the callees, even if the function is about to fail. */
  request(): void {
    if (this.#log.cancelledAt !== undefined) return;
    this.#log.cancelledAt = this.#nowMs();
    this.#host.hasCancelled = true;
    this.#callees.release('cancelled');
    for (const call of this.#progress.execution.waiting.values()) {
      const step = this.#log.get(call.key);
      if (!isOpen(step) || step.callee === undefined) continue;
      if (!isProtected(call) && !isInserted(step)) this.#children.interrupt(step.child);
    }
  }

  /** Interrupts the pending calls. Returns whether the function can then continue. */
  advance(): boolean {
    if (!this.#log.isCancelling) return false;
    this.#interruptAll();
    if (this.#progress.isBehind) return this.#passInsertions();
    if (this.#busy.size > 0) return false;
    if (this.#passProtectedResults()) return true;
    if (this.#protected.size > 0) return false;
    return this.#rejectAll();
  }

  /** Keeps the result of a step from the function, and returns true, if a cancellation is waiting for the step. */
  withholds(key: string, ending: Ending, isInDoubt: boolean): boolean {
    if (!this.#log.isCancelling) return false;
    const step = this.#log.openStepOf(key);
    if (isInserted(step)) return false;
    const wasProtected = this.#protected.delete(key);
    const isNextResult = this.#busy.size === 0 && !this.#mayHaveWithheld;
    // Protected steps may depend on each other, as a request does on the sleep that is its deadline.
    if (wasProtected && isNextResult && !this.#children.isInterrupted(step.child)) return false;
    this.#mayHaveWithheld = true;
    const { status, ...result } = ending;
    // This error is no result. It only says that the callee ignores the cancellation.
    const isIgnored = step.kind === 'call' && codeOf(result.error) === 'SYNOD_UNHANDLED_REQUEST';
    this.#withhold(key, outcomeOf(step, ending, isInDoubt), isIgnored ? {} : result);
    return true;
  }

  #interruptAll(): void {
    const { execution, isBehind } = this.#progress;
    const keys = this.#hasVisitedAll ? execution.changed : [...this.#log.openKeys.values()];
    for (const key of keys) this.#visit(key);
    // The steps that a deploy has inserted are spared until the function has caught up, and need another visit then.
    this.#hasVisitedAll = !isBehind;
  }

  /**
   * Gives the function the withheld results of its protected steps, and returns whether there were any. It continues after
   * them, and the cancellation rejects the calls that it makes next.
   */
  #passProtectedResults(): boolean {
    // A search for each result of many protected steps would take quadratic time.
    if (this.#protected.size > 0 && !this.#mayHaveWithheld) return false;
    this.#mayHaveWithheld = false;
    const calls = [...this.#progress.execution.waiting.values()];
    const completed = calls.filter((call) => isProtected(call) && hasRunToEnd(this.#log.stepOf(call.key)));
    for (const { key } of completed) {
      const { outcome, error } = this.#log.stepOf(key);
      const status = outcome === 'succeeded' ? 'done' : 'error';
      this.#progress.execution.store(key, {
        endedAt: this.#nowMs(),
        ...(error !== undefined && { error }),
        status,
      });
    }
    return completed.length > 0;
  }

  /** Turns the withheld steps into `cancelled` ones, which the function receives together. Returns whether there were any. */
  #rejectAll(): boolean {
    const calls = [...this.#progress.execution.waiting.values()];
    this.#callees.release('cancelled');
    for (const { key } of calls) {
      const { outcome = 'unknown', error } = this.#log.stepOf(key);
      this.#progress.execution.store(key, {
        endedAt: this.#nowMs(),
        ...(error !== undefined && { error }),
        status: 'cancelled',
        outcome,
      });
    }
    return calls.length > 0;
  }

  /**
   * A cleanup knows only of the steps that the function has reached, so the inserted calls before stored work have to end
   * first. Returns whether the function can continue.
   * @throws BlockedCancellationError if these calls may never end.
   */
  #passInsertions(): boolean {
    const { execution } = this.#progress;
    const inserted = [...execution.waiting.values()].filter(({ key }) => isOpenInsertion(this.#log.get(key)));
    if (inserted.every(isProtected) || execution.ahead.size === 0) return false;
    const work = [...execution.ahead]
      .map((key) => this.#log.get(key))
      .find((step) => step && !isWait(step.kind));
    if (work === undefined) {
      for (const key of execution.ahead) {
        if (this.#log.get(key)?.status === 'running')
          this.#log.end(key, { status: 'aborted', endedAt: this.#nowMs() });
        this.#log.detach(key);
      }
      execution.ahead.clear();
      return true;
    }
    if (!inserted.every(({ key }) => isOpenEnded(this.#log.stepOf(key)))) return false;
    throw new BlockedCancellationError(this.#host.nameOf(this.#self), inserted[0]!.step, work);
  }

  /** Interrupts a running step, unless it is protected, and notes whether the cancellation has to wait for it. */
  #visit(key: string): void {
    const step = this.#log.get(key);
    const call = this.#progress.execution.waiting.get(key);
    if (call === undefined || !isRunning(step)) {
      this.#busy.delete(key);
      this.#protected.delete(key);
      return;
    }
    if (isInserted(step)) return;
    if (isProtected(call)) {
      this.#protected.add(key);
      return;
    }
    const outcome = this.#interrupt(step);
    if (outcome === undefined) this.#busy.add(key);
    else this.#withhold(key, outcome, {});
  }

  /** Returns undefined if the step has yet to end. */
  #interrupt({ kind, child, dueAt }: RunningStep): StepOutcome | undefined {
    const isSentMessage = !isWait(kind) && dueAt !== undefined;
    return isSentMessage ? 'succeeded' : this.#children.interrupt(child);
  }

  /**
   * Makes a step `withheld` by storing its outcome. The log then stops its child, which gives up its permit or its place in a queue.
   * @param seen The outcome of the step since it last started.
   */
  #withhold(key: string, seen: StepOutcome, result: Omit<Ending, 'status'>): void {
    const step = this.#log.openStepOf(key);
    const ended = { ...step, ...result };
    const { retry, interruptions } = this.#children.get(step.child)?.getSnapshot() ?? {};
    // A step that is waiting for its next attempt has no other error than that of the last one.
    const lacksError = seen !== 'succeeded' && ended.error === undefined;
    const lastError = lacksError ? retry?.lastError : undefined;
    this.#log.set(key, {
      ...ended,
      ...(interruptions && { interruptions }),
      ...(lastError && { error: lastError }),
      outcome: overallOutcomeOf(step, seen),
      ...(this.#children.isInterrupted(step.child) && { isInterrupted: true }),
    });
    this.#busy.delete(key);
  }
}

function outcomeOf({ kind }: OpenStep, { status, error }: Ending, isInDoubt: boolean): StepOutcome {
  if (status === 'done') return 'succeeded';
  const hasFailed = kind === 'call' ? isEndOfCallee(error) : !isInDoubt;
  return hasFailed ? 'failed' : 'unknown';
}

/** Allows for an operator's retry, because the log does not say how far the step had come before that. */
function overallOutcomeOf({ idempotencyKey, callee }: OpenStep, seen: StepOutcome): StepOutcome {
  if (seen === 'succeeded') return seen;
  // Only a repeated step has a stored key, and only a repeated call has a callee before it starts.
  if (idempotencyKey !== undefined) return 'unknown';
  return seen === 'notStarted' && callee !== undefined ? 'unknown' : seen;
}

/** A deploy can protect a step after it was interrupted. */
function hasRunToEnd({ outcome, error, isInterrupted }: StoredStep): boolean {
  return outcome === 'succeeded' || (error !== undefined && !isInterrupted);
}

function isEndOfCallee(error: unknown): boolean {
  if (codeOf(error) === 'SYNOD_ACTOR_FAILED') return !isFailureToStore(error);
  return codeOf(error) === 'SYNOD_CANCELLED';
}

function codeOf(error: unknown): string | undefined {
  return isSynodError(error) ? error.code : undefined;
}
