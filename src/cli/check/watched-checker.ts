import { Piscina } from 'piscina';
import type { WorkerEnd } from '../../../actors/core/worker.ts';
import { messageOf, unpackError } from '../../../actors/platform/thread-errors.ts';
import { poolOptions, threadFile } from '../../../actors/platform/worker-threads.ts';
import { LoadHazards } from '../../durable/shard/activations/load-hazards.ts';
import type { CheckedActor, Verdict } from '../../durable/stored/actor-checker.ts';
import { UsageError } from '../../support/exit-status.ts';
import type { Opened, OpenTask } from './check-thread.ts';

/** The least time for loading the module and for its `provide`. */
const OPEN_MS = 30_000;

/** Checks actors on a thread of their own. As in a system, code that hangs or ends the thread strands its actor. */
export class WatchedChecker implements AsyncDisposable {
  readonly #task: OpenTask;
  readonly #hungMs: number;
  readonly #hazards = new LoadHazards();
  #pool: Piscina | undefined;

  constructor(task: OpenTask, hungMs: number) {
    this.#task = task;
    this.#hungMs = hungMs;
  }

  /** Loads the machines module on a new thread, and calls its `provide`. */
  async open(): Promise<Opened> {
    const options = poolOptions(threadFile('check-thread', import.meta.url));
    // With atomics, the connections that `provide` has opened would stand still between tasks.
    this.#pool = new Piscina({ ...options, minThreads: 1, maxThreads: 1, atomics: 'disabled' });
    // An uncaught error between tasks also rejects the next one.
    this.#pool.on('error', () => {});
    const signal = AbortSignal.timeout(Math.max(OPEN_MS, this.#hungMs));
    const opened = await this.#pool.run(this.#task, { name: 'open', signal }).catch((error) => {
      const problem = signal.aborted
        ? 'did not finish loading. Look for an endless loop, or a top-level await or a provide that never settles, or raise --hung-ms'
        : `ended its thread: ${messageOf(error)}`;
      throw new UsageError(`the machines module ${problem}`);
    });
    if ('message' in opened) throw unpackError(opened);
    return opened;
  }

  async check(actors: readonly CheckedActor[]): Promise<Verdict[]> {
    const tasks = actors.map((actor) => ({ ...actor, refusal: this.#hazards.refusalFor(identityOf(actor)) }));
    const controller = new AbortController();
    const timer = setTimeout(() => controller.abort(), this.#hungMs);
    try {
      return await this.#pool!.run(tasks, { name: 'check', signal: controller.signal });
    } catch (error) {
      if (tasks.length === 1 && tasks[0]!.refusal?.of === 'decoding') throw error;
      if (tasks.length === 1)
        this.#hazards.add(identityOf(tasks[0]!), controller.signal.aborted ? 'hung' : reasonOf(error));
    } finally {
      clearTimeout(timer);
    }
    await this.#pool!.destroy();
    await this.open();
    // Only an actor that is checked alone can be blamed.
    const verdicts: Verdict[] = [];
    for (const actor of actors) verdicts.push(...(await this.check([actor])));
    return verdicts;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#pool?.run(undefined, { name: 'close' }).catch(() => {});
    await this.#pool?.destroy();
  }
}

function identityOf({ key, incarnation }: CheckedActor): Parameters<LoadHazards['add']>[0] {
  return { key, record: { incarnation } };
}

function reasonOf(error: unknown): WorkerEnd['reason'] {
  return Object(error).code === 'ERR_WORKER_OUT_OF_MEMORY' ? 'outOfMemory' : 'exited';
}
