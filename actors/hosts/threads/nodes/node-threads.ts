import type { MessagePort } from 'node:worker_threads';
import type { Cancel } from '../../../core/world.ts';
import { LastingThread } from '../../../platform/lasting-thread.ts';
import { ensureRoomForThreads, freeAddressBytes } from '../../../platform/process-limits.ts';
import { realClock } from '../../../platform/real-time.ts';
import { threadFile } from '../../../platform/worker-threads.ts';
import { type LoadingOptions, limitLoading } from './loading-limit.ts';
import type { NodeThreadTask, Preload } from './node-messages.ts';

/**
 * Limits on the young generation, below V8's default, because frame buffers are freed only when that
 * generation is collected.
 */
const YOUNG_MB_MAX = { usual: 24, small: 6 } as const;

/** The disk threads may still be loading when the threads of nodes start early. */
const DISK_THREADS = 2;

/** Options for the threads of nodes. */
export interface NodeThreadsOptions {
  /** The heap limit of each thread in megabytes. Defaults to the Node.js limit. */
  readonly memoryMbMax: number | undefined;
  readonly hasSmallHeaps?: boolean | undefined;
  /** Whether the nodes have no files. */
  readonly isInMemory?: boolean;
  /** The URL of the module that a spare thread preloads. */
  readonly module: string;
  /** See `ThreadHostOptions.preloadedWorker`. */
  readonly preloadedWorker?: string | undefined;
  /** Starts a spare thread after no node has started for this long. Undefined disables the spare thread. */
  readonly spareAfterMs: number | undefined;
  /** The time limit for loading modules, or `Infinity`. */
  readonly loadingMsMax: number;
}

/**
 * Provides a thread for each incarnation of a node, and keeps one spare thread so that the next incarnation
 * starts sooner.
 */
export class NodeThreads {
  readonly #options: NodeThreadsOptions;
  /** Threads that have started, and that no node has taken yet. */
  readonly #spares: NodeThread[] = [];
  #cancel: Cancel | undefined;

  constructor(options: NodeThreadsOptions) {
    this.#options = options;
  }

  take(): NodeThread {
    return this.#spares.shift() ?? new NodeThread(this.#options);
  }

  /** Starts the threads for `count` nodes whose files are about to be opened, so that they load their code meanwhile. */
  startEarly(count: number): void {
    const { module, preloadedWorker, memoryMbMax, isInMemory } = this.#options;
    if (isInMemory && preloadedWorker === undefined) return;
    // Under a limit, threads start one after another, so that each check sees what the others have reserved.
    if (Number.isFinite(freeAddressBytes())) return;
    if (!hasRoomForThreads(2 * count + DISK_THREADS)) return;
    while (this.#spares.length < count) {
      const spare = this.#addSpare();
      if (preloadedWorker === undefined) spare.begin();
      else spare.preload({ program: module, worker: preloadedWorker, memoryMbMax });
    }
  }

  /** Schedules the start of a spare thread. Call this after nodes have started. */
  keepSpare(): void {
    const { module, spareAfterMs } = this.#options;
    this.#cancel?.();
    if (spareAfterMs === undefined || this.#spares.length > 0) return;
    const start = () => {
      if (hasRoomForThreads(1)) this.#addSpare().prepare(module);
    };
    this.#cancel = realClock.after(spareAfterMs, start, false);
  }

  /** Terminates the spare threads. Threads in use exit with their nodes. */
  async close(): Promise<void> {
    this.#cancel?.();
    await Promise.all(this.#spares.splice(0).map((spare) => spare.close()));
  }

  #addSpare(): NodeThread {
    const spare = new NodeThread(this.#options);
    this.#spares.push(spare);
    return spare;
  }
}

function hasRoomForThreads(count: number): boolean {
  try {
    ensureRoomForThreads(count);
    return true;
  } catch {
    return false;
  }
}

/** The thread of one incarnation of a node. */
export class NodeThread {
  readonly #thread: LastingThread;
  readonly #loadingMsMax: number;
  #isTaken = false;
  #beginning: Promise<void> | undefined;

  /** The thread starts with its first task. */
  constructor({
    memoryMbMax,
    loadingMsMax,
    hasSmallHeaps,
  }: Pick<NodeThreadsOptions, 'hasSmallHeaps' | 'memoryMbMax' | 'loadingMsMax'>) {
    this.#loadingMsMax = loadingMsMax;
    this.#thread = new LastingThread(threadFile('node-thread', import.meta.url), {
      maxYoungGenerationSizeMb: YOUNG_MB_MAX[hasSmallHeaps ? 'small' : 'usual'],
      ...(memoryMbMax !== undefined && { maxOldGenerationSizeMb: memoryMbMax }),
    });
  }

  /** Starts the thread, which loads only Synod's own code. The node that takes it reports any failure. */
  begin(): void {
    this.#beginning = this.#thread
      .run(undefined, { name: 'begin' })
      .catch((error: Error) => this.#thread.blame(error));
  }

  /** Preloads a module. A failure is ignored here, because the node that needs the module will report it. */
  prepare(module: string): void {
    this.#prepare(module).catch(() => {});
  }

  /** Starts the thread and that of its first worker. The node that takes it reports any failure. */
  preload(modules: Preload): void {
    this.#thread.run(modules, { name: 'preload' }).catch((error: Error) => this.#thread.blame(error));
  }

  /**
   * Calls `overdue` if the thread takes too long to load modules. Returns a function that cancels the limit.
   */
  limitLoading(overdue: (error: Error) => void, options?: LoadingOptions): Cancel {
    const limitMs = this.#loadingMsMax;
    const { worker } = this.#thread;
    if (worker === undefined || !Number.isFinite(limitMs)) return () => {};
    return limitLoading(
      worker,
      limitMs,
      () => overdue(new Error(`it was not ready after ${limitMs} ms (loadingMsMax)`)),
      options,
    );
  }

  /** Runs an incarnation, and rejects when its thread exits. */
  async run(task: NodeThreadTask, ports: readonly MessagePort[], signal: AbortSignal): Promise<void> {
    this.#isTaken = true;
    await this.#thread.live(task, { transferList: [...ports], signal });
  }

  /** Terminates the thread if it is still alive, and resolves when it has exited. */
  async close(): Promise<void> {
    // Stopping a thread during an import can abort Node.js (nodejs/node#63323).
    await this.#beginning;
    await this.#thread.end();
  }

  async #prepare(module: string): Promise<void> {
    // The limit applies only to the program's module.
    await this.#thread.run(undefined, { name: 'begin' });
    if (this.#isTaken) return;
    const abort = new AbortController();
    const stopLimit = this.limitLoading((error) => {
      this.#thread.blame(error);
      abort.abort();
    });
    try {
      await this.#thread.run(module, { name: 'prepare', signal: abort.signal });
    } finally {
      stopLimit();
    }
  }
}
