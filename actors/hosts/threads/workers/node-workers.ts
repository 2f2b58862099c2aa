import type { NodeWorker, WorkerReference } from '../../../core/worker.ts';
import { pause } from '../../../core/world.ts';
import { importBeside } from '../../../platform/import-beside.ts';
import { realClock } from '../../../platform/real-time.ts';
import { packError } from '../../../platform/thread-errors.ts';
import type { NodeMessage, NodeThreadTask } from '../nodes/node-messages.ts';
import type * as threadWorker from './thread-worker.ts';
import type { WorkerHome } from './worker-incarnation.ts';

/** Limits the wait for output, because a blocked worker cannot flush and must not delay shutdown for long. */
const FLUSH_MS_MAX = 500;

/**
 * The part of the grace period after which workers close their resources even if they have not finished.
 * A pool that has connected since it was opened looks like pending work until it is closed.
 */
const DRAIN_PART = 0.75;

/** The part of the grace period after which workers give up closing, so that their warnings reach the host. */
const CLOSE_PART = 0.95;

/** Imports the code that runs workers on demand, so that nodes without workers do not load Piscina. */
export function importThreadWorker(): Promise<typeof threadWorker> {
  return importBeside('thread-worker', import.meta.url);
}

/** Manages the workers of one node, and relays their requests to the host. */
export class NodeWorkers {
  readonly #home: Omit<WorkerHome, 'index'>;
  readonly #notify: (message: NodeMessage) => void;
  readonly #workers: threadWorker.ThreadWorker[] = [];
  /** Queries to the host that are in flight, by thread id. A thread has at most one. */
  readonly #probes = new Map<number, (isPaused: boolean) => void>();
  #created = 0;
  #starting = 0;

  constructor(
    task: NodeThreadTask,
    notify: (message: NodeMessage) => void,
    failed: (error: unknown) => void,
  ) {
    this.#notify = notify;
    this.#home = {
      ...task.workerLimits,
      node: task.name,
      nodeCount: task.nodes.length,
      failed,
      warn: (warning) => notify({ type: 'warning', error: packError(warning) }),
      isPaused: (threadId) =>
        new Promise((resolve) => {
          this.#probes.set(threadId, resolve);
          notify({ type: 'probeDebugger', threadId });
        }),
    };
  }

  /** Implements `StartWorker`. */
  async start(reference: WorkerReference): Promise<NodeWorker> {
    const module = await importThreadWorker();
    const worker = new module.ThreadWorker(reference, { ...this.#home, index: this.#created++ });
    this.#countStarting(1);
    try {
      await worker.start();
    } finally {
      this.#countStarting(-1);
    }
    this.#workers.push(worker);
    return worker;
  }

  /** Handles the host's response to `probeDebugger`. */
  noteProbed(threadId: number, isPaused: boolean): void {
    this.#probes.get(threadId)?.(isPaused);
    this.#probes.delete(threadId);
  }

  /**
   * Lets the workers clean up once the program has drained, and then closes them. Resolves when the output of all
   * responsive workers has reached this thread. The host may stop waiting after `graceMs`.
   */
  async closeAfter(drained: Promise<void>, graceMs: number): Promise<void> {
    const untilMs = realClock.now() + CLOSE_PART * graceMs;
    const hasOpened = this.#workers.some((worker) => worker.hasOpened);
    const finished = drained.then(() => Promise.all(this.#workers.map((worker) => worker.finish())));
    await (hasOpened ? Promise.race([finished, pause(realClock, DRAIN_PART * graceMs, false)]) : finished);
    const closed = Promise.all(this.#workers.map((worker) => worker.close(untilMs - realClock.now())));
    await (hasOpened ? closed : Promise.race([closed, pause(realClock, FLUSH_MS_MAX, false)]));
    await drained;
  }

  #countStarting(change: number): void {
    this.#starting += change;
    this.#notify({ type: 'startingWorkers', count: this.#starting });
  }
}
