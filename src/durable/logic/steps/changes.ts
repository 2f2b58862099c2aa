import { type Call, isAdded } from './call.ts';
import { describeCall } from './definition.ts';
import { type Deviation, JobChangedError, StepsChangedError } from './errors.ts';
import type { Execution, Standstill } from './execution.ts';
import type { Change } from './host.ts';
import { isInserted, isOpenInsertion } from './insertions.ts';
import { type Entry, keyOf, type Result, type StepLog } from './step-log.ts';
import type { LoggedStep } from './step-states.ts';

/**
 * Applies the rule for deploys: a function must reach all its stored steps before it starts a new one or ends. Returns the
 * pending calls that must not start yet.
 *
 * @throws StepsChangedError if the function breaks the rule.
 */
export function checkPath(standstill: Standstill): readonly Call[] {
  const { execution, log } = standstill;
  if (log.hasCancelled) checkCleanupComesLast(standstill);
  const undeclared = undeclaredCalls(standstill);
  if (undeclared.length === 0 && isRollback(standstill)) detachAnswers(execution, log);
  // The results that the function has yet to receive may abort these calls again.
  const aborted = pendingCalls(standstill, ({ status }) => status === 'aborted');
  if (execution.ahead.size > 0) return checkIncompletePath(standstill, undeclared, aborted);
  if (execution.end === undefined) {
    checkNoRestart(standstill, aborted);
    checkNoOvertaking(standstill, undeclared);
  }
  noteNewCalls(standstill);
  return execution.isBehind ? aborted : [];
}

/** Returns the new calls that lack `added`. A step that a retry repeats beside an added one is not new. */
function undeclaredCalls({ execution, log }: Standstill): Call[] {
  const undeclared = execution.newCalls.filter((call) => !isAdded(call));
  return waitsForAdded(execution) ? undeclared.filter(({ key }) => !log.withdrawn.has(key)) : undeclared;
}

export function waitsForAdded({ waiting }: Execution): boolean {
  return [...waiting.values()].some(isAdded);
}

/** A function that has received all its results must not wait for a step that it had aborted. */
function checkNoRestart(standstill: Standstill, aborted: readonly Call[]): void {
  if (standstill.execution.isBehind) return;
  const restarted = aborted.find(({ key }) => !standstill.log.stepOf(key).isDetached);
  if (restarted !== undefined) throw errorFor(standstill, [restarted.key], { kind: 'restarts' });
}

/** An undeclared step must not belong before a stored result, which may have decided a race. */
function checkNoOvertaking(standstill: Standstill, [undeclared]: readonly Call[]): void {
  if (!standstill.isLoading || undeclared === undefined) return;
  const overtaken = standstill.execution.unreceivedKey;
  if (overtaken === undefined || runningInsertions(standstill).length > 0) return;
  throw errorFor(standstill, [overtaken], { kind: 'starts', step: undeclared.step });
}

function noteNewCalls({ execution, log, isLoading, noteChange }: Standstill): void {
  if (!isLoading || log.size === 0) return;
  for (const { step } of execution.newCalls)
    noteChange({ kind: 'added', text: `runs the new ${describeCall(step)}` });
}

/** Decides about a function that has not reached all its stored steps. Only an inserted step can excuse that. */
function checkIncompletePath(
  standstill: Standstill,
  undeclared: readonly Call[],
  aborted: readonly Call[],
): readonly Call[] {
  const { execution, log, noteChange } = standstill;
  const { ahead, end } = execution;
  if (end === undefined) {
    const awaited = awaitedInsertion(standstill, undeclared);
    if (awaited !== undefined) {
      noteChange(waitingFor(awaited, undeclared[0], log.entry(ahead.values().next().value!)));
      return [...undeclared, ...aborted];
    }
  } else {
    if (undeclared.length === 0 && endsOnAddedStep(execution, log)) return [];
    // Another branch has failed meanwhile, and a retry continues both.
    if (execution.hasRethrown && waitsForAdded(execution)) return [...execution.newCalls, ...aborted];
  }
  throw errorFor(standstill, [...ahead], deviationOf(end, undeclared[0]));
}

