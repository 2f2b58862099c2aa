import { workerData } from 'node:worker_threads';
import { realClock } from './real-time.ts';

/*
 * A gate keeps a thread from being terminated while it is in a native call. A thread that is terminated
 * during an LMDB transaction keeps its lock, and the process then waits for that thread forever. Most calls
 * to the LMDB binding abort the process if their thread is being terminated, because they then fail to throw.
 *
 * A thread enters its gate for each such call. The thread's owner closes the gate, and waits until the thread
 * has left, before it terminates the thread or exits (by `process.exit` or an uncaught exception).
 */

/** The bits of a gate. The thread sets `ENTERED`, and its owner sets `CLOSED`. */
const ENTERED = 1;
const CLOSED = 2;

/**
 * The longest commits take seconds. After waiting this long, the exiting process kills itself, because it
 * would otherwise hang.
 */
const WAIT_MS_MAX = 60_000;

/** The gate of this thread, if Synod started the thread. */
const ownGate: Int32Array | undefined = workerData?.synodExitGate;

/** The gates of the running threads that this thread has started. */
const watched = new Set<ExitGate>();

/**
 * Runs a section that termination of this thread must not interrupt. Calls may be nested. Blocks forever if
 * the thread is about to be terminated.
 */
export function withinGate<Result>(run: () => Result): Result {
  if (ownGate === undefined) return run();
  const before = Atomics.compareExchange(ownGate, 0, 0, ENTERED);
  if (before & ENTERED) return run();
  while (before === CLOSED) Atomics.wait(ownGate, 0, CLOSED);
  try {
    return run();
  } finally {
    if (Atomics.and(ownGate, 0, ~ENTERED) & CLOSED) Atomics.notify(ownGate, 0);
  }
}

/** The owner's side of a thread's gate. */
export class ExitGate {
  readonly #bits = new Int32Array(new SharedArrayBuffer(4));
  /** The `workerData` that the thread must be started with. */
  readonly workerData = { synodExitGate: this.#bits };

  /** Opens the gate, and makes process exit wait for the thread. Call this when the thread starts. */
  watch(): void {
    Atomics.and(this.#bits, 0, ~CLOSED);
    // Run first, because another listener may delete the thread's files, throw, or exit immediately.
    if (watched.size === 0) process.prependListener('exit', ExitGate.#closeAll);
    watched.add(this);
  }

  /** Call this when the thread has exited. It may have run out of memory inside the gate. */
  forget(): void {
    Atomics.and(this.#bits, 0, ~ENTERED);
    watched.delete(this);
    if (watched.size === 0) process.off('exit', ExitGate.#closeAll);
  }

  /** Closes the gate, and calls `terminate` as soon as the thread is outside, which is usually immediately. */
  close(terminate: () => void): void {
    if (this.#closeAndIsEntered()) realClock.after(1, () => this.close(terminate));
    else terminate();
  }

  #closeAndIsEntered(): boolean {
    return (Atomics.or(this.#bits, 0, CLOSED) & ENTERED) !== 0;
  }

  static #closeAll(): void {
    const untilMs = realClock.now() + WAIT_MS_MAX;
    for (const gate of watched) {
      while (gate.#closeAndIsEntered()) {
        const leftMs = untilMs - realClock.now();
        if (leftMs <= 0) process.kill(process.pid, 'SIGKILL');
        Atomics.wait(gate.#bits, 0, CLOSED | ENTERED, leftMs);
      }
    }
  }
}
