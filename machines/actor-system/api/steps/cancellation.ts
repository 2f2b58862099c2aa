import { isSynodError } from '../../../../actors/support/errors.ts';
import type { StepOutcome } from '../actor-errors.ts';
import { type Call, isProtected } from './call.ts';
import { isWait } from './definition.ts';
import { BlockedCancellationError } from './errors.ts';
import { isInserted } from './insertions.ts';
import type { Progress, ProgressOptions } from './progress.ts';
import { isOpenEnded } from './step-log.ts';
import type { StoredStep } from './types.ts';

/** What is stored about the end of a step. */
export type Ending = Pick<
  StoredStep,
  'status' | 'output' | 'error' | 'idempotencyKey' | 'attempts' | 'interruptions' | 'lastError'
>;

/**
 * Cancels a function so that its cleanup never overtakes its work. It first interrupts all steps. One that has ended is
 * `withheld`, so that the function sees nothing, even after a crash. When the last has ended, all become `cancelled` at one
 * position among the results, at which every execution aborts the function's signal.
 */
export class Cancellation {
  readonly #parts: ProgressOptions;
  readonly #progress: Progress;
  /** The keys of the interrupted steps whose code or callee has yet to end, and of the protected ones that are running. */
  readonly #busy = new Set<string>();
  readonly #protected = new Set<string>();
  /** Whether the result of a protected step may be withheld. */
  #hasCompleted = true;
  #hasVisitedAll = false;

  constructor(parts: ProgressOptions, progress: Progress) {
    this.#parts = parts;
    this.#progress = progress;
  }

  /** Stores the cancellation, and passes it on to the callees, even if the function is about to fail. */
  request(): void {
    const { log, children, callees, host, nowMs } = this.#parts;
    if (log.cancelledAt !== undefined) return;
    log.cancelledAt = nowMs();
    host.hasCancelled = true;
    callees.release('cancelled');
    for (const call of this.#progress.execution.waiting.values()) {
      const step = log.get(call.key);
      if (step?.callee && step.child && !isProtected(call) && !isInserted(step))
        children.interrupt(step.child);
    }
  }

