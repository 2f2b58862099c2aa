import { SynodError } from '../../../../actors/support/errors.ts';
import { describeThrown } from '../thrown.ts';
import { labelOf } from './definition.ts';
import type { StepName } from './types.ts';

const PROBLEMS = {
  nested:
    'was called inside a step. A completed step never runs again, so nothing within it can be resumed. Call it from the function itself, or from a helper that the function awaits',
  foreign:
    'awaits something other than its steps, such as a timer or a request, which a restart could not repeat. Move that work into a step, or use `sleep`',
  repeated:
    'would take effect again whenever a durable function runs from its start. Use the `send`, `start` or `reply` that the function receives',
};

/** A durable function does something that cannot be recovered. */
export class BadStepError extends SynodError {
  constructor(subject: string, problem: keyof typeof PROBLEMS) {
    super('SYNOD_BAD_STEP', `${subject} ${PROBLEMS[problem]}`);
  }
}

export class TooManyStepsError extends SynodError {
  constructor(stepsMax: number) {
    super(
      'SYNOD_TOO_MANY_STEPS',
      `the function has reached the limit of ${stepsMax} steps, all of which are stored. Let it do one round of the work, and invoke it from a state that loops`,
    );
  }
}

/** The function does not ask for a stored step. */
export class StepsChangedError extends SynodError {
  constructor(
    missing: StepName & { readonly status: string },
    added?: StepName,
    thrown?: { error?: unknown },
  ) {
    const step = `${missing.kind} '${labelOf(missing)}'`;
    const problem =
      missing.status === 'running'
        ? `no longer reaches the ${step}, for which it was waiting${thrown ? `, but throws ${describeThrown(thrown.error)}` : ''}`
        : `meets the new ${added!.kind} '${labelOf(added!)}', while the completed ${step} has vanished`;
    super(
      'SYNOD_STEPS_CHANGED',
      `the function ${problem}. Restore that step, or raise the version and rename or drop it in a migration. If the code has not changed, its path depends on the time, on chance or on other data from outside its steps`,
      thrown && { cause: thrown.error },
    );
  }
}

export class UnrepeatableStepError extends SynodError {
  constructor(actor: string, failed: StepName, later: StepName, cause: unknown) {
    super(
      'SYNOD_CANNOT_RETRY',
      `${actor} cannot repeat its failed ${failed.kind} '${labelOf(failed)}', because '${labelOf(later)}' has started since, and without that its function throws again: ${describeThrown(cause)}. Correct the function, or delete the actor and start it again`,
      { cause },
    );
  }
}
