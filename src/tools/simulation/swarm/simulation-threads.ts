import { setMaxListeners } from 'node:events';
import { availableParallelism } from 'node:os';
import { Piscina } from 'piscina';
import { realClock } from '../../../../actors/platform/real-time.ts';
import { poolOptions } from '../../../../actors/platform/worker-threads.ts';

// No entry point exports from this file, because Piscina's declarations compile only with `resolveJsonModule`.

/**
 * Simulations allocate many short-lived objects. A large young generation reduces their run time by about
 * 20%.
 */
const YOUNG_GENERATION_MB = 96;

/**
 * Creates a pool with one thread per processor, up to `threadsMax`. Each thread runs the module `filename`.
 */
export function simulationThreads(filename: string, threadsMax = Number.POSITIVE_INFINITY): Piscina {
  const threads = Math.max(1, Math.min(availableParallelism(), threadsMax));
  const pool = new Piscina({
    ...poolOptions(filename),
    // With a minimum, Piscina replaces an aborted thread that exits late, even after the pool has been destroyed.
    minThreads: 0,
    idleTimeout: Number.POSITIVE_INFINITY,
    maxThreads: threads,
    resourceLimits: { maxYoungGenerationSizeMb: YOUNG_GENERATION_MB },
  });
  pool.on('error', (error: Error) => {
    // A result may be on its way when its task is aborted, or the pool is destroyed. Piscina's error has no code.
    if (!error.message.startsWith('Unexpected message from Worker')) throw error;
  });
  return pool;
}

/** How long a run may continue after the time limit. An ordinary run ends within it, even on a busy machine. */
const GRACE_MS = 15_000;

/** Returns the signal for the tasks of a pool, which also aborts if they overrun the time limit. */
export function endingSignal(signal: AbortSignal, untilMs: number = Number.POSITIVE_INFINITY): AbortSignal {
  const ending = new AbortController();
  // Each waiting task adds a listener.
  setMaxListeners(0, ending.signal);
  if (signal.aborted) ending.abort();
  signal.addEventListener('abort', () => ending.abort(), { once: true });
  if (Number.isFinite(untilMs)) realClock.after(untilMs + GRACE_MS, () => ending.abort(), false);
  return ending.signal;
}
