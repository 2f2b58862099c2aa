import { SynodError } from '../../../../actors/support/errors.ts';
import type { ActorKey } from '../../messages/addresses.ts';
import { describeFailure, describeThrown } from '../thrown.ts';
import { describeCall, labelOf } from './definition.ts';
import type { Entry } from './step-log.ts';
import type { StepName } from './types.ts';

export class TooManyStepsError extends SynodError {
  constructor(stepsMax: number) {
    super(
      'SYNOD_TOO_MANY_STEPS',
      `the function has reached the limit of ${stepsMax} steps, all of which are stored. Let it do one round of the work, and invoke it from a state that loops`,
    );
  }
}

/** The actor has no room left for a result, or for a further step. */
export class FunctionTooLargeError extends SynodError {
  constructor(problem: string) {
    super(
      'SYNOD_RECORD_TOO_LARGE',
      `${problem}, because the function's results and unreceived events would exceed the size limit of an actor. Store large data elsewhere, and return its key`,
    );
  }
}

export class EventTooLargeError extends SynodError {
  constructor(type: string) {
    super(
      'SYNOD_RECORD_TOO_LARGE',
      `the function has no room for the event '${type.slice(0, 200)}', because its results and events are too close to the size limit of an actor. Retry the actor to use the room that is reserved for results, or retry with skip to drop the event. Store large data elsewhere, and send its key`,
    );
  }
}

interface Start {
  readonly kind: 'starts';
  readonly step: StepName;
  readonly isBeforeCancellation?: boolean;
}

/** What a function does instead of reaching a stored step. `restarts`: it waits for a step that it had aborted. */
export type Deviation =
  | Start
  | { readonly kind: 'throws'; readonly error: unknown }
  | { readonly kind: 'ends' | 'waits' | 'restarts' };

/** The function does not reach a stored step. Whether the step was renamed, removed or only preceded is unknown. */
export class StepsChangedError extends SynodError {
  /** @param isWholeName Whether the function misses all stored steps with the name of the first one that it misses. */
  constructor(name: string, missed: readonly Entry[], deviation: Deviation, isWholeName: boolean) {
    const first = missed[0]!;
    const stored = `the stored ${describeCall(first)} (${first.status ?? 'false'})`;
    const answer = missed.find(({ kind }) => kind === 'patched');
    const remedies = [
      deviation.kind === 'throws' && 'Correct the code',
      answer && `This run has received false from patched(${JSON.stringify(answer.name)}), so keep that call`,
      deviation.kind === 'starts' && declarationsFor(deviation),
      deviation.kind !== 'throws' && first !== answer && migrationsFor(first, deviation, isWholeName),
      'To keep the old code for this run, raise the version and list the old function in `previous`',
      'If the code has not changed, its path depends on something outside its steps',
    ];
    super(
      'SYNOD_STEPS_CHANGED',
      `the function '${name}' ${problemOf(deviation, stored)}. ${remedies.filter(Boolean).join('. ')}`,
      deviation.kind === 'throws' ? { cause: deviation.error } : undefined,
    );
  }
}

/** A step would run again under another number, or get the result of another step. */
export class StepsShiftedError extends SynodError {
  constructor(name: string, stored: StepName) {
    super(
      'SYNOD_STEPS_CHANGED',
      `the function '${name}' has another call in the place of the stored ${describeCall(stored)}. ` +
        'Calls with one name and id are distinguished by their order, which seems to have changed. Give a new call its own name. ' +
        'To keep the old code for this run, raise the version and list the old function in `previous`',
    );
  }
}

/** Like {@link StepsChangedError}, for a job, which can neither insert nor skip a step. */
export class JobChangedError extends SynodError {
  constructor(name: string, step: StepName, stored: readonly Entry[]) {
    const [first] = stored as [Entry];
    const id = first.id === undefined ? '' : `, id: ${JSON.stringify(first.id)}`;
    const isOneStep = stored.length === 1 && first.kind === 'step';
    const renamed = `name: ${JSON.stringify(step.name)}${first.id === step.id ? '' : `, id: ${JSON.stringify(step.id)}`}`;
    const rename = isOneStep
      ? `If that is the same work, pass { step: ${JSON.stringify(first.name)}${id} } to fromJob. ` +
        `If runs wait under both names, raise the version instead, and let a migration set context.steps to steps.map((s) => ({ ...s, ${renamed} })). `
      : '';
    super(
      'SYNOD_STEPS_CHANGED',
      `the job '${name}' has only the ${describeCall(step)}, but this run has stored ${isOneStep ? `the ${describeCall(first)}` : 'other steps'}. ` +
        `${rename}To keep the old code for this run, raise the version and list the old function in \`previous\``,
    );
  }
}

