import { SynodError } from '../../../../actors/support/errors.ts';
import { describeThrown } from '../thrown.ts';
import { labelOf } from './definition.ts';
import type { StepName } from './types.ts';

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
      `the function ${problem}. Restore that step, or raise the version and rename or drop it in a migration. If the code has not changed, it awaits something other than its steps, or its path depends on the time, on chance or on other outside data`,
      thrown && { cause: thrown.error },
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
