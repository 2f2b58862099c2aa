import { SynodError } from '../../../../actors/support/errors.ts';
import { describeFailure, describeThrown } from '../thrown.ts';
import { describeCall, labelOf } from './definition.ts';
import type { Change } from './host.ts';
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
      `${problem}, because the function's stored results would exceed the size limit of an actor. Store large data elsewhere, and return its key`,
    );
  }
}

/** What a function does instead of reaching a stored step. `restarts`: it waits for a step that it had aborted. */
export type Deviation =
  | { readonly kind: 'starts'; readonly step: StepName }
  | { readonly kind: 'throws'; readonly error: unknown }
  | { readonly kind: 'ends' | 'waits' | 'restarts' };

/** The function does not reach a stored step. Whether the step was renamed, removed or only preceded is unknown. */
export class StepsChangedError extends SynodError {
  /** @param answer An answer of `patched` that the function has not asked for either. */
  constructor(missed: Entry, deviation: Deviation, answer?: Entry) {
    const stored = `the stored ${describeCall(missed)} (${missed.status ?? 'false'})`;
    const remedies = [
      answer && `This run has received false from patched(${JSON.stringify(answer.name)}), so keep that call`,
      missed !== answer && remedyFor(missed, deviation),
      'To keep the old code for this run, raise the version and list the old function in `previous`',
      'If the code has not changed, its path depends on something outside its steps',
    ];
    super(
      'SYNOD_STEPS_CHANGED',
      `the function ${problemOf(deviation, stored)}. ${remedies.filter(Boolean).join('. ')}`,
      deviation.kind === 'throws' ? { cause: deviation.error } : undefined,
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

function remedyFor({ kind, name, id }: Entry, deviation: Deviation): string {
  const old = JSON.stringify(name);
  const migration = 'raise the version, and let a migration set context.steps to';
  const drop = `steps.filter((s) => s.name !== ${old})`;
  if (deviation.kind !== 'starts') return `To forget the stored step, ${migration} ${drop}`;
  const { step } = deviation;
  const now = JSON.stringify(step.name);
  const renaming = step.id === id ? `name: ${now}` : `name: ${now}, id: ${JSON.stringify(step.id)}`;
  const rename = `steps.map((s) => s.name === ${old} ? { ...s, ${renaming} } : s)`;
  const migrations =
    step.kind === kind
      ? `renamed or removed, ${migration} ${rename} or ${drop}`
      : `removed, ${migration} ${drop}`;
  return `If the new step was inserted, pass it { added: true } to run it now, or skip it with if (patched(${now})). If the stored step was ${migrations}`;
}

/** Warns that a function continues after a deploy that `strictDeploys` would refuse, or that it has to wait. */
export class UncheckedDeployError extends SynodError {
  constructor(name: string, kind: Change['kind'], change: string) {
    const advice =
      kind === 'deferred'
        ? 'If it never gets there, it waits for as long as the added step does'
        : `${kind === 'guessed' ? 'Synod has guessed that the new step was inserted, and not renamed' : 'If that step was renamed, its effect will be repeated'}. Export \`strictDeploys = true\` from the machines module, and declare such changes`;
    super(
      'SYNOD_STEPS_CHANGED',
      `after a deploy, the function '${name}' ${change}. ${advice} (docs/actors/functions.md#deploys)`,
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