/** A step that a deploy inserts before a stored cancellation would take effect after the cleanup, even with `added`. */
function checkCleanupComesLast(standstill: Standstill): void {
  const { execution, log } = standstill;
  const late = execution.newCalls.find(
    ({ turn, key, request }) =>
      turn < execution.cancelledTurn && log.get(key) === undefined && request.options?.cancellable !== false,
  );
  if (late === undefined) return;
  const cancelled = log.steps.filter(({ status }) => status === 'cancelled').map(keyOf);
  const missed = [...new Set([...execution.ahead, ...cancelled])];
  throw errorFor(standstill, missed, { kind: 'starts', step: late.step, isBeforeCancellation: true });
}

function errorFor(
  { name, log, environment }: Standstill,
  missed: readonly string[],
  deviation: Deviation,
): StepsChangedError {
  const { job } = environment.definition;
  if (job !== undefined && log.steps.length > 0) return new JobChangedError(name, job.step, log.steps);
  const entries = missed.map((key) => log.entry(key));
  const countIn = (all: readonly Entry[]): number =>
    all.filter((entry) => entry.name === entries[0]?.name).length;
  return new StepsChangedError(name, entries, deviation, countIn(entries) >= countIn(log.steps));
}

function runningInsertions(standstill: Standstill): Call[] {
  return pendingCalls(standstill, isOpenInsertion);
}

/** Returns the pending calls that have started, and whose stored steps satisfy a condition. */
function pendingCalls({ execution, log }: Standstill, isWanted: (step: LoggedStep) => boolean): Call[] {
  return [...execution.waiting.values()].filter(({ key }) => !log.isNew(key) && isWanted(log.stepOf(key)));
}

/** Returns an inserted step whose result may still lead to the stored steps, and for which the undeclared ones can wait. */
function awaitedInsertion(standstill: Standstill, undeclared: readonly Call[]): Call | undefined {
  const { execution, isLoading } = standstill;
  const running = runningInsertions(standstill);
  const added = execution.newCalls.filter(isAdded);
  if (undeclared.length === 0) return running[0] ?? added[0];
  // A deploy that has an undeclared step is refused before its declared ones run. After an error, that step may only
  // follow a result that the function had not received.
  return running[0] ?? (isLoading && standstill.log.thrownOrder === undefined ? undefined : added[0]);
}

function waitingFor({ step }: Call, deferred: Call | undefined, next: Entry): Change {
  const inserted = describeCall(step);
  const stored = describeCall(next);
  if (deferred === undefined)
    return {
      kind: 'undecided',
      text: `runs the new ${inserted}, whose result may decide whether it reaches the ${stored}`,
    };
  const text = `starts the ${describeCall(deferred.step)} only once the added ${inserted} has led it to the ${stored}`;
  return { kind: 'deferred', text };
}

function deviationOf(end: Result | undefined, undeclared: Call | undefined): Deviation {
  if (end?.status === 'error') return { kind: 'throws', error: end.error };
  if (undeclared !== undefined) return { kind: 'starts', step: undeclared.step };
  return { kind: end === undefined ? 'waits' : 'ends' };
}

/**
 * Deleting a call of `patched` and rolling its deploy back look the same, except that the code of a rollback has run the
 * function before. If a stored answer lacks `earlierCode`, any code may be a rollback.
 */
function isRollback({ log, environment: { definition } }: Standstill): boolean {
  const { signature } = definition;
  return log.answers.items.some(
    ({ isPatched, earlierCode = signature }) => !isPatched && earlierCode === signature,
  );
}

function detachAnswers({ ahead }: Execution, log: StepLog): void {
  for (const key of ahead) {
    if (log.get(key) !== undefined) continue;
    log.detach(key);
    ahead.delete(key);
  }
}

/** An added step with which the function has caught up before is a step like any other. */
function endsOnAddedStep({ last }: Execution, log: StepLog): boolean {
  return last !== undefined && isAdded(last) && isInserted(log.get(last.key));
}
