import { createRequire } from 'node:module';
import type { ResourceLimits, Transferable, Worker } from 'node:worker_threads';
import type { Piscina } from 'piscina';
import { codeCacheData } from './code-cache.ts';
import { ExitGate } from './exit-gate.ts';
import { ensureSupportedRuntime } from './runtime.ts';
import { poolOptions } from './worker-threads.ts';

/** Options for running a task. */
interface TaskOptions {
  /** The name of the exported function that handles the task. Defaults to the module's default export. */
  readonly name?: string;
  readonly transferList?: Transferable[];
  /** Terminates the thread when aborted. */
  readonly signal?: AbortSignal;
}

/**
 * A long-lived Piscina thread. Its startup task returns immediately and leaves work running in the
 * background, because Piscina keeps the process alive while a task is in flight, and that decision belongs to
 * the thread's owner.
 */
export class LastingThread {
  readonly #pool: Piscina;
  readonly #gate = new ExitGate();
  #worker: Worker | undefined;
  /** Rejects with the cause when the thread exits. */
  #ended: Promise<never> | undefined;
  /** The error that the thread threw outside of any task. */
  #failure: Error | undefined;

  /** Creates the pool. The thread starts with its first task. */
  constructor(filename: string, resourceLimits: ResourceLimits) {
    ensureSupportedRuntime();
    // Inside an ES module bundle, an imported Piscina would throw before Synod could explain the cause.
    const piscina = createRequire(import.meta.url)('piscina') as typeof import('piscina');
    this.#pool = new piscina.Piscina({
      ...poolOptions(filename, { ...this.#gate.workerData, ...codeCacheData() }),
      minThreads: 0,
      maxThreads: 1,
      // The default setting blocks the thread's event loop between tasks.
      atomics: 'disabled',
      idleTimeout: Number.POSITIVE_INFINITY,
      recordTiming: false,
      resourceLimits,
    });
    this.#pool.on('error', (error: Error) => this.blame(error));
  }

  /** The underlying worker thread, or undefined before the first task. */
  get worker(): Worker | undefined {
    return this.#worker;
  }

  /** Records the error to report when the thread exits. */
  blame(error: Error): void {
    this.#failure = error;
  }

  /** Runs a task. Rejects if the task throws, or if the thread exits first. */
  async run(task: unknown, { signal, ...options }: TaskOptions = {}): Promise<void> {
    signal?.addEventListener('abort', () => void this.end(), { once: true });
    // A pool that is destroyed rejects its tasks without the cause.
    const running = this.#pool
      // Piscina infers the type of `transferList` from the wrong overload of `postMessage`.
      .run(task, options as Parameters<Piscina['run']>[1])
      .catch((error: Error) => Promise.reject(this.#failure ?? error));
    const [worker] = this.#pool.threads;
    if (worker !== undefined && worker !== this.#worker) this.#track(worker);
    // The pool reports nothing if the thread exits before it accepts the task.
    await Promise.race(this.#ended === undefined ? [running] : [running, this.#ended]);
  }

  /** Runs the startup task, and rejects with the cause when the thread exits. Never resolves. */
  async live(task: unknown, options: TaskOptions): Promise<never> {
    await this.run(task, options);
    return this.#ended!;
  }

  /** Terminates the thread once it is outside its {@link ExitGate}, and resolves when it has exited. */
  async end(): Promise<void> {
    await new Promise((resolve) => this.#gate.close(() => resolve(this.#pool.destroy())));
    await this.#ended?.catch(() => {});
  }

  #track(worker: Worker): void {
    this.#worker = worker;
    this.#failure = undefined;
    this.#gate.watch();
    worker.once('exit', () => {
      if (this.#worker === worker) this.#gate.forget();
    });
    this.#ended = new Promise((_, reject) => {
      worker.once('exit', (code) =>
        reject(this.#failure ?? new Error(`its thread exited with code ${code}`)),
      );
    });
    this.#ended.catch(() => {});
  }
}
