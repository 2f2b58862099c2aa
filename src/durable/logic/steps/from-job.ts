import type { AnyEventObject } from 'xstate';
import {
  callback,
  checkOption,
  checkOptions,
  optionsOf,
  required,
} from '../../../../actors/support/options.ts';
import type { JobCode } from './definition.ts';
import { logicOfFunction, VERSION_RULES } from './from-steps.ts';
import { NAME, policyOf, STEP_RULES } from './requests.ts';
import type { FromStepsOptions, StepContext, StepOptions, Steps, StepsLogic } from './types.ts';

/**
 * The argument of a job's handler.
 *
 * @typeParam Input The input of the job.
 * @typeParam Services What `provide` returns as `services`, or else the `AsyncServices` of the system.
 */
export interface Job<Input = unknown, Services = unknown> extends StepContext<Input> {
  /** The input with which the job was started or invoked. Each attempt receives its own copy, except under plain XState. */
  readonly input: Input;
  /** A reference to this job. Its `id` is that of the top-level actor. */
  readonly self: Steps['self'];
  /** The `services` that `provide` has supplied for this job, or else those of the system. */
  readonly services: Services;
}

/** Options for `fromJob`: those of its step, and the `version` and `previous` of a function. */
export interface FromJobOptions<Input = unknown>
  extends Omit<StepOptions<Input>, 'added' | 'signal'>,
    FromStepsOptions {
  /** The name of the job's step. Defaults to `run`. */
  readonly step?: string | undefined;
}

const OPTIONS = optionsOf<FromJobOptions>({
  ...STEP_RULES,
  ...VERSION_RULES,
  step: { ...NAME, isRequired: false },
});

/**
 * Creates a durable function whose only step runs a handler. Like any step, it makes up to 5 attempts by default, and an attempt that
 * a crash interrupts runs again with the same `idempotencyKey`. The handler's result is the actor's output.
 *
 * With a `queue`, the job waits without being loaded, and on PostgreSQL, any worker that has room can run it. To detect
 * changed code, Synod compares the source text of the handler and of the options, as it does for a function.
 *
 * The result can have up to about 7 MB, because Synod stores it both for the step and as the output. A job is stored exactly
 * like a function that returns `step('run', handler, options)`, so a deploy can turn one into the other.
 *
 * @throws BadOptionError if an argument is invalid.
 *
 * @example
 * import { fromJob, type Job } from 'synod/actor';
 *
 * export const greet = fromJob(({ input }: Job<{ tenant: string; name: string }>) => console.log(`Hello, ${input.name}`), {
 *   queue: 'mail',
 *   key: ({ input }) => input.tenant,
 * });
 */
export function fromJob<Output, Input = unknown, Services = unknown>(
  handler: (job: Job<Input, Services>) => Output | PromiseLike<Output>,
  options?: FromJobOptions<NoInfer<Input>>,
): StepsLogic<Input, AnyEventObject, Output, Services> {
  checkOption(required(callback), handler, 'handler');
  checkOptions(OPTIONS, options);
  const { step: name = 'run', version, previous, ...stepOptions } = (options ?? {}) as FromJobOptions;
  const { id, key, priority } = stepOptions;
  const job: JobCode = {
    step: { kind: 'step', name, ...(id !== undefined && { id: String(id) }) },
    policy: policyOf(stepOptions),
    computesPlace: typeof key === 'function' || typeof priority === 'function',
    text: `'${name}', ${handler}, ${textOf(stepOptions)}`,
  };
  const run = (steps: Steps): Promise<Output> => {
    const jobOf = (context: StepContext): Job => ({
      ...context,
      self: steps.self,
      get services() {
        return steps.services;
      },
    });
    return steps.step(name, (context) => handler(jobOf(context) as Job<Input, Services>), stepOptions);
  };
  return logicOfFunction(run, { version, previous }, job) as never;
}

/** Returns an option as source text, so that it is compared like the text of a function. */
function textOf(option: unknown): string {
  if (typeof option === 'string') return JSON.stringify(option);
  if (typeof option !== 'object' || option === null) return String(option);
  return `{${Object.entries(option).map(([name, value]) => `${name}: ${textOf(value)}`)}}`;
}
