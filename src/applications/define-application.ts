import { SynodError } from '../../actors/support/errors.ts';
import {
  callback,
  checkOptions,
  flag,
  object,
  optionsOf,
  recordOf,
  required,
  text,
} from '../../actors/support/options.ts';
import type { Application } from '../../machines/replication/application/application.ts';
import type { CallOf, Handlers, NoHandlers, ResultOf } from '../client/named-calls.ts';
import type { ReadableTypedState, TypedState } from './typed-state.ts';

/** The argument of {@link defineApplication}. */
export interface ApplicationDefinition<Operations, Queries> {
  /** A name that is unique within the cluster. Data is stored under this name, so never change it. */
  readonly name: string;
  /** The `import.meta.url` of the module that exports the application. Node threads import it from there. */
  readonly module: string;
  /** The version of the code. Change it whenever an operation is added, removed or changed. */
  readonly version: string;
  /** The complete application of the version before this one, for a rolling deploy. */
  readonly previous?: Application<never, unknown, never> | undefined;
  /** Lets the operations read `state.elapsedMs`. */
  readonly usesTime?: boolean;
  /** One function for each `type` of operation. Each must be synchronous and deterministic. */
  readonly operations: Operations;
  /** One function for each `type` of query. Each must be synchronous and free of side effects. */
  readonly queries?: Queries;
  /** Validates an operation on the client, before it is replicated. Throws if the operation is invalid. */
  check?(operation: unknown): void;
  /** Validates a query on the client, before it is sent. Throws if the query is invalid. */
  checkQuery?(query: unknown): void;
}

/** An {@link Application} with named operations and queries. Create one with {@link defineApplication}. */
export interface DefinedApplication<Operations, Queries>
  extends Application<CallOf<Operations>, ResultOf<Operations>, CallOf<Queries>, ResultOf<Queries>> {
  readonly version: string;
  /**
   * The functions of the operations. The next version can spread them into its own if both use the same `Values`. So add new
   * keys to that shared type, because a `scan` in an older function can yield them too.
   */
  readonly operations: Operations;
  /** The functions of the queries. */
  readonly queries: Queries;
}

type AnyHandlers = Handlers<unknown>;
type AnyDefinition = ApplicationDefinition<AnyHandlers, AnyHandlers>;

const DEFINITION = required(
  optionsOf<AnyDefinition>({
    name: required(text),
    module: required(text),
    version: required(text),
    previous: object,
    usesTime: flag,
    operations: required(recordOf(required(callback))),
    queries: recordOf(required(callback)),
    check: callback,
    checkQuery: callback,
  }),
);

/**
 * Returns a function that defines an application whose stored values have the types in `Values`. The extra call is
 * needed because TypeScript infers either all type arguments of a call or none.
 *
 * @example
 * ```ts
 * export const counters = defineApplication<Record<string, number>>()({
 *   name: 'counters',
 *   module: import.meta.url,
 *   version: '1',
 *   operations: {
 *     add({ counter, amount }: { counter: string; amount: number }, state) {
 *       const total = (state.get(counter) ?? 0) + amount;
 *       state.put(counter, total);
 *       return total;
 *     },
 *   },
 *   queries: { total: ({ counter }: { counter: string }, state) => state.get(counter) ?? 0 },
 * });
 * ```
 */
export function defineApplication<Values extends object = Record<string, unknown>>(): <
  Operations extends Handlers<TypedState<Values>>,
  Queries extends Handlers<ReadableTypedState<Values>>,
>(
  definition: ApplicationDefinition<Operations, Queries>,
) => DefinedApplication<Operations, NoHandlers<Queries>>;
/**
 * Defines an application with named operations and queries, whose stored values have the type `unknown`. A call such
 * as `client.execute(counters, { type: 'add', amount: 1 })` runs the function that `type` names, and has its result
 * type. If no function has that name, the call rejects with `SYNOD_UNKNOWN_OPERATION` and has no effect.
 *
 * @throws BadOptionError if the definition is invalid.
 */
export function defineApplication<
  Operations extends Handlers<TypedState>,
  Queries extends Handlers<ReadableTypedState>,
>(
  definition: ApplicationDefinition<Operations, Queries>,
): DefinedApplication<Operations, NoHandlers<Queries>>;
export function defineApplication(...given: readonly unknown[]): unknown {
  return given.length === 0 ? define : define(given[0] as AnyDefinition);
}

function define(definition: AnyDefinition): DefinedApplication<AnyHandlers, AnyHandlers> {
  checkOptions(DEFINITION, definition);
  const { queries = {}, operations } = definition;
  return {
    ...definition,
    queries,
    apply: dispatcher(definition, 'operation', operations),
    query: dispatcher(definition, 'query', queries),
  };
}

/** Returns an `apply` or a `query` that calls the handler that the input's `type` names. */
function dispatcher(
  { name, version }: AnyDefinition,
  kind: 'operation' | 'query',
  handlers: AnyHandlers,
): (input: unknown, state: unknown) => unknown {
  // A map has no inherited entries, such as `constructor`, that a caller could name.
  const byType = new Map<unknown, AnyHandlers[string]>(Object.entries(handlers));
  return (input, state) => {
    const type = (input as { readonly type?: unknown } | null | undefined)?.type;
    const handler = byType.get(type);
    if (handler !== undefined) return handler.call(handlers, input as never, state);
    const missing = typeof type === 'string' ? `"${type.slice(0, 100)}"` : 'without a string as its `type`';
    throw new SynodError(
      'SYNOD_UNKNOWN_OPERATION',
      `version ${version} of application "${name}" has no ${kind} ${missing}, so the call had no effect. ` +
        `Deploy a version that has it and call client.waitForVersion, or use one of these: ${[...byType.keys()].join(', ') || 'none'}`,
    );
  };
}
