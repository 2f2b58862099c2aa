import { createHash } from 'node:crypto';
import type { AnyActorScope, AnyEventObject, AnyMachineSnapshot, AnyStateMachine, EventObject } from 'xstate';
import { BadOptionError } from '../../../../actors/support/errors.ts';
import type { Rule } from '../../../../actors/support/options.ts';
import {
  callback,
  checkOption,
  checkOptions,
  optionsOf,
  required,
  text,
} from '../../../../actors/support/options.ts';
import { createMachine } from '../../../../actors/xstate/library.ts';
import { acceptEveryEvent } from '../../../../actors/xstate/machines.ts';
import { overrideMachine } from '../../../../actors/xstate/overrides.ts';
import { gates } from '../gated-machine.ts';
import type { FunctionCode, JobCode } from './definition.ts';
import { DEFINITION, functionOf, previousOf, type StepsDefinition } from './definition.ts';
import { codeLabelOf, Driver, driverOf, type FunctionSnapshot } from './driver.ts';
import type { FromStepsOptions, Steps, StepsContext, StepsImplementations, StepsLogic } from './types.ts';
import { StepAttempts } from './work/step-attempts.ts';
import { STEP_LOGIC } from './work/step-children.ts';

export const VERSION_RULES: Readonly<Record<keyof FromStepsOptions, Rule>> = {
  version: text,
  previous: {
    expected: 'an array of results of fromSteps',
    accepts: (value) => Array.isArray(value) && Array.from(value).every(functionOf),
  },
};
const OPTIONS = optionsOf<FromStepsOptions>(VERSION_RULES);
const SIGNATURE_LENGTH = 8;

/** XState accepts no logic whose event is `never`. */
type Accepted<Event> = unknown extends Event
  ? AnyEventObject
  : [Event] extends [never]
    ? { type: never }
    : Event;

/**
 * Creates actor logic from an async function whose progress is stored. Export it from the machines module, or invoke it
 * from a state. `snapshot.value` is the name of its oldest unfinished step, and its result is the actor's output.
 *
 * After a restart or an eviction, the function runs again from its start, and its completed steps resolve with their stored
 * results. All side effects, and all reads of changing data, must therefore be inside a `step`. Between steps, the clocks show
 * the time of the last result, and `Math.random` and `crypto.randomUUID` return the same values in every replay.
 *
 * Awaiting a promise that is not Synod's, such as a timer, outside a step fails the actor with `SYNOD_BAD_STEP`. While a
 * step or a wait is pending, Synod notices such a promise only when it settles. If the function ends first, the steps
 * after the promise never run. An eviction runs no `catch` or `finally` block.
 *
 * If a step fails the run, the actor's `failedEvent` and its dead letter name that step, as in
 * `{ type: 'step ship', step: 'ship' }`.
 *
 * @throws BadOptionError if an argument is invalid.
 *
 * @example
 * export const signUp = fromSteps(async ({ input, step, receive }: Steps<{ email: string }, { type: 'confirm' }>) => {
 *   const user = await step('create', ({ idempotencyKey }) => users.create(input.email, { idempotencyKey }));
 *   if (!(await receive('confirmation', { type: 'confirm', timeoutMs: 3 * DAY_MS }))) return 'expired';
 *   await step('welcome', () => mail.welcome(user), { attemptsMax: 10 });
 *   return 'active';
 * });
 */
export function fromSteps<
  Output,
  Input = unknown,
  Event extends EventObject = AnyEventObject,
  Services = unknown,
  State = unknown,
>(
  run: (steps: Steps<Input, Event, Services, State>) => Output | PromiseLike<Output>,
  options?: FromStepsOptions,
): StepsLogic<Input, Accepted<Event>, Output, Services, State> {
  checkOption(required(callback), run, 'run');
  checkOptions(OPTIONS, options);
  return logicOfFunction(run as never, options ?? {}, undefined) as never;
}

/** @throws BadOptionError if two versions are the same. */
export function logicOfFunction(
  run: FunctionCode['run'],
  options: FromStepsOptions,
  job: JobCode | undefined,
): AnyStateMachine {
  const { version } = options;
  const previous = (options.previous ?? []).map((logic) => {
    const { run, version, signature, job } = functionOf(logic)!;
    return { run, version, signature, job };
  });
  const versions = [version, ...previous.map((code) => code.version)];
  if (new Set(versions).size < versions.length)
    throw new BadOptionError(
      'previous',
      versions.slice(1),
      `versions that differ from each other and from the function's own (${version ?? 'none'})`,
    );
  const signature = createHash('sha256')
    .update(`${version} ${job?.text ?? run}`)
    .digest('base64url')
    .slice(0, SIGNATURE_LENGTH);
  const config = { id: 'steps', ...(version !== undefined && { version }) };
  return machineOf(config, { run, version, signature, job, previous, identity: run });
}

/**
 * Returns a machine without states, so that all tools for machines accept it. Its snapshots have a value that names no
 * state, so it replaces the methods that would look that value up.
 */
function machineOf(config: object, definition: StepsDefinition): AnyStateMachine {
  const machine: AnyStateMachine = createMachine(config, { actors: STEP_LOGIC });
  const { restoreSnapshot, start } = machine;
  const blank: AnyMachineSnapshot = machine.resolveState({ value: {}, context: {} });
  // A function keeps every event for a later `receive`.
  acceptEveryEvent(machine);
  overrideMachine(machine, {
    provide: ({ services = definition.services, steps }: StepsImplementations) =>
      machineOf(config, { ...definition, services, steps: { ...definition.steps, ...steps } }),
    getInitialSnapshot({ system }: AnyActorScope, given: unknown) {
      const input = gates.get(system)?.functions.copy(given) ?? given;
      return {
        ...blank,
        value: 'starting',
        ...codeLabelOf(definition),
        context: { input, steps: [], events: [] } satisfies StepsContext,
      };
    },
    restoreSnapshot(saved: FunctionSnapshot, scope: AnyActorScope) {
      const { value, context, version, signature, keyHistory, origin } = saved;
      const stored = Object.entries(saved.children as Record<string, { src: unknown; snapshot: never }>);
      const actors = Object.fromEntries(stored.filter(([, { src }]) => src !== 'step'));
      const restored = restoreSnapshot(
        { ...saved, value: {}, context: {}, children: actors } as never,
        scope,
      );
      const children = stored.map(([id, { src, snapshot }]) => [
        id,
        src === 'step' ? new StepAttempts(scope.self, id, snapshot) : restored.children[id],
      ]);
      return Object.assign(restored, {
        children: Object.fromEntries(children),
        value,
        context,
        ...codeLabelOf({ version, signature }),
        ...(keyHistory && { keyHistory }),
        ...(origin && { origin }),
      });
    },
    resolveState: (state: object) => ({ ...blank, ...state }),
    start(snapshot: FunctionSnapshot, scope: AnyActorScope): void {
      const previous = previousOf(machine, snapshot.version);
      const driver = new Driver({ ...definition, ...previous }, snapshot, scope);
      start(snapshot);
      driver.start();
    },
    transition: (snapshot: AnyMachineSnapshot, event: EventObject, { self }: AnyActorScope) =>
      driverOf(self)?.transition(snapshot, event) ?? snapshot,
  });
  return Object.assign(machine, { [DEFINITION]: definition });
}
