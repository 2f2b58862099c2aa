import { guessAtDeploy } from '../../legacy/guessed-deploys.ts';
import type { Call } from './call.ts';
import { describeCall } from './definition.ts';
import { type Deviation, StepsChangedError } from './errors.ts';
import type { Execution, Standstill } from './execution.ts';
import { isInserted } from './insertions.ts';
import type { StepLog } from './step-log.ts';

/**
 * Applies the rule for deploys: a function must reach all its stored steps before it starts a new one or ends. Returns the
 * pending calls that must not start yet.
 *
 * @throws StepsChangedError if the function breaks the rule.
 */
export function* checkPath(standstill: Standstill): Generator<void, readonly Call[]> {
  const { execution, log, isStrict, isLoading, noteChange } = standstill;
  const { ahead, end, newCalls } = execution;
  const undeclared = newCalls.filter((call) => !isAdded(call));
  if (undeclared.length === 0 && isRollback(standstill)) detachAnswers(execution, log);
  const pending = [...execution.waiting.values()];
  const aborted = pending.filter(({ key }) => log.get(key)?.status === 'aborted' && !log.isNew(key));
  if (ahead.size === 0) {
    if (isStrict && end === undefined && !execution.isBehind && aborted.length > 0)
      throw new StepsChangedError(log.entry(aborted[0]!.key), { kind: 'restarts' });
    if (isLoading && log.size > 0)
      for (const { step } of newCalls)
        noteChange({ kind: 'added', text: `runs the new ${describeCall(step)}` });
    // A result that is held back may abort these calls again.
    return execution.isBehind ? aborted : [];
  }

  const next = describeCall(log.entry(ahead.values().next().value!));
  if (end !== undefined) {
    if (undeclared.length === 0 && endsOnAddedStep(execution, log)) return [];
  } else {
    const isRunningInsertion = (call: Call): boolean =>
      log.get(call.key)?.status === 'running' && isInserted(log.get(call.key));
    const running = pending.filter((call) => isRunningInsertion(call) && (isStrict || isAdded(call)));
    // A deploy that has an undeclared step is refused before its declared ones run.
    const [added] = isLoading && undeclared.length > 0 ? running : [...running, ...newCalls.filter(isAdded)];
    if (added !== undefined) {
      const step = describeCall(added.step);
      const [kind, text] =
        undeclared.length === 0
          ? ([
              'undecided',
              `runs the added ${step}, whose result decides whether it reaches the ${next}`,
            ] as const)
          : ([
              'deferred',
              `starts the ${describeCall(undeclared[0]!.step)} only once the added ${step} has led it to the ${next}`,
            ] as const);
      noteChange({ kind, text });
      return [...undeclared, ...aborted];
    }
    if (undeclared.length === 0 && pending.some(isRunningInsertion)) {
      noteChange({
        kind: 'undecided',
        text: `waits for a new step, whose result decides whether it reaches the ${next}`,
      });
      return aborted;
    }
  }

  const deviation: Deviation =
    end?.status === 'error'
      ? { kind: 'throws', error: end.error }
      : undeclared.length > 0
        ? { kind: 'starts', step: undeclared[0]!.step }
        : { kind: end === undefined ? 'waits' : 'ends' };
  const missed = isStrict ? [...ahead] : yield* guessAtDeploy(standstill, deviation);
  if (missed.length === 0) return execution.isBehind ? aborted : [];
  // A missed answer of `patched` explains the missed steps.
  const key = missed.find((candidate) => log.get(candidate) === undefined) ?? missed[0]!;
  throw new StepsChangedError(log.entry(key), deviation);
}

/**
 * Deleting a call of `patched` and rolling its deploy back look the same, except that the code of a rollback has run the
 * function before. An answer without `earlierCode` was given to a run of an earlier release, and cannot tell.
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

function isAdded({ request }: Call): boolean {
  return request.options?.added === true;
}

/** Steps that have started after the added one show that it has not always ended the function. */
function endsOnAddedStep({ last, ahead }: Execution, log: StepLog): boolean {
  return (
    last !== undefined && isAdded(last) && [...ahead].every((key) => log.indexOf(key) < log.indexOf(last.key))
  );
}
