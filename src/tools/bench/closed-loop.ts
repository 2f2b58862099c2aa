import { performance } from 'node:perf_hooks';
import { build, type Histogram } from 'hdr-histogram-js';

/** The highest recordable latency. Longer latencies are clamped to it. */
const LATENCY_US_MAX = 60_000_000;

/**
 * Latencies below this are first counted in a plain array, because recording one in the histogram costs half
 * as much as a client read.
 */
const COUNTED_US = 32_768;

/** Starts the operation with this sequence number. */
export type StartOperation = (number: number) => Promise<unknown>;

/** Throughput and latency over a measurement period. */
export interface Measurement {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
}

/**
 * A load generator that keeps a fixed number of operations in flight, starting a new one whenever one
 * completes. It allocates only the promise of each operation, so that its own garbage does not distort the
 * results.
 */
export class ClosedLoop {
  readonly #operation: StartOperation;
  readonly #histogram: Histogram = build({
    highestTrackableValue: LATENCY_US_MAX,
    numberOfSignificantValueDigits: 3,
  });
  readonly #counts = new Uint32Array(COUNTED_US);
  #started = 0;
  #inFlight = 0;
  #completed = 0;
  #running = true;
  #failure: { readonly cause: unknown } | undefined;
  #stopped: (() => void) | undefined;

  constructor(operation: StartOperation) {
    this.#operation = operation;
  }

  start(inFlight: number): void {
    for (let worker = 0; worker < inFlight; worker++) this.#startWorker();
  }

  get hasFailed(): boolean {
    return this.#failure !== undefined;
  }

  /** The number of operations completed so far. */
  get completed(): number {
    return this.#completed;
  }

  /**
   * Measures the operations that complete while `wait` is pending.
   * @throws The error of the first operation that failed.
   */
  async measure(wait: () => Promise<void>): Promise<Measurement> {
    this.#histogram.reset();
    this.#counts.fill(0);
    const completedBefore = this.#completed;
    const startedMs = performance.now();
    await wait();
    const seconds = (performance.now() - startedMs) / 1000;
    if (this.#failure !== undefined) throw this.#failure.cause;
    for (const [us, count] of this.#counts.entries())
      if (count > 0) this.#histogram.recordValueWithCount(us, count);
    return {
      perSecond: (this.#completed - completedBefore) / seconds,
      p50Ms: this.#histogram.getValueAtPercentile(50) / 1000,
      p99Ms: this.#histogram.getValueAtPercentile(99) / 1000,
    };
  }

  /** Stops starting operations, and resolves when the last one has completed. */
  stop(): Promise<void> {
    this.#running = false;
    if (this.#inFlight === 0) return Promise.resolve();
    return new Promise((resolve) => {
      this.#stopped = resolve;
    });
  }

  #startWorker(): void {
    // V8 updates a number in an object field in place, without allocating.
    const started = { ms: performance.now() };
    const next = () => {
      this.#operation(this.#started++).then(succeed, fail);
    };
    const succeed = () => {
      this.#completed++;
      const nowMs = performance.now();
      const us = Math.max(1, Math.round((nowMs - started.ms) * 1000));
      started.ms = nowMs;
      if (us < COUNTED_US) this.#counts[us]!++;
      else this.#histogram.recordValue(Math.min(us, LATENCY_US_MAX));
      if (this.#running) next();
      else this.#endWorker();
    };
    const fail = (cause: unknown) => {
      this.#failure ??= { cause };
      this.#running = false;
      this.#endWorker();
    };
    this.#inFlight++;
    next();
  }

  #endWorker(): void {
    this.#inFlight--;
    if (this.#inFlight === 0) this.#stopped?.();
  }
}

/** Calls `work` with each index below `count`, with at most `inFlight` calls pending. */
export async function repeat(
  count: number,
  inFlight: number,
  work: (index: number) => Promise<unknown>,
): Promise<void> {
  let next = 0;
  const worker = async () => {
    while (next < count) await work(next++);
  };
  await Promise.all(Array.from({ length: Math.min(inFlight, count) }, worker));
}