function problemOf(deviation: Deviation, stored: string): string {
  switch (deviation.kind) {
    case 'starts':
      return `would start the ${describeCall(deviation.step)} before it has reached ${stored}`;
    case 'throws':
      return `throws before it has reached ${stored}: ${describeFailure(deviation.error).slice(0, 300)}`;
    case 'restarts':
      return `would start ${stored} again`;
    default:
      return `${deviation.kind} without having reached ${stored}`;
  }
}

function declarationsFor({ step: { name, number }, isBeforeCancellation }: Start): string {
  const skip = `skip it with if (patched(${JSON.stringify(name)}))`;
  const declarations = isBeforeCancellation
    ? `This run was cancelled, so the step would follow its cleanup. If it was inserted, ${skip}, or pass it { added: true, cancellable: false } to run it all the same`
    : `If the new step was inserted, pass it { added: true } to run it now, or ${skip}`;
  return number === undefined
    ? declarations
    : `${declarations}. Calls with one name are distinguished by their order, so an inserted one needs its own name or id`;
}

/** The conditions must spare the steps that the function still reaches, or these would run again. */
function migrationsFor(
  { kind, name, id, number = 1, status }: Entry,
  deviation: Deviation,
  isWholeName: boolean,
): string {
  const conditions = [`s.name === ${JSON.stringify(name)}`];
  if (!isWholeName) conditions.push(`s.id === ${JSON.stringify(id)}`);
  if (!isWholeName && number > 1) conditions.push(`s.number >= ${number}`);
  const matches = conditions.join(' && ');
  const migration = 'raise the version, export the function, and let its migration set context.steps to';
  // Without this step, the function would not see its cancellation.
  if (status === 'cancelled' && deviation.kind === 'starts') {
    const fields = (['kind', 'name', 'id', 'number'] as const).map(
      (field) => `${field}: ${JSON.stringify(deviation.step[field])}`,
    );
    return `If the new step replaces the cancelled one, ${migration} steps.map((s) => s.status === "cancelled" && ${matches} ? { ...s, ${fields.join(', ')} } : s)`;
  }
  const removal = `If the stored step was removed, and not just moved, ${migration} steps.filter((s) => !(${matches}))`;
  if (deviation.kind !== 'starts' || deviation.step.kind !== kind) return removal;
  const { step } = deviation;
  return isWholeName && step.id === id && (step.number ?? 1) === number
    ? `${removal}, or if it was renamed, to steps.map((s) => ${matches} ? { ...s, name: ${JSON.stringify(step.name)} } : s)`
    : `${removal}. If it was renamed, give each stored step its new name, id and number instead`;
}

/**
 * Warns that a new step without `added` has to wait while an `added` step is running. The new step starts only after
 * the `added` step has finished and the function has reached its stored steps.
 */
export class DeferredStepError extends SynodError {
  constructor(name: string, change: string) {
    super(
      'SYNOD_STEPS_CHANGED',
      `after a deploy, the function '${name}' ${change}. If it never gets there, it waits for as long as the added step does (docs/actors/functions.md#deploys)`,
    );
  }
}

export class UnrepeatableStepError extends SynodError {
  constructor(failed: StepName, later: StepName, cause: unknown) {
    super(
      'SYNOD_CANNOT_RETRY',
      `the function cannot repeat its failed ${failed.kind} '${labelOf(failed)}', because '${labelOf(later)}' has started since, and without that it throws again: ${describeThrown(cause)}. Correct the function, or delete the actor and start it again`,
      { cause },
    );
  }
}

export class CalleeGoneError extends SynodError {
  constructor(call: StepName, callee: ActorKey) {
    super(
      'SYNOD_CANNOT_RETRY',
      `the function cannot repeat its failed ${describeCall(call)}, because the callee ${callee.join('/')} was deleted or has outlived its retention, and a new one would repeat its work. To continue without its output, retry with { skip: true }`,
    );
  }
}

export class RequestInDoubtError extends SynodError {
  constructor(request: StepName) {
    super(
      'SYNOD_CANNOT_RETRY',
      `the function cannot repeat its failed ${describeCall(request)}, because a retry of the receiver processes the first one. To continue without the reply, retry with { skip: true }`,
    );
  }
}

export class BlockedCancellationError extends SynodError {
  constructor(name: string, inserted: StepName, stored: StepName) {
    super(
      'SYNOD_STEPS_CHANGED',
      `the function '${name}' was cancelled in the inserted ${describeCall(inserted)}, where its cleanup would miss the stored ${describeCall(stored)}. The cancellation is stored. Give that receive a timeoutMs, and continue to the stored steps after a timeout`,
    );
  }
}

export class CaughtCancellationError extends SynodError {
  constructor(name: string, step: StepName) {
    super(
      'SYNOD_CANCELLATION_CAUGHT',
      `the function '${name}' has caught its cancellation and starts the ${step.kind} '${step.name}' again, which no further cancellation can stop. Begin the catch block with: signal.throwIfAborted();`,
    );
  }
}