  /** Interrupts the pending calls. Returns whether the function can then continue. */
  advance(): boolean {
    const { log, callees, nowMs } = this.#parts;
    if (!log.isCancelling) return false;
    const { execution, isBehind } = this.#progress;
    for (const key of this.#hasVisitedAll ? execution.changed : [...log.running.values()]) this.#visit(key);
    // A step that a deploy has inserted is like any other once the function has caught up.
    this.#hasVisitedAll = !isBehind;
    if (isBehind) return this.#passInsertions();
    if (this.#busy.size > 0 || (this.#protected.size > 0 && !this.#hasCompleted)) return false;
    this.#hasCompleted = false;
    const calls = [...execution.waiting.values()];
    // The function continues after such steps, and the cancellation rejects the calls that it makes next.
    const completed = calls.filter((call) => isProtected(call) && hasRunToEnd(log.get(call.key)!));
    if (completed.length === 0 && this.#protected.size > 0) return false;
    if (completed.length === 0) callees.release('cancelled');
    for (const { key } of completed.length > 0 ? completed : calls) {
      const { outcome, error } = log.get(key)!;
      const ending = { endedAt: nowMs(), ...(error !== undefined && { error }) };
      if (completed.length === 0) execution.store(key, { ...ending, status: 'cancelled', outcome: outcome! });
      else execution.store(key, { ...ending, status: outcome === 'succeeded' ? 'done' : 'error' });
    }
    return calls.length > 0;
  }

  /** Keeps the result of a step from the function, and returns true, if a cancellation is waiting for the step. */
  withholds(key: string, { status, ...result }: Ending, isInDoubt: boolean): boolean {
    const step = this.#parts.log.get(key)!;
    if (!this.#parts.log.isCancelling || isInserted(step)) return false;
    // Protected steps may depend on each other, as a request does on the sleep that is its deadline.
    const isFree =
      this.#busy.size === 0 && !this.#hasCompleted && !this.#parts.children.isInterrupted(step.child!);
    if (this.#protected.delete(key) && isFree) return false;
    this.#hasCompleted = true;
    const hasFailed = step.kind === 'call' ? isEndOfCallee(result.error) : !isInDoubt;
    // This only says that the callee is not going to end.
    const continues = step.kind === 'call' && codeOf(result.error) === 'SYNOD_UNHANDLED_REQUEST';
    const outcome = status === 'done' ? 'succeeded' : hasFailed ? 'failed' : 'unknown';
    this.#note(key, continues ? step : { ...step, ...result }, outcome);
    return true;
  }

  /**
   * A cleanup knows only of the steps that the function has reached, so the inserted calls before stored work have to end
   * first. Returns whether the function can continue.
   * @throws BlockedCancellationError if these calls may never end.
   */
  #passInsertions(): boolean {
    const { log, host, scope, nowMs } = this.#parts;
    const { execution } = this.#progress;
    const isPending = ({ key }: Call): boolean =>
      log.get(key)?.status === 'running' && isInserted(log.get(key));
    const inserted = [...execution.waiting.values()].filter(isPending);
    if (inserted.every(isProtected) || execution.ahead.size === 0) return false;
    const work = [...execution.ahead].map((key) => log.get(key)).find((step) => step && !isWait(step.kind));
    if (work === undefined) {
      for (const key of execution.ahead) {
        if (log.get(key)?.status === 'running') log.end(key, { status: 'aborted', endedAt: nowMs() });
        log.detach(key);
      }
      execution.ahead.clear();
      return true;
    }
    if (!inserted.every(({ key }) => isOpenEnded(log.get(key)!))) return false;
    throw new BlockedCancellationError(host.nameOf(scope.self), inserted[0]!.step, work);
  }

  #visit(key: string): void {
    const [step, call] = [this.#parts.log.get(key), this.#progress.execution.waiting.get(key)];
    if (call === undefined || step?.status !== 'running' || step.outcome !== undefined) {
      this.#busy.delete(key);
      this.#protected.delete(key);
    } else if (!isInserted(step)) {
      const outcome = isProtected(call) ? undefined : this.#interrupt(step);
      if (outcome === undefined) (isProtected(call) ? this.#protected : this.#busy).add(key);
      else this.#note(key, step, outcome);
    }
  }

  /** Returns undefined if the step has yet to end. */
  #interrupt({ kind, child, dueAt }: StoredStep): StepOutcome | undefined {
    // A message has a due time once it has been sent.
    return !isWait(kind) && dueAt !== undefined ? 'succeeded' : this.#parts.children.interrupt(child!);
  }

  #note(key: string, step: StoredStep, seen: StepOutcome): void {
    const { log, children } = this.#parts;
    const { retry, interruptions } = children.get(step.child!)?.getSnapshot() ?? {};
    // A step that is waiting for its next attempt has no other error.
    const lastError = retry?.lastError;
    const cause = seen !== 'succeeded' && step.error === undefined && lastError && { error: lastError };
    // The log does not say how far a step had come before an operator's retry.
    const isRetried =
      log.get(key)!.idempotencyKey !== undefined || (seen === 'notStarted' && step.callee !== undefined);
    const outcome = isRetried && seen !== 'succeeded' ? 'unknown' : seen;
    log.set(key, {
      ...step,
      ...(interruptions && { interruptions }),
      ...cause,
      outcome,
      ...(children.isInterrupted(step.child!) && { isInterrupted: true }),
    });
    this.#busy.delete(key);
  }
}

/** A deploy can protect a step after it was interrupted. */
function hasRunToEnd({ outcome, error, isInterrupted }: StoredStep): boolean {
  return outcome === 'succeeded' || (error !== undefined && !isInterrupted);
}

function isEndOfCallee(error: unknown): boolean {
  return codeOf(error) === 'SYNOD_CANCELLED' || codeOf(error) === 'SYNOD_ACTOR_FAILED';
}

function codeOf(error: unknown): string | undefined {
  return isSynodError(error) ? error.code : undefined;
}
