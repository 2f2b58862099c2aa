import { withAmbient } from '../../../../actors/platform/ambient.ts';
import { isObject } from '../../../../actors/support/realms.ts';
import { UnsafeEditError } from '../../logic/errors.ts';
import { describeThrown } from '../../logic/thrown.ts';

export interface Failure {
  readonly problem: string;
  /** Whether the function may have failed only because it was given no real actor. */
  readonly isInconclusive: boolean;
  readonly needsEvent: boolean;
}

type Evaluation = { readonly value: unknown } | Failure;

/** Calls an `input` or delay function without a running actor, and without the event that entered its state. */
export function evaluate(compute: unknown, context: unknown, self: object = {}): Evaluation {
  if (typeof compute !== 'function') return { value: compute };
  let needsEvent = false;
  let needsActor = false;
  const standIn = () => {
    needsActor = true;
    return self;
  };
  const args = {
    context,
    get event(): never {
      needsEvent = true;
      throw new Error(
        'it reads the event that entered the state, which is not stored. Read the context instead',
      );
    },
    get self(): object {
      return standIn();
    },
    get system(): object {
      return standIn();
    },
  };
  try {
    return { value: compute(args) };
  } catch (error) {
    return { problem: describeThrown(error), isInconclusive: needsActor && !needsEvent, needsEvent };
  }
}

/** Returns the error for a function that cannot be evaluated. A migration can repair the context, but not the event. */
export function notComputable(subject: string, { problem, needsEvent }: Failure): Error {
  return new (needsEvent ? UnsafeEditError : Error)(`${subject} cannot be computed: ${problem}`);
}

/** Returns a copy of a context in which reading one of the given properties throws. */
export function withoutProperties(context: unknown, keys: readonly string[]): unknown {
  if (keys.length === 0 || !isObject(context)) return context;
  const get = (): never => {
    throw new Error('it reads a part of the context that has changed');
  };
  return Object.defineProperties(
    { ...context },
    Object.fromEntries(keys.map((key) => [key, { get, enumerable: true }])),
  );
}

/**
 * Calls `run` while `Date` and `Temporal.Now` report `timeMs` as the current time. A delay that computes the time left until a
 * deadline would otherwise lose the time that has passed twice.
 */
export function asOf<Result>(timeMs: number, run: () => Result): Result {
  return withAmbient({ timeMs: () => timeMs }, run);
}
