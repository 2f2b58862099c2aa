import { SynodError } from '../../../actors/support/errors.ts';
import type { TemporalValue } from '../../../actors/support/temporal.ts';

declare const SOURCE: unique symbol;

/** Objects whose properties are data, or whose methods cannot work across threads. */
type Opaque =
  readonly unknown[] | Date | TemporalValue | RegExp | ReadonlyMap<unknown, unknown> | ReadonlySet<unknown>;

type Methods<Service> = {
  readonly [Key in keyof Service as Key extends string
    ? NonNullable<Service[Key]> extends object
      ? NonNullable<Service[Key]> extends Opaque
        ? never
        : Key
      : never
    : never]: Async<Service[Key]>;
};

type IsPromise<Result> = [Result] extends [Promise<unknown>] ? true : false;

type Awaitable<Arguments extends unknown[], Result> =
  IsPromise<Result> extends true ? unknown : (...values: Arguments) => Promise<Awaited<Result>>;

/** Makes the last eight overloads async. If some already are, the method itself follows, with their type parameters. */
type Overloads<Method> = Method extends {
  (...values: infer A1): infer R1;
  (...values: infer A2): infer R2;
  (...values: infer A3): infer R3;
  (...values: infer A4): infer R4;
  (...values: infer A5): infer R5;
  (...values: infer A6): infer R6;
  (...values: infer A7): infer R7;
  (...values: infer A8): infer R8;
}
  ? Awaitable<A1, R1> &
      Awaitable<A2, R2> &
      Awaitable<A3, R3> &
      Awaitable<A4, R4> &
      Awaitable<A5, R5> &
      Awaitable<A6, R6> &
      Awaitable<A7, R7> &
      Awaitable<A8, R8> &
      (true extends
        | IsPromise<R1>
        | IsPromise<R2>
        | IsPromise<R3>
        | IsPromise<R4>
        | IsPromise<R5>
        | IsPromise<R6>
        | IsPromise<R7>
        | IsPromise<R8>
        ? Method
        : Methods<Method>)
  : never;

type Async<Value> = Value extends (...values: never) => infer Result
  ? // An async method stays as it is, which keeps its type parameters and overloads.
    IsPromise<Result> extends true
    ? Value
    : Overloads<Value>
  : Value extends object
    ? Methods<Value>
    : Value;

/**
 * The `services` of a system as its machines see them: every method is async, and properties that hold data are absent.
 * A generic method keeps its type parameters only if it is already async.
 *
 * A method keeps its `this`, and may be nested. Calls are sent in order, in the next microtask, whether or not they are
 * awaited. Inside the method, the step's trace continues, and `currentActor()` returns the calling actor. A signal in an
 * argument also aborts if the calling thread is replaced or the system has closed.
 *
 * An error that is thrown or passed as an argument keeps its name, message, code, cause, stack and plain properties, and
 * loses those that hold class instances. A method that does not exist, or a result that cannot be copied, fails the actor,
 * and the call never settles. Outside a step or an invoked promise, the call rejects instead.
 *
 * Actors begin to call services once `createActorSystem` has resolved, or has called `onOpen`. If a method fails because
 * it calls a system that is closing, the step uses up no attempt, and runs again at the next start.
 *
 * Reading a data property of a service throws if the service had that property when the system started. Synod treats a
 * getter, or a property that was added later, as a method, so reading one returns a function instead of the value.
 *
 * Reading a member of a call's promise, other than `then`, `catch` or `finally`, withdraws the call if it has not been
 * sent yet. Synod makes an exception for the members that loggers and promise helpers read to classify a value. These
 * members are `undefined`. They include most symbols, names that start with `_`, and names such as `toJSON`, `inspect`,
 * `status`, `cancel`, `pipe` and `schedule`. For a library that reads other members, pass `result.then()`, which is an
 * ordinary promise. A refused call fails its step even if nothing awaits the call.
 *
 * @example
 * type Services = AsyncServices<{ prices: { of(item: string): number } }>;
 * export const quote = fromSteps(async ({ input, step, services }: Steps<string, never, Services>) =>
 *   step('price', () => services.prices.of(input)),
 * );
 */
export type AsyncServices<Services> = Methods<Services> & {
  /** Exists only in the type, to check the `services` option against it. */
  readonly [SOURCE]?: (services: Services) => void;
};

type Receiver<Services> = typeof SOURCE extends keyof Services ? NonNullable<Services[typeof SOURCE]> : never;

/** `void` keeps TypeScript from inferring the result of an inline `provide`, which would be circular in version 7.1. */
type ReceiverOf<Export> = Export extends {
  provide(implementations: { readonly services?: infer Services }): unknown;
}
  ? Receiver<Services>
  : Export extends (config: never, context: infer Context) => void
    ? Context extends { readonly services: infer Services }
      ? Receiver<Services>
      : never
    : never;

/** The `services` that the functions and the `provide` of a machines module declare with {@link AsyncServices}. */
export type ServicesOf<Module> = [
  { [Name in keyof Module]: ReceiverOf<Module[Name]> }[keyof Module],
] extends [(services: infer Services) => void]
  ? Services & object
  : object;

export const OWN_METHOD_REMEDY =
  'put the whole query into a method of your own, such as `services: { orders: { remove: (id) => db.from("orders").where({ id }).delete() } }` (docs/actors/services.md)';

/** A method of a service does not exist, its result was used in a query, or a value cannot pass between it and an executor. */
export class BadServiceCallError extends SynodError {
  constructor(path: readonly string[], problem: string, cause?: unknown) {
    super(
      'SYNOD_BAD_SERVICE_CALL',
      `${nameOfService(path)} ${problem}`,
      cause === undefined ? {} : { cause },
    );
  }
}

/** This process lacks a service or a method. No actor may fall back, because another process can do the work. */
export class MissingServiceError extends SynodError {
  constructor(problem: string, cause?: unknown) {
    super(
      'SYNOD_BAD_SERVICE_CALL',
      `${problem}. If the code needs that, pass it in the \`services\` option of createActorSystem or createTestSystem in every process, and retry the actor. Otherwise, correct the code (docs/actors/services.md)`,
      cause === undefined ? {} : { cause },
    );
  }
}

export function nameOfService(path: readonly string[]): string {
  return ['services', ...path].join('.');
}
