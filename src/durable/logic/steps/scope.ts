import { AsyncResource } from 'node:async_hooks';
import { SynodError } from '../../../../actors/support/errors.ts';
import { scope } from '../scope.ts';

const PROBLEMS = {
  nested:
    'was called inside a step. A completed step never runs again, so nothing within it can be resumed. Call it from the function itself, or from a helper that the function awaits',
  foreign:
    'awaits something other than its steps, such as a timer, a request or a signal that other code aborts, which a restart could not repeat. Move that work into a step, or use `sleep`',
  unstarted: 'was not awaited, and the function returned before it could start. Await it, or remove the call',
  unfinished:
    'was not awaited, and the function returned before it had finished. Await it, and any helper or `Promise.all` around it, and use `for…of` instead of `forEach`. If it need not finish, abort it with the option `signal` before the return, or write `step(…).catch(…)` without `await`. Then retry the actor',
  failed:
    'has failed, and the function never awaited it. `describe()` shows its error. Await its promise before the return, or call `catch` on its promise if it may fail',
  overtaken:
    'was called again while it was pending, and an event matches both calls. If the earlier call has lost a race, abort it with the option `signal`, and retry the actor. Otherwise, give each call its own `id`',
  repeated:
    'would take effect again whenever a durable function runs from its start. Use the `send`, `start` or `reply` that the function receives',
  service:
    'was called between steps, and would be called again whenever the function runs from its start. Call it inside a `step`',
};

/** A durable function does something that cannot be recovered. */
export class BadStepError extends SynodError {
  constructor(subject: string, problem: keyof typeof PROBLEMS) {
    super('SYNOD_BAD_STEP', `${subject} ${PROBLEMS[problem]}`);
  }
}

/** A function would drop a step or an event. No other actor may fall back, because the function's work has not failed. */
export class DroppedWorkError extends BadStepError {}

/** @throws BadStepError if the body of a durable function is running. */
export function checkNotInBody(what: string, problem: 'repeated' | 'service' = 'repeated'): void {
  if (scope.getStore()?.part === 'body') throw new BadStepError(what, problem);
}

/** The stores of all `AsyncLocalStorage` instances at the time of a call. */
export type CallContext = Pick<AsyncResource, 'runInAsyncScope'>;

/** The type of the async resource that holds a {@link CallContext}. */
export const CALL_CONTEXT = 'SynodStep';

export function captureContext(): CallContext {
  return new AsyncResource(CALL_CONTEXT, { requireManualDestroy: true });
}
