import type { AnyActorRef, EventObject } from 'xstate';
import type { SynodError } from '../../../../actors/support/errors.ts';
import { differenceOf, judge } from './changes.ts';
import { UnrepeatableStepError } from './errors.ts';
import type { Environment, Execution } from './execution.ts';
import type { StepsHost } from './host.ts';
import { keyOf, type StepLog } from './step-log.ts';

export interface Recovery {
  readonly self: AnyActorRef;
  readonly host: StepsHost;
  readonly environment: Environment;
  readonly log: StepLog;
  /** Replaces the actor's execution with a new one. */
  restart(inserted?: ReadonlySet<string>): Execution;
  refuse(error: SynodError): never;
}

/** Brings a new execution up to date with the stored steps, which other code may have written. Starts no step. */
export function* recover(first: Execution, recovery: Recovery): Generator<void, void> {
  const { host, environment, log, restart, refuse } = recovery;
  let execution = first;
  yield* execution.catchUp();
  if (host.retry && execution.end?.status === 'error' && undoFailure(execution, recovery)) {
    execution = restart();
    yield* execution.catchUp();
  }
  const difference = differenceOf(execution, log);
  const { missing, added } = difference;
  if (missing.length > 0) {
    const verdict = yield* judge(difference, environment, log);
    if (typeof verdict === 'string') host.noteChange(verdict, added.length > 0);
    else refuse(verdict);
  }
  if (log.size > 0 && added.length > 0) {
    if (missing.length === 0)
      for (const { step } of added) host.noteChange(`runs the new ${step.kind} '${step.name}'`, false);
    execution = restart(new Set(missing.length > 0 ? added.map(({ key }) => key) : []));
    yield* execution.catchUp();
  }
  for (const step of differenceOf(execution, log).missing)
    log.set(keyOf(step), { ...step, isDetached: true });
  execution.inserted ??= new Set();
}

/** Withdraws the results that have made the function throw. Returns false if there are none. */
function undoFailure(
  { failures, handled, last, end }: Execution,
  { self, host, log, refuse }: Recovery,
): boolean {
  const { isSkipping } = host.retry!;
  const endedAt = Math.floor(host.timeMs(self));
  for (const step of failures)
    log.end(keyOf(step), { status: isSkipping && step.kind !== 'receive' ? 'done' : 'aborted', endedAt });
  if (failures.length > 0) return true;
  if (isSkipping && last?.kind === 'receive' && last.output !== undefined) {
    host.deadLetter(self, last.output as EventObject, 'threw');
    log.end(keyOf(last), { status: 'aborted', endedAt });
    return true;
  }
  return handled !== undefined && refuse(new UnrepeatableStepError(...handled, end!.error));
}
