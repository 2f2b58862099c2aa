import type { Chart } from '../../../core/inspection/chart.ts';
import type { NodeWorker, WorkerEnd, WorkerListener, WorkerReference } from '../../../core/worker.ts';
import { realClock } from '../../../platform/real-time.ts';
import { type WorkerHome, WorkerIncarnation } from './worker-incarnation.ts';

export { startSpareThread } from './spare-thread.ts';

const BACKOFF_MS_MIN = 50;
const BACKOFF_MS_MAX = 5000;

/**
 * A worker that exits after running this long, excluding time spent hung, is not considered to be in a crash
 * loop.
 */
const STABLE_MS = 5000;

/**
 * A worker on a nested thread, which is replaced whenever it exits. Node.js stops nested threads together
 * with their parent.
 */
export class ThreadWorker implements NodeWorker {
  charts: Readonly<Record<string, Chart>> = {};
  readonly #reference: WorkerReference;
  readonly #home: WorkerHome;
  #incarnation: WorkerIncarnation;
  #listener: WorkerListener | undefined;
  /** The time at which the current thread finished loading. */
  #loadedMs = Number.POSITIVE_INFINITY;
  /** The restart delay after the next early exit that has no owner. */
  #backoffMs = 0;
  /** The frames for a replacement that has not loaded yet. They outlast an attempt that fails. */
  #waiting: Uint8Array<ArrayBuffer>[] | undefined;

  constructor(reference: WorkerReference, home: WorkerHome) {
    // Clone the reference, so that a replacement gets the same options even if the caller mutates them.
    this.#reference = structuredClone(reference);
    this.#home = home;
    this.#incarnation = this.#createIncarnation();
  }

  /** Resolves when the worker has loaded. */
  async start(): Promise<void> {
    this.charts = await this.#incarnation.start();
    this.#loadedMs = realClock.now();
    for (const frame of this.#waiting ?? []) this.#incarnation.post(frame);
    this.#waiting = undefined;
  }

  post(frame: Uint8Array<ArrayBuffer>): void {
    if (this.#waiting === undefined) this.#incarnation.post(frame);
    else this.#waiting.push(frame);
  }

  listen(listener: WorkerListener | undefined): void {
    this.#listener = listener;
  }

  /** Whether the worker opens shared resources, which take time to close. */
  get hasOpened(): boolean {
    return this.#incarnation.hasOpened;
  }

  /** Resolves when the worker's program has stopped its work and cleaned up. */
  finish(): Promise<void> {
    return this.#incarnation.finishProgram();
  }

  /** Closes the worker's program, and resolves when the worker's output has reached this thread. */
  close(withinMs: number): Promise<void> {
    return this.#incarnation.closeProgram(withinMs);
  }

  #createIncarnation(): WorkerIncarnation {
    return new WorkerIncarnation(this.#reference, this.#home, {
      receive: (frame) => this.#listener?.receive(frame),
      ended: (end) => this.#replace(end),
    });
  }

  #replace(end: WorkerEnd): void {
    const delayMs = this.#delayAfter(end);
    this.#loadedMs = Number.POSITIVE_INFINITY;
    this.#incarnation = this.#createIncarnation();
    this.#waiting = [];
    try {
      this.#listener?.ended(end);
    } catch (error) {
      this.#home.failed(error);
      return;
    }
    this.#startReplacement(delayMs);
  }

  #startReplacement(delayMs: number): void {
    const start = (): void =>
      void this.start().catch((error: unknown) => this.#replacementFailed(error, delayMs));
    if (delayMs === 0) start();
    else realClock.after(delayMs, start, false);
  }

  /** Tries again if the worker failed to open its resources. A brief outage must not cost the node its memory. */
  #replacementFailed(error: unknown, lastDelayMs: number): void {
    if (!this.#incarnation.hasOpened) {
      this.#home.failed(error);
      return;
    }
    this.#home.warn(error);
    this.#incarnation = this.#createIncarnation();
    this.#startReplacement(backOffAfter(lastDelayMs));
  }

  /**
   * Returns the restart delay. The listener can remove an owner that crashes workers, but code without an
   * owner would crash every replacement, so only that case backs off.
   */
  #delayAfter({ reason, owner }: WorkerEnd): number {
    const ranMs = realClock.now() - this.#loadedMs - (reason === 'hung' ? this.#reference.hungMs : 0);
    if (owner !== 0 || ranMs >= STABLE_MS) {
      this.#backoffMs = 0;
      return 0;
    }
    const delayMs = this.#backoffMs;
    this.#backoffMs = backOffAfter(delayMs);
    return delayMs;
  }
}

function backOffAfter(delayMs: number): number {
  return Math.min(Math.max(BACKOFF_MS_MIN, 2 * delayMs), BACKOFF_MS_MAX);
}
