import { DUE, labelOf } from '../../../durable/logic/steps/definition.ts';
import type { AwaitedActor } from '../../../durable/operating/types.ts';
import { ATTEMPT_ENDED, timerText } from '../drawing/timer-text.ts';
import type { JsonObject } from './json-values.ts';
import type { JsonDescription, JsonState, JsonStep } from './operator.ts';

/** `isSuspended` is set for an unfinished step that cannot continue until an operator or a deploy resumes its actor. */
export type ShownStep = JsonStep & { readonly isSuspended?: boolean };

const PHASES = { waiting: 'waiting for a permit', running: 'running', backingOff: 'backing off' };

/** Events that no user's code sends or handles. */
const INTERNAL_EVENTS: ReadonlyMap<string, string> = new Map([
  [DUE, 'timer'],
  [ATTEMPT_ENDED, 'attempt ended'],
  ['synod.retry.lost', 'attempt interrupted'],
  ['synod.response', 'response'],
  ['synod.load', 'changed while loading'],
]);
/** The author of a statechart knows these by their types. */
const FUNCTION_EVENTS: ReadonlyMap<string, string> = new Map([
  ['xstate.init', 'start'],
  ['synod.cancel', 'cancellation'],
  ['synod.error', 'failure'],
  ['synod.skip', 'skip'],
]);

/** Puts an event of the runtime in words. Returns undefined for any other. */
export function internalEventText(
  type: string,
  isForFunction: boolean,
  hasFailed = false,
): string | undefined {
  // A function fails by way of a timer.
  if (type === DUE && hasFailed) return 'failure';
  const text = INTERNAL_EVENTS.get(type) ?? timerText(type);
  if (text !== undefined || !isForFunction || !/^(synod|xstate)\./.test(type)) return text;
  const [, child] = /^xstate\.(?:done|error)\.actor\.(.*)/s.exec(type) ?? [];
  return child ? `${child} ended` : (FUNCTION_EVENTS.get(type) ?? type.split('.').slice(1).join(' '));
}

/** Removes the timers and invocations that implement steps. A step that is backing off gets the time of its timer. */
export function withoutInternals(actor: JsonDescription): JsonDescription {
  const { timers, invocations, failedEvent } = actor;
  const functions = new Set(
    [{ ...actor, path: [] }, ...invocations].flatMap(({ path, steps }) =>
      steps ? JSON.stringify(path) : [],
    ),
  );
  const isStep = (path: readonly string[] = []): boolean => functions.has(JSON.stringify(path.slice(0, -1)));
  const dueTimes = new Map(timers.map(({ child, dueAt }) => [JSON.stringify(child), dueAt]));
  const stepsOf = ({ steps }: JsonState, path: readonly string[]): Pick<JsonState, 'steps'> | undefined =>
    steps && {
      steps: steps.map((step): ShownStep => {
        if (isSuspendedIn(actor, step)) return { ...step, isSuspended: true };
        const dueAt = step.phase === 'backingOff' && dueTimes.get(JSON.stringify([...path, labelOf(step)]));
        return dueAt ? { ...step, dueAt } : step;
      }),
    };
  const failure =
    failedEvent && (actor.steps || failedEvent.type === DUE) && internalEventText(failedEvent.type, true);
  return {
    ...actor,
    ...stepsOf(actor, []),
    // A function that fails after a step has an event with that step's name.
    ...(failure && { failedEvent: undefined }),
    // An actor whose start has failed has no snapshot to show whether it is a function.
    ...(failedEvent?.type === 'xstate.init' && { failedEvent: { ...failedEvent, type: '(start)' } }),
    timers: timers.filter(({ event, child }) => event.type !== DUE && !isStep(child)),
    invocations: invocations
      .filter(({ path }) => !isStep(path))
      .map(({ isWaitingForPermit, ...child }) => ({
        ...child,
        ...stepsOf(child, child.path),
        ...(isWaitingForPermit && !actor.isPaused && { isWaitingForPermit }),
      })),
  };
}

function isSuspendedIn(actor: JsonDescription, { status, phase }: JsonStep): boolean {
  if (status !== 'running') return false;
  if (actor.status === 'error' || actor.isStranded) return true;
  // A paused actor is in no queue. Its snapshot keeps the place even if the step has since ended, with a result in the mailbox.
  return actor.isPaused && phase === 'waiting';
}

/** Returns the suffix for the status of a step or an invocation. */
export function interruptionsText({ interruptions }: { readonly interruptions?: number }): string {
  if (interruptions === undefined) return '';
  return interruptions === 1 ? ', interrupted once' : `, interrupted ${interruptions} times`;
}

/** Returns what the console and the command line say about a step of a durable function, apart from its times. */
export function stepText(step: ShownStep): { name: string; status: string; problem: string } {
  const { kind, status, outcome, attempts = 1, error, lastError, isDetached } = step;
  const { message = JSON.stringify(error) } = ((error as JsonObject | undefined)?.$error ?? {}) as JsonObject;
  const progress = status === 'running' ? `attempt ${attempts}` : `${attempts} attempts`;
  return {
    name: `${kind} ${labelOf(step)}`,
    status: `${statusText(step)}${outcome && kind !== 'sleep' && kind !== 'receive' ? ` (${outcome})` : ''}${attempts > 1 ? `, ${progress}` : ''}${interruptionsText(step)}${isDetached ? ', not in the code' : ''}`,
    problem: status === 'error' ? `error: ${message}` : lastError ? `last error: ${lastError.message}` : '',
  };
}

function statusText({ kind, status, phase, isSkipped, isSuspended }: ShownStep): string {
  if (isSuspended) return 'suspended';
  if (status !== 'running') return isSkipped ? 'skipped' : status;
  return phase ? PHASES[phase] : kind === 'sleep' ? 'sleeping' : 'waiting';
}

/** Returns the words that precede the name of an awaited actor. */
export function waitText({ result }: AwaitedActor): string {
  return result === undefined ? 'waiting for' : `waiting for the ${result} of`;
}
