import type { Random } from '../../actors/core/world.ts';
import {
  anything,
  callback,
  checkOption,
  checkOptions,
  listOf,
  optionsOf,
  recordOf,
  required,
} from '../../actors/support/options.ts';
import { isObject } from '../../actors/support/realms.ts';
import type { Application } from '../../machines/replication/application/application.ts';
import { isApplication } from '../../machines/replication/application/load-applications.ts';
import type { ReadableTypedState } from './typed-state.ts';

/** An operation or a query, or a function that draws one. Such a function must use no other source of randomness. */
export type Sample<Input> = Input | ((random: Random) => Input);

/** A condition on the state of an application. */
// biome-ignore lint/suspicious/noExplicitAny lint/suspicious/noConfusingVoidType: only the author knows the values, and assertions return nothing.
export type StateInvariant = (state: ReadableTypedState<Record<string, any>>) => boolean | void;

/** The second argument of {@link defineWorkload}. */
export interface WorkloadDefinition<Operation = unknown, Query = unknown> {
  /** The operations from which the clients choose at random. */
  readonly operations: readonly Sample<Operation>[];
  /** The queries from which the clients choose at random. */
  readonly queries?: readonly Sample<Query>[];
  /**
   * Conditions by name, which the simulator checks after each operation that succeeds. An invariant is violated if it returns
   * false or if an assertion in it fails.
   */
  readonly invariants?: Readonly<Record<string, StateInvariant>>;
}

/** The result of {@link defineWorkload}. */
export interface ApplicationWorkload extends Required<WorkloadDefinition> {
  readonly application: Application;
}

const SAMPLES = listOf('samples', anything.accepts);

const DEFINITION = required(
  optionsOf<WorkloadDefinition>({
    operations: required({
      expected: 'an array with at least one operation, or function that draws one',
      accepts: (value) => SAMPLES.accepts(value) && (value as readonly unknown[]).length > 0,
    }),
    queries: SAMPLES,
    invariants: recordOf(required(callback)),
  }),
);

/**
 * Describes how to exercise an application, and what must hold in its state. Export the result under any name, and pass the
 * module to `synod simulate`, `synod search` or `synod bench` with `--application`, or to `checkApplication`. In a
 * benchmark, a call that the application rejects with a `code` counts as completed.
 *
 * @throws BadOptionError if an argument is invalid.
 * @example
 * ```ts
 * const counter = defineApplication<{ total: number }>()({
 *   name: 'counter',
 *   module: import.meta.url,
 *   version: '1',
 *   operations: { add: ({ by }: { by: number }, state) => state.put('total', (state.get('total') ?? 0) + by) },
 *   queries: {},
 * });
 * export const workload = defineWorkload(counter, {
 *   operations: [(random) => ({ type: 'add', by: random.integer(1, 9) })],
 *   invariants: { 'the total is positive': (state) => state.get('total') > 0 },
 * });
 * ```
 */
export function defineWorkload<Operation, Query>(
  application: Application<Operation, unknown, Query>,
  definition: NoInfer<WorkloadDefinition<Operation, Query>>,
): ApplicationWorkload {
  checkOption(required({ expected: 'an application', accepts: isApplication }), application, 'application');
  checkOptions(DEFINITION, definition);
  const { operations, queries = [], invariants = {} } = definition;
  return { application: application as Application, operations, queries, invariants };
}

export function isWorkload(value: unknown): value is ApplicationWorkload {
  return (
    isObject(value) && 'operations' in value && 'application' in value && isApplication(value.application)
  );
}

/** Chooses one of several samples, and returns its operation or query. */
export function drawSample(samples: readonly Sample<unknown>[], random: Random): unknown {
  const sample = samples[random.integer(0, samples.length - 1)];
  return typeof sample === 'function' ? sample(random) : sample;
}
