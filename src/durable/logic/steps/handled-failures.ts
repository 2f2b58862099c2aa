import type { Call } from './call.ts';
import type { Environment } from './execution.ts';
import { Execution } from './execution.ts';
import type { StepLog } from './step-log.ts';

/**
 * Returns the keys of the calls for which a function has compensated before it threw. While it compensates for a rejected
 * `Promise.all`, further members of that may fail. These count as handled, which shows in that the function throws without them too.
 */
export function* compensatedAmong(
  calls: readonly Call[],
  { handled, waiting }: Execution,
  environment: Environment,
  log: StepLog,
): Generator<void, ReadonlySet<string>> {
  const earlier = new Set(calls.filter(({ turn }) => turn < (handled?.turn ?? 0)).map(({ key }) => key));
  if (earlier.size === 0) return earlier;
  const without = new Execution(environment, log);
  yield* without.catchUp(new Set([...earlier, ...waiting.keys()]));
  return without.end?.status === 'error' ? earlier : new Set();
}

/** Stores the failures of callees that one execution has handled, because a bulk retry cannot run the function to find out. */
export class HandledCallees {
  readonly #execution: Execution;
  readonly #environment: Environment;
  readonly #log: StepLog;
  /** How many of the execution's handled failures the log has. */
  #count = 0;
  #hasThrown = false;

  constructor(execution: Execution, environment: Environment, log: StepLog) {
    this.#execution = execution;
    this.#environment = environment;
    this.#log = log;
  }

  /** Call it whenever the function has continued. Yields whenever promise jobs must run. */
  *update(): Generator<void, void> {
    const { handledFailures, failures, waiting, end, callTurn } = this.#execution;
    for (const { key } of handledFailures.slice(this.#count)) this.#mark(key, true);
    this.#count = handledFailures.length;
    if (end?.status !== 'error' || this.#hasThrown) return;
    this.#hasThrown = true;
    const open = [...failures, ...waiting.values()];
    if (!open.some(({ step }) => step.kind === 'call')) return;
    const compensated = yield* compensatedAmong(open, this.#execution, this.#environment, this.#log);
    // This also withdraws the mark from before a retry, if the function has needed the callee after all.
    for (const { key, turn } of open) {
      // An error of the function's own, as after a deadline, does not show whether its later calls have compensated.
      const mayBeCompensated = failures.length === 0 && turn < callTurn;
      this.#mark(key, mayBeCompensated || compensated.has(key));
    }
  }

  #mark(key: string, isHandled: boolean): void {
    const stored = this.#log.get(key);
    if (stored?.callee === undefined) return;
    if (stored.isHandled !== isHandled) this.#log.set(key, { ...stored, isHandled });
  }
}
