import type { Worker } from 'node:worker_threads';
import type { Cancel } from '../../../core/world.ts';
import { realClock, usageOf } from '../../../platform/real-time.ts';

/** The interval at which the thread's usage is sampled. */
const SAMPLE_MS = 250;

/** The `threadId` of a thread that has exited. */
const EXITED = -1;

/** The number of threads that are loading. They share the CPU time of the process. */
let loading = 0;

export interface LoadingOptions {
  /** Returns true while the thread waits for workers, which have limits of their own. Its idle time does not count then. */
  readonly isWaiting?: () => boolean;
  /**
   * The number of parent threads that may be loading threads at the same time. Each parent counts only its
   * own children.
   */
  readonly parents?: number;
}

/**
 * Calls `overdue` if a thread that is loading modules uses more than `limitMs` of idle and CPU time in total.
 * Time spent waiting for a CPU does not count, so that a busy machine causes no timeout.
 */
export function limitLoading(
  thread: Worker,
  limitMs: number,
  overdue: () => void,
  { isWaiting, parents = 1 }: LoadingOptions = {},
): Cancel {
  let usedMs = 0;
  let last = usageOf(thread);
  let cancelSample: Cancel = () => {};
  let isOver = false;
  loading += 1;
  const end = () => {
    if (isOver) return;
    isOver = true;
    loading -= 1;
    cancelSample();
  };
  const sample = () => {
    // The message that starts a limit can arrive after the thread's exit. Such a thread uses no time, so the samples
    // would keep the process alive forever.
    if (thread.threadId === EXITED) return end();
    const now = usageOf(thread);
    // Active time includes waiting for a CPU. Per-thread CPU time is unavailable, so cap it at this thread's
    // share of the process.
    const computedMs = Math.min(
      now.active - last.active,
      (now.processMs - last.processMs) / (loading * parents),
    );
    const idleMs = isWaiting?.() ? 0 : now.idle - last.idle;
    // A sample is late if this thread was blocked, for example by the disk. The other thread may then have
    // loaded long ago, with its message still unread, so the delay does not count.
    usedMs += Math.min(idleMs + computedMs, SAMPLE_MS);
    last = now;
    if (usedMs < limitMs) {
      cancelSample = realClock.after(SAMPLE_MS, sample);
      return;
    }
    end();
    overdue();
  };
  cancelSample = realClock.after(SAMPLE_MS, sample);
  return end;
}
