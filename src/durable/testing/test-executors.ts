import type { WorkerContext, WorkerProgram, WorkerReference } from '../../../actors/core/worker.ts';
import { CallerLink } from '../executor/caller/caller-link.ts';
import { Executor, type ExecutorSettings } from '../executor/executor.ts';
import type { Interception } from '../executor/instance/interception.ts';
import type { UserCode } from '../executor/module/machines-module.ts';
import type { CallerPort, FromCaller } from '../messages/caller-channel.ts';
import type { Connection, ServiceHost } from '../services/service-host.ts';
import type { Activity } from './activity.ts';
import type { Deployment } from './deployment.ts';

export interface TestExecutorsOptions {
  readonly deployment: Deployment;
  readonly activity: Activity;
  readonly services: ServiceHost | undefined;
  /** Calls machine code. */
  run<Result>(code: () => Result): Result;
  /** Returns whether the body of a function has called `process.nextTick` since the last call. */
  takeTicks(): boolean;
  warn(warning: Error): void;
  /** See `Interference`. */
  intercept(code: UserCode, hasResources: boolean): Interception | undefined;
}

/** The executors of a test system, which run the test's own objects instead of importing a module. */
export class TestExecutors {
  readonly #options: TestExecutorsOptions;
  /** The functions that stop the executors of each node. */
  readonly #stops = new Map<string, (() => Promise<void>)[]>();
  readonly #running = new Set<Executor>();
  #stopped: Promise<unknown> = Promise.resolve();

  constructor(options: TestExecutorsOptions) {
    this.#options = options;
  }

  async load(reference: WorkerReference, context: WorkerContext, node: string): Promise<WorkerProgram> {
    const { deployment, activity, services, run, takeTicks, warn, intercept } = this.#options;
    await this.#stopped;
    const settings = reference.options as ExecutorSettings;
    const { caller, connection } = services
      ? connectServices(services, deployment.version.code, settings)
      : {};
    const { code, close } = await deployment.provide(caller?.services);
    for (const [name, machine] of code.machines) activity.observe(name, machine);
    // On a real thread, `soon` follows all `nextTick` callbacks, on which a function may depend between its steps.
    const soon = (work: () => void): void => context.clock.soon(() => (takeTicks() ? soon(work) : work()));
    const scoped: WorkerContext = {
      ...context,
      clock: { ...context.clock, soon },
      runAs: (_owner, _step, step) => run(step),
    };
    const interception = intercept(code, deployment.version.code.provide !== undefined);
    const executor = new Executor(scoped, code, { ...settings, interception, caller });
    this.#running.add(executor);
    const stop = async (): Promise<void> => {
      this.#running.delete(executor);
      executor.stop();
      connection?.close();
      await close();
    };
    this.#stops.set(node, [...(this.#stops.get(node) ?? []), () => stop().catch(warn)]);
    return executor;
  }

  /** See {@link Executor.announceStop}. */
  announceStop(): void {
    for (const executor of this.#running) executor.announceStop();
  }

  /**
   * Stops the executors of a node that has crashed. No thread ends with them, so their promises are aborted
   * and their cleanups run. Nothing that they do from now on is stored.
   */
  stop(node: string): void {
    const stops = this.#stops.get(node) ?? [];
    this.#stops.delete(node);
    this.#stopped = Promise.all([this.#stopped, ...stops.map((stop) => stop())]);
  }

  /** Resolves when the stopped executors have closed what `provide` opened. */
  async closed(): Promise<void> {
    await this.#stopped;
  }
}

/** Services run as part of the machine code that calls them, so they see virtual time, and can `interleave`. */
export function connectServices(
  host: ServiceHost,
  { codecs }: Pick<UserCode, 'codecs'>,
  settings: ExecutorSettings,
): { readonly caller?: CallerLink; readonly connection?: Connection } {
  let respond: (result: FromCaller) => void;
  const connection = host.connect(codecs, (result) => respond(result));
  const port: CallerPort = {
    post: connection.receive,
    listen(listener) {
      respond = listener;
    },
  };
  return { caller: new CallerLink(host.channel, port, { codecs, settings, warn: host.warn }), connection };
}
