import { isSynodError } from '../../../../actors/support/errors.ts';
import type { StepOutcome } from '../actor-errors.ts';
import { isProtected } from './call.ts';
import { isWait } from './definition.ts';
import { isInserted } from './insertions.ts';
import type { Progress } from './progress.ts';
import type { StepChildren } from './step-children.ts';
import type { StepLog } from './step-log.ts';
import type { StoredStep } from './types.ts';

/** What is stored about the end of a step. */
export type Ending = Pick<
  StoredStep,
  'status' | 'output' | 'error' | 'idempotencyKey' | 'attempts' | 'lastError'
>;

/**
 * Cancels a function so that its cleanup never overtakes its work. It first interrupts all steps. One that has ended stays
 * `running` with an `outcome`, so that the function sees nothing, even after a crash. When the last has ended, all become
 * `cancelled` at one position among the results, at which every execution aborts the function's signal.
 */
export class Cancellation {
  /** See `StepsContext.cancelledAt`. */
  requestedAt: number | undefined;
  readonly #log: StepLog;
  readonly #children: StepChildren;
  readonly #progress: Progress;
  /** The keys of the steps whose code or callee has yet to end. */
  readonly #busy = new Set<string>();
  #hasVisitedAll = false;

  constructor(requestedAt: number | undefined, log: StepLog, children: StepChildren, progress: Progress) {
    this.requestedAt = requestedAt;
    this.#log = log;
    this.#children = children;
    this.#progress = progress;
  }

  /** Interrupts the pending calls. Returns whether that has produced results for the function. */
  advance(nowMs: () => number): boolean {
    if (!this.#isPending) return false;
    const { execution, isBehind } = this.#progress;
    for (const key of this.#hasVisitedAll ? execution.changed : [...this.#log.running.values()])
      this.#visit(key);
    // A step that a deploy has inserted is like any other once the function has caught up.
    this.#hasVisitedAll = !isBehind;
    if (isBehind || this.#busy.size > 0) return false;
    const calls = [...execution.waiting.values()];
    // The function continues after such steps, and the cancellation rejects the calls that it makes next.
    const completed = calls.filter(isProtected);
    for (const { key } of completed.length > 0 ? completed : calls) {
      const { outcome, error } = this.#log.get(key)!;
      const ending = { endedAt: nowMs(), ...(error !== undefined && { error }) };
      if (completed.length === 0) execution.store(key, { ...ending, status: 'cancelled', outcome: outcome! });
      else execution.store(key, { ...ending, status: outcome === 'succeeded' ? 'done' : 'error' });
    }
    return calls.length > 0;
  }

  /** Keeps the result of a step from the function, and returns true, if a cancellation is waiting for the step. */
  holds(key: string, { status, ...result }: Ending, isInDoubt: boolean): boolean {
    const step = this.#log.get(key)!;
    if (!this.#isPending || isInserted(step)) return false;
    const hasFailed = step.kind === 'call' ? isEndOfCallee(result.error) : !isInDoubt;
    // This only says that the callee is not going to end.
    const continues = step.kind === 'call' && codeOf(result.error) === 'SYNOD_UNHANDLED_REQUEST';
    this.#note(
      key,
      continues ? step : { ...step, ...result },
      status === 'done' ? 'succeeded' : hasFailed ? 'failed' : 'unknown',
    );
    return true;
  }

  get #isPending(): boolean {
    return this.requestedAt !== undefined && !this.#log.hasCancelled;
  }

  #visit(key: string): void {
    const [step, call] = [this.#log.get(key), this.#progress.execution.waiting.get(key)];
    if (call === undefined || step?.status !== 'running' || step.outcome !== undefined) {
      this.#busy.delete(key);
    } else if (!isInserted(step)) {
      const outcome = isProtected(call) ? undefined : this.#interrupt(step);
      if (outcome === undefined) this.#busy.add(key);
      else this.#note(key, step, outcome);
    }
  }

  /** Returns undefined if the step has yet to end. */
  #interrupt({ kind, child, dueAt }: StoredStep): StepOutcome | undefined {
    if (kind === 'step' || kind === 'call') return this.#children.interrupt(child!, kind);
    if (kind === 'request' || kind === 'output') return this.#children.has(child!) ? 'unknown' : 'notStarted';
    // A message has a due time once it has been sent.
    return isWait(kind) || dueAt === undefined ? 'notStarted' : 'succeeded';
  }

  #note(key: string, step: StoredStep, outcome: StepOutcome): void {
    // A step that is waiting for its next attempt has no other error.
    const lastError = this.#children.get(step.child!)?.getSnapshot().retry?.lastError;
    const cause = outcome !== 'succeeded' && step.error === undefined && lastError && { error: lastError };
    this.#log.set(key, { ...step, ...cause, outcome });
    this.#children.stop(step.child!);
    this.#busy.delete(key);
  }
}

function isEndOfCallee(error: unknown): boolean {
  return codeOf(error) === 'SYNOD_CANCELLED' || codeOf(error) === 'SYNOD_ACTOR_FAILED';
}

function codeOf(error: unknown): string | undefined {
  return isSynodError(error) ? error.code : undefined;
}
