/**
 * Blocks the thread until it is terminated. To a watchdog, this is the same as an endless loop, but it leaves the
 * processor to other tests. workers.slow.test.ts and restarts.slow.test.ts cover loops that compute.
 */
export function hang(): never {
  for (;;) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
}
