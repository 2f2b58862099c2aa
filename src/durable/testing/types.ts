import type { AnyStateMachine } from 'xstate';
import type { ReplicatedActorSystem } from '../backends/replicated/replicated-backend.ts';
import type { ReplicateOptions } from '../backends/replicated/start-replicated.ts';
import type { ConfigOf, Provided } from '../logic/provide.ts';
import type { ServicesOf } from '../logic/services.ts';
import type { ServiceOptions } from '../services/options.ts';
import type { ActorSettings } from '../settings.ts';
import type { ActorSystem } from '../system/actor-system.ts';
import type { ActorSystemEvents } from '../system/base-actor-system.ts';

/** The code that a test system runs. */
export interface TestCode<Module> {
  /**
   * The machines by name, or the namespace of a machines module, whose `migrations`, `codecs`, `schemas` and
   * `provide` then apply too.
   */
  readonly machines: Module;
  /**
   * Replacements for `actors`, `actions`, `guards` and `delays`, by machine name. They take precedence over
   * those of the module's `provide` function.
   *
   * To type the `input` of a fake that you write inline, call `createTestSystem<typeof machines>`.
   */
  readonly provide?: Provided<NoInference<Module>>;
  /**
   * Plain data for the module's `provide` function, which runs again after each crash.
   */
  readonly config?: ConfigOf<NoInference<Module>>;
}

/** Like `NoInfer`, which needs TypeScript 5.4. */
type NoInference<Type> = [Type][Type extends unknown ? 0 : never];

/** Options for `createTestSystem`. */
export interface TestSystemOptions<Module>
  extends TestCode<Module>,
    ActorSettings,
    ServiceOptions<ServicesOf<NoInference<Module>>>,
    Pick<ActorSystemEvents, 'onActorFailed' | 'onDeadLetter' | 'onWarning'> {
  /** An integer that determines Synod's random choices, such as jitter and idempotency keys. Defaults to 1. */
  readonly seed?: number;
  /** The number of simulated threads. With `replicate`, the number on each node. Defaults to 1. */
  readonly threads?: number;
  /** The virtual time at the start, in milliseconds since 1970. Defaults to 2030-01-01T00:00:00Z. */
  readonly startMs?: number;
  /**
   * How long virtual time stands still for the real timers and I/O of machine code, in real milliseconds.
   * Defaults to 3,000. The first wait that expires causes the warning `SYNOD_REAL_WAIT_EXPIRED`.
   *
   * An open connection, such as a database pool, makes the system wait while a fake is pending. Once such a
   * wait has expired, open connections do not make the system wait again for that invocation of the fake. Nor
   * do they for later invocations of the same fake, as long as the connections carry no data.
   *
   * The system does not wait for a timer that is longer than this, for an unreferenced socket or timer such as
   * `AbortSignal.timeout`, or for a worker thread that already exists. Await such work in the test. The order in which real
   * work completes is not deterministic.
   */
  readonly realWaitMs?: number;
}

/** Options for a test system with several simulated nodes. */
export interface ReplicatedTestSystemOptions<Module> extends TestSystemOptions<Module> {
  /** The protocol and the number of simulated nodes. */
  readonly replicate: ReplicateOptions;
}

/** The methods that a test system has in addition to those of an actor system. */
export interface TestControls {
  /**
   * Returns the virtual time in milliseconds since 1970, which is also what `Date.now()` returns in a machine.
   *
   * `Temporal.Now` follows it too. A reference to `Date.now` that a module has saved before `synod/testing` was imported returns real time.
   */
  now(): number;

  /**
   * Moves virtual time forward, and resolves when the actors have done everything that became due.
   *
   * Periods in which nothing is due take no real time, except while an `ask` or a `request` is pending. So wait for days
   * with `waitFor` or `output`. Awaiting the next event of `events()` moves virtual time too, without a timeout.
   *
   * The system works under a test runner's fake timers, but does not move them. If actors keep looping while no virtual time
   * passes, calls reject with `SYNOD_SIMULATION_STUCK`. An example is a delay that fires more than 1,000 times at one
   * instant.
   *
   * @example
   * await using system = await createTestSystem({ machines });
   * const order = await system.start('order', { id: 'o-17', input: { item: 'book' } });
   * await system.advance(30 * DAY_MS);
   * console.log((await order.getSnapshot()).value); // expired
   */
  advance(ms: number): Promise<void>;

  /**
   * Crashes all nodes together, restarts them from their disks, and resolves when the actors have resumed.
   * References and subscriptions stay valid, and pending calls complete after the restart.
   *
   * A simulated crash cannot kill running code. It aborts the code's signals, runs its cleanup functions, and ignores its
   * results.
   *
   * @example
   * await using system = await createTestSystem({ machines });
   * const order = await system.start('order', { id: 'o-17', input: { item: 'book' } });
   * await order.send({ type: 'pay', card: '4242' });
   * await system.crash();
   * await order.waitFor((snapshot) => snapshot.matches('paid'));
   */
  crash(): Promise<void>;
  /**
   * Returns the same system as another caller, such as a second process. In `testRaces`, its calls can overtake those
   * of the other callers.
   *
   * @example
   * await using system = await createTestSystem({ machines });
   * const order = await system.start('order', { id: 'o-17', input: { item: 'book' } });
   * const other = system.client().get('order', 'o-17');
   * await Promise.all([order.send({ type: 'pay', card: '4242' }), other.send({ type: 'cancel' })]);
   */
  client(): this;
}

/** A durable actor system that runs in the thread of a test, on virtual time. */
export type TestSystem<Module = Record<string, AnyStateMachine>> = TestControls &
  ActorSystem<Module> & {
    /**
     * Restarts the system with another version of the machines, on the same data. Nothing carries over from
     * the previous `provide` and `config`. Resolves with the same system, typed for the new machines.
     *
     * @example
     * await using system = await createTestSystem({ machines: previousMachines });
     * await system.start('order', { id: 'o-17', input: { item: 'book' } });
     * const upgraded = await system.deploy({ machines });
     * await upgraded.get('order', 'o-17').send({ type: 'pay', card: '4242' });
     */
    deploy<Next extends object>(code: TestCode<Next>): Promise<TestSystem<Next>>;
  };

/** A replicated actor system that runs in the thread of a test, on virtual time. */
export type ReplicatedTestSystem<Module = Record<string, AnyStateMachine>> = TestControls &
  ReplicatedActorSystem<Module> & {
    /** Restarts all nodes with another version of the machines, like `deploy` of a {@link TestSystem}. */
    deploy<Next extends object>(code: TestCode<Next>): Promise<ReplicatedTestSystem<Next>>;
  };

/** The options of either kind of test system, without the types of the machines. */
export type AnyTestOptions = TestSystemOptions<unknown> & { readonly replicate?: ReplicateOptions };
