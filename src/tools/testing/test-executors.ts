import type { WorkerContext, WorkerProgram, WorkerReference } from '../../../actors/core/worker.ts';
import { Executor, type ExecutorSettings } from '../../../machines/actor-system/executor/executor.ts';
import type { Interception } from '../../../machines/actor-system/executor/instance/interception.ts';
import type { UserCode } from '../../../machines/actor-system/executor/module/machines-module.ts';
import type { Activity } from './activity.ts';
import type { Deployment } from './deployment.ts';

export interface TestExecutorsOptions {
  readonly deployment: Deployment;
  readonly activity: Activity;
  /** Calls machine code. */
  run<Result>(code: () => Result): Result;
  warn(warning: Error): void;
  /** See `Interference`. */
  intercept(code: UserCode, hasResources: boolean): Interception | undefined;
}

/** The executors of a test system, which run the test's own objects instead of importing a module. */
export class TestExecutors {
  readonly #options: TestExecutorsOptions;
  /** The functions that stop the executors of each node. */
  readonly #stops = new Map<string, (() => Promise<void>)[]>();
  #stopped: Promise<unknown> = Promise.resolve();

  constructor(options: TestExecutorsOptions) {
    this.#options = options;
  }

  async load(reference: WorkerReference, context: WorkerContext, node: string): Promise<WorkerProgram> {
    const { deployment, activity, run, warn, intercept } = this.#options;
    await this.#stopped;
    const { code, close } = await deployment.provide();
    for (const [name, machine] of code.machines) activity.observe(name, machine);
    const scoped: WorkerContext = { ...context, runAs: (_owner, _step, step) => run(step) };
    const interception = intercept(code, deployment.version.code.provide !== undefined);
    const executor = new Executor(scoped, code, { ...(reference.options as ExecutorSettings), interception });
    const stop = async (): Promise<void> => {
      executor.stop();
      await close();
    };
    this.#stops.set(node, [...(this.#stops.get(node) ?? []), () => stop().catch(warn)]);
    return executor;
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
