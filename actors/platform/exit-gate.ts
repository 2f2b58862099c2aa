import { realClock } from './real-time.ts';

const OPEN = 0;
const ENTERED = 1;
const CLOSED = 2;

/**
 * The longest commits take seconds. After waiting this long, the exiting process kills itself, because it
 * would otherwise hang.
 */
const WAIT_MS_MAX = 60_000;

const gates = new Set<Int32Array>();

/**
 * Creates a gate that delays process exit (by `process.exit` or an uncaught exception) until no thread is
 * inside it, and then closes. A thread that is terminated during an LMDB transaction keeps its lock, and the
 * process then waits for that thread forever. The LMDB binding also aborts the process if a thread is
 * terminated while loading it, in `open` or `getStats`, or while it creates or closes a transaction or a cursor.
 *
 * Each gate serves one thread, and calls to {@link withinGate} must not be nested.
 */
export function createExitGate(): Int32Array {
  return watchExitGate(new Int32Array(new SharedArrayBuffer(4)));
}

/** Registers an existing array as a gate. See {@link createExitGate}. */
export function watchExitGate(gate: Int32Array): Int32Array {
  if (gates.size === 0) process.on('exit', closeAll);
  gates.add(gate);
  return gate;
}

/** Unregisters the gate of a thread that has exited. */
export function forgetExitGate(gate: Int32Array): void {
  gates.delete(gate);
  if (gates.size === 0) process.off('exit', closeAll);
}

/**
 * Runs a critical section on a worker thread, which process exit must not interrupt. Blocks forever if the
 * process is already exiting. Without a gate, only calls `run`.
 */
export function withinGate<Result>(gate: Int32Array | undefined, run: () => Result): Result {
  if (gate === undefined) return run();
  while (Atomics.compareExchange(gate, 0, OPEN, ENTERED) === CLOSED) Atomics.wait(gate, 0, CLOSED);
  try {
    return run();
  } finally {
    Atomics.store(gate, 0, OPEN);
    Atomics.notify(gate, 0);
  }
}

function closeAll(): void {
  const untilMs = realClock.now() + WAIT_MS_MAX;
  for (const gate of gates) {
    while (Atomics.compareExchange(gate, 0, OPEN, CLOSED) === ENTERED) {
      const leftMs = untilMs - realClock.now();
      if (leftMs <= 0) process.kill(process.pid, 'SIGKILL');
      Atomics.wait(gate, 0, ENTERED, leftMs);
    }
  }
}
