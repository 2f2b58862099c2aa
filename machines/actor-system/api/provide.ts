import type { AnyStateMachine } from 'xstate';

/** The second argument of a {@link Provide} function. */
export interface ProvideContext {
  /**
   * Registers a function that releases what `provide` has opened. The functions run in reverse order when the
   * system closes, after the cleanups of the actors, or immediately if `provide` fails.
   *
   * @example
   * const pool = new Pool({ connectionString: config.databaseUrl });
   * onClose(() => pool.end());
   */
  readonly onClose: (close: () => unknown) => void;
}

/** The `actors`, `actions`, `guards` and `delays` of one machine, as for XState's `machine.provide`. */
export type Implementations<Machine extends AnyStateMachine> = Parameters<Machine['provide']>[0];

/** Implementations by the export name of their machine. */
export type Provided<Machines> = {
  readonly [Name in keyof Machines as Machines[Name] extends AnyStateMachine
    ? Name
    : never]?: Machines[Name] extends AnyStateMachine ? Implementations<Machines[Name]> : never;
};

/**
 * Opens the dependencies of the machines, and returns the implementations that use them. Export it as
 * `provide` from the machines module. It runs once on each executor thread, before any actor does, and never
 * on the calling thread.
 *
 * @param config A copy of the `config` option of `createActorSystem`.
 *
 * @example
 * export const provide: Provide<{ order: typeof order }, { databaseUrl: string }> = (config, { onClose }) => {
 *   const pool = new Pool({ connectionString: config.databaseUrl });
 *   onClose(() => pool.end());
 *   return { order: { actors: { save: fromPromise(({ input }) => saveOrder(pool, input)) } } };
 * };
 */
export type Provide<Machines, Config = undefined> = (
  config: Config,
  context: ProvideContext,
) => Provided<Machines> | Promise<Provided<Machines>>;

/**
 * The `provide` option of `fromMachine`. The condition makes TypeScript infer `Machine` before it checks the
 * function, which `assign` and similar calls in the function depend on.
 */
export type ProvideOne<Machine, Config> = Machine extends AnyStateMachine
  ? (config: Config, context: ProvideContext) => Implementations<Machine> | Promise<Implementations<Machine>>
  : never;

/** A `provide` function whose result has not been validated. */
export type AnyProvide = (config: never, context: ProvideContext) => unknown;

/** The type of the `config` that the `provide` function of a machines module accepts. */
export type ConfigOf<Module> = [keyof Module] extends [never]
  ? unknown
  : Module extends { readonly provide: (config: infer Config, context: ProvideContext) => unknown }
    ? Config
    : undefined;
