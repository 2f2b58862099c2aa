import type { ActorLogic, AnyStateMachine, EventObject, PromiseActorLogic, Snapshot } from 'xstate';

/**
 * The second argument of a {@link Provide} function.
 * @typeParam Services The `AsyncServices` of the system.
 */
export type ProvideContext<Services = unknown> = Closing &
  (unknown extends Services ? Partial<WithServices<Services>> : WithServices<Services>);

interface WithServices<Services> {
  /** The `services` of the system, whose methods run on the calling thread. Empty without that option. */
  readonly services: Services;
}

interface Closing {
  /**
   * Registers a function that releases what `provide` has opened. The functions run in reverse order when the
   * system closes, after the cleanups of the actors, or immediately if `provide` fails.
   *
   * Synod starts these functions at the latest when three quarters of the system's `closeGraceMs` have
   * passed, and waits for them until 95% of it has passed. It waits for each function for up to half of the
   * time that is left, and then starts the next. For example, with 500 ms left, a function that hangs delays
   * the next one by 250 ms.
   *
   * A function that throws or does not finish in time causes the warning `SYNOD_CLOSE_FAILED`, and the others still run.
   * The functions do not run on a thread that crashes or is replaced, or that is stopped because the system has failed to
   * start.
   *
   * @example
   * export function provide(config: { databaseUrl: string }, { onClose }: ProvideContext) {
   *   const pool = new Pool({ connectionString: config.databaseUrl });
   *   onClose(() => pool.end());
   *   return {};
   * }
   */
  readonly onClose: (close: () => unknown) => void;
}

/** The `actors`, `actions`, `guards` and `delays` of one machine, as for XState's `machine.provide`. */
export type Implementations<Machine extends AnyStateMachine> = Parameters<Machine['provide']>[0];

// biome-ignore lint/suspicious/noExplicitAny: only `any` both accepts a fake and is accepted by `machine.provide`.
type Unchecked = any;

/** A fake infers its output from this type. From `Snapshot<Output>`, it would infer `Output | undefined`. */
type Ended<Output> = { status: 'done'; output: Output } | { status: 'active' | 'error' | 'stopped' };

type Finished<Output> =
  | { status: 'done'; output: Output; error: Unchecked; input: Unchecked }
  | { status: 'active' | 'error' | 'stopped'; output: undefined; error: Unchecked; input: Unchecked };

/**
 * Logic that accepts `Input` and has the snapshot `State`. TypeScript reports a mismatch with this type in a few
 * lines. For XState's `ActorLogic`, it prints each signature on the way to the difference.
 */
interface LogicWith<Input, State> {
  getInitialSnapshot: (scope: Unchecked, input: Input) => State;
  transition: Unchecked;
  getPersistedSnapshot: Unchecked;
  restoreSnapshot?: Unchecked;
  start?: Unchecked;
  config?: Unchecked;
}

/** The conditions match `AnyActorLogic`, then promises, then the logic of `fromRequest` and `fromOutput`. */
type Replacement<Logic> = Logic extends { getInitialSnapshot: (...args: never) => 'any' }
  ? Logic
  : Logic extends PromiseActorLogic<infer Output, infer Input>
    ? LogicWith<Input, Finished<Output>>
    : Logic extends ActorLogic<Snapshot<infer Output>, EventObject, infer Input>
      ? LogicWith<Input, Snapshot<Output>> & LogicWith<Input, Ended<Output>>
      : Logic;

/** A machine without `setup` accepts any logic under any name. */
type Replacements<Actors> = {
  [Name in keyof Actors]: string extends Name ? Actors[Name] : Replacement<Actors[Name]>;
};

/** {@link Implementations} whose `actors` cause short type errors. */
type Concise<All> = { [Kind in keyof All]: Kind extends 'actors' ? Replacements<All[Kind]> : All[Kind] };

/** Implementations by the export name of their machine. */
export type Provided<Machines> = {
  readonly [Name in keyof Machines as Machines[Name] extends AnyStateMachine
    ? Name
    : never]?: Machines[Name] extends AnyStateMachine ? Concise<Implementations<Machines[Name]>> : never;
};

/**
 * Opens the dependencies of the machines, and returns the implementations that use them. Export it as
 * `provide` from the machines module. It runs once on each executor thread, before any actor does, and never
 * on the calling thread.
 *
 * A child that is a copy from XState's `machine.provide` gets these implementations too, except for those that the
 * copy has replaced itself. A copy that the module exports gets only what `provide` returns under its own name.
 *
 * If `provide` throws or returns an unknown name, `createActorSystem` rejects with `SYNOD_PROVIDE_FAILED`. If it exceeds
 * `loadingMsMax`, the code is `SYNOD_START_FAILED`. On a thread that replaces a crashed one, both are warnings, and the
 * actors wait while Synod tries again within 5 s.
 *
 * An uncaught error in a resource that `provide` has opened is only the warning `SYNOD_UNCAUGHT`. If the module exports
 * `provide`, so is an error in the callback of any socket, because a pool may share that socket among actors. An uncaught
 * error in a timer fails the actor whose code has started it. To exempt a library's timers, wrap its function with
 * `AsyncResource.bind` in `provide`.
 *
 * In messages from `provide`, its resources and its `onClose` functions, Synod redacts each `config` value of four or
 * more characters. In the errors of actors, it redacts those of twelve or more, except in `name` and `code`. `catch` and
 * `onError` receive the redacted copy, whereas `retryIf` and `backOffMs` receive the original.
 *
 * A provided guard exists only on the executors, so `snapshot.can(event)` throws `SYNOD_GUARD_UNAVAILABLE` if it needs
 * one. The snapshot of a paused or failed actor reflects the guards that were provided when it last ran.
 *
 * @param config A copy of the `config` option of `createActorSystem`. Each process that runs actors passes its own.
 *
 * @example
 * export const provide: Provide<{ invoice: typeof invoice }, { databaseUrl: string }> = (config, { onClose }) => {
 *   const pool = new Pool({ connectionString: config.databaseUrl });
 *   onClose(() => pool.end());
 *   return { invoice: { actors: { save: fromPromise(({ input }) => saveInvoice(pool, input)) } } };
 * };
 */
export type Provide<Machines, Config = undefined, Services = unknown> = (
  config: Config,
  context: ProvideContext<Services>,
) => Provided<Machines> | Promise<Provided<Machines>>;

/**
 * The `provide` option of `fromMachine`. The condition makes TypeScript infer `Machine` before it checks the
 * function, which `assign` and similar calls in the function depend on.
 */
export type ProvideOne<Machine, Config> = Machine extends AnyStateMachine
  ? (
      config: Config,
      context: ProvideContext,
    ) => Concise<Implementations<Machine>> | Promise<Concise<Implementations<Machine>>>
  : never;

/** A `provide` function whose result has not been validated. */
export type AnyProvide = (config: never, context: ProvideContext) => unknown;

/** The type of the `config` that the `provide` function of a machines module accepts. */
export type ConfigOf<Module> = [keyof Module] extends [never]
  ? unknown
  : Module extends { readonly provide: (config: infer Config, context: never) => void }
    ? Config
    : undefined;
