import { performance } from 'node:perf_hooks';
import type { Worker } from 'node:worker_threads';
import type { Clock } from '../core/world.ts';
import { unwrapped } from './originals.ts';
import { monotonicNs, nextTick, startImmediate, startTimer, wallClockMs } from './real-timers.ts';

/*
 * The only source of real time and randomness for nodes on threads. The rest of the runtime and the roles
 * receive both by injection. A test's fake timers affect nothing in this file.
 */

/** A pid alone recurs in every container. The threads of a process share the time of its start. */
export const PROCESS_ID: string = `${process.pid} ${performance.timeOrigin}`;

// `ambient.ts` wraps these functions.
const threadMs = unwrapped(performance.now).bind(performance);
const getRandomValues = unwrapped(crypto.getRandomValues).bind(crypto);
const randomUUID = unwrapped(crypto.randomUUID).bind(crypto);

/** Longer delays overflow `setTimeout`, which then fires immediately. */
const DELAY_MS_MAX = 2 ** 31 - 1;

/**
 * The origin of this thread's `performance.now()` on the monotonic clock. `performance.now()` is read first,
 * because its first call takes almost 1 ms.
 */
const THREAD_START_MS = -threadMs() + monotonicMs();

/** The machine's monotonic clock. Threads agree on it to within the time between two clock reads. */
export const realClock: Clock = {
  now: () => THREAD_START_MS + threadMs(),
  dateMs: wallClockMs,
  soon: (run) => {
    startImmediate(run);
  },
  after: (ms, run, ref = true) => {
    if (ms > DELAY_MS_MAX) {
      let cancel = realClock.after(
        DELAY_MS_MAX,
        () => {
          cancel = realClock.after(ms - DELAY_MS_MAX, run, ref);
        },
        ref,
      );
      return () => cancel();
    }
    // Round up, because a timer that fires slightly early finds nothing due and causes a second wake-up.
    return startTimer(Math.ceil(ms), run, ref);
  },
};

/**
 * Returns the exact monotonic time in ms, with microsecond resolution, for ordering trace records across
 * threads. Slower than `realClock.now()`.
 */
export function monotonicMs(): number {
  return Number(monotonicNs() / 1000n) / 1000;
}

/** Returns the wall-clock time in milliseconds since 1970. */
export const timeMs: () => number = wallClockMs;

/** Returns the time as user code sees it, which may have replaced `Date`. */
export function currentDateMs(): number {
  return Date.now();
}

/** Returns a thread's idle and active event loop time, and the CPU time of the whole process, all in ms. */
export function usageOf(thread: Worker): {
  readonly idle: number;
  readonly active: number;
  readonly processMs: number;
} {
  const { idle, active } = loopUsageOf(thread.performance);
  const { user, system } = process.cpuUsage();
  return { idle, active, processMs: (user + system) / 1000 };
}

/** Implements `Clock.busyMs` for this thread. */
export function threadBusyMs(): number {
  return loopUsageOf(performance).active;
}

function loopUsageOf(measured: Worker['performance']): { readonly idle: number; readonly active: number } {
  // Bun does not measure event loops, and prints a stack trace when asked. All time counts as idle there, so
  // that a waiting thread is never mistaken for a hung one.
  return process.versions.bun === undefined
    ? measured.eventLoopUtilization()
    : { idle: threadMs(), active: 0 };
}

/** Returns an unpredictable seed. */
export function freshSeed(): number {
  return getRandomValues(new Uint32Array(1))[0]! >>> 1;
}

/** Returns a random UUID. */
export function freshId(): string {
  return randomUUID();
}

/** Yields to the other pending work on this thread's event loop. */
export function nextTurn(): Promise<void> {
  return new Promise((resolve) => realClock.soon(resolve));
}

/**
 * Resolves when the promise job queue is empty. Node.js runs a `nextTick` callback only then, provided that a promise job
 * has queued it. A callback that other code has queued runs before the jobs.
 */
export function promiseJobs(): Promise<void> {
  return new Promise((resolve) => void Promise.resolve().then(() => nextTick(resolve)));
}

/** A web stream closes in a `nextTick` callback, so a pipeline needs one for each of its stages. */
const TICKS_MAX = 16;

/** Like {@link promiseJobs}, but also waits for the chains of `nextTick` callbacks that libraries have among their jobs. */
export async function jobsAndTicks(): Promise<void> {
  for (let tick = 0; tick < TICKS_MAX; tick++) await promiseJobs();
}
