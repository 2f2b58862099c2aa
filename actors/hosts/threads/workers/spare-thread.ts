import { LastingThread } from '../../../platform/lasting-thread.ts';
import { threadFile } from '../../../platform/worker-threads.ts';

/**
 * Limits the young generation as for a node, because frame buffers are freed only when that generation is
 * collected.
 */
const YOUNG_MB_MAX = 24;

/** The thread for the first worker of the node on this thread. It exits with the node if no worker takes it. */
let spare: LastingThread | undefined;

/** Starts a thread that loads a worker's module. A failure is left for the worker that takes it to report. */
export function startSpareThread(module: string, memoryMbMax: number | undefined): void {
  const thread = takeThread(memoryMbMax);
  thread.run(module, { name: 'prepare' }).catch((error: Error) => thread.blame(error));
  spare = thread;
}

/** Returns a thread for one incarnation of a worker. */
export function takeThread(memoryMbMax: number | undefined): LastingThread {
  const thread =
    spare ??
    new LastingThread(threadFile('worker-thread', import.meta.url), {
      maxYoungGenerationSizeMb: YOUNG_MB_MAX,
      ...(memoryMbMax !== undefined && { maxOldGenerationSizeMb: memoryMbMax }),
    });
  spare = undefined;
  return thread;
}
