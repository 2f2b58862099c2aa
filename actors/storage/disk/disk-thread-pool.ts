import { LastingThread } from '../../platform/lasting-thread.ts';
import { ensureRoomForThreads } from '../../platform/process-limits.ts';
import { threadFile } from '../../platform/worker-threads.ts';
import type { DiskThreadTask } from './disk-thread.ts';

/**
 * Keeps the young generation small. The thread allocates few objects, but they retain large buffers until
 * they are collected.
 */
const YOUNG_MB_MAX = 3;

/** The threads that have closed all their files and wait for another task. They do not keep the process alive. */
const idle: LastingThread[] = [];
/** The results of {@link reuseDiskThreads} that have not been disposed. `idle` is empty if there are none. */
const reusers = new Set<AsyncDisposable>();

/**
 * Lets each new host take over the disk threads of a closed one, until the result is disposed. Starting a disk
 * thread costs more than all the writes of a short test. The threads run no user code, and two open hosts never share one.
 */
export function reuseDiskThreads(): AsyncDisposable {
  const reuser: AsyncDisposable = {
    async [Symbol.asyncDispose]() {
      reusers.delete(reuser);
      if (reusers.size === 0) await Promise.all(idle.splice(0).map((thread) => thread.end()));
    },
  };
  reusers.add(reuser);
  return reuser;
}

/** @throws ProcessLimitError if the process cannot provide `count` more disk threads. */
export function ensureRoomForDiskThreads(count: number): void {
  if (count > idle.length) ensureRoomForThreads(count - idle.length);
}

/** A thread that runs one {@link DiskThreadTask}, and belongs to its caller until it is released. */
export class DiskThreadLease {
  readonly #thread: LastingThread;
  /** Undefined once the thread is idle, so that it does not retain its earlier hosts. */
  #failed: ((error: unknown) => void) | undefined;

  /** @param failed Receives the cause if the thread cannot start, or exits. */
  constructor(task: DiskThreadTask, failed: (error: unknown) => void) {
    this.#failed = failed;
    this.#thread =
      idle.shift() ??
      new LastingThread(threadFile('disk-thread', import.meta.url), {
        maxYoungGenerationSizeMb: YOUNG_MB_MAX,
      });
    this.#thread
      .live(task, { transferList: [task.control] })
      .catch((error: unknown) => this.#failed?.(error));
  }

  /**
   * Resolves when the thread has exited or become idle. Call it once, after the task has closed its control port.
   * @param isClean Whether the task has closed all its files without an error.
   */
  async release(isClean: boolean): Promise<void> {
    if (!isClean || reusers.size === 0) return this.#thread.end();
    this.#failed = undefined;
    idle.push(this.#thread);
  }
}
