import { SynodError } from '../../../actors/support/errors.ts';

declare const SOURCE: unique symbol;

/** Objects whose properties are data, or whose methods make no sense across threads. */
type Opaque = readonly unknown[] | Date | RegExp | ReadonlyMap<unknown, unknown> | ReadonlySet<unknown>;

type Methods<Service> = {
  readonly [Key in keyof Service as Key extends string
    ? NonNullable<Service[Key]> extends object
      ? NonNullable<Service[Key]> extends Opaque
        ? never
        : Key
      : never
    : never]: Async<Service[Key]>;
};

type Async<Value> = Value extends (...values: infer Arguments) => infer Result
  ? // An async method stays as it is, which keeps its type parameters and overloads.
    Result extends Promise<unknown>
    ? Value
    : (...values: Arguments) => Promise<Awaited<Result>>
  : Value extends object
    ? Methods<Value>
    : Value;

/**
 * The `services` of a system as its machines see them: every method is async, and properties that hold data are absent.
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

type ReceiverOf<Export> = Export extends {
  provide(implementations: { readonly services?: infer Services }): unknown;
}
  ? Receiver<Services>
  : Export extends (config: never, context: infer Context) => unknown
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

/** A method of a service does not exist, or a value cannot pass between it and an executor. */
export class BadServiceCallError extends SynodError {
  constructor(path: readonly string[], problem: string, cause?: unknown) {
    super(
      'SYNOD_BAD_SERVICE_CALL',
      `${nameOfService(path)} ${problem}`,
      cause === undefined ? {} : { cause },
    );
  }
}

export function nameOfService(path: readonly string[]): string {
  return ['services', ...path].join('.');
}
