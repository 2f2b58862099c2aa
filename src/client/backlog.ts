import { OverloadedError } from '../errors.ts';

/** Operations that wait for less than this are no sign of an overload. The cluster's rate is measured for as long. */
const SLOW_MS = 1000;
/** Older responses count half once the measurement has lasted this long. */
const WINDOW_MS = 10_000;
/** A new operation must be expected to complete within this share of its timeout. */
const TIMEOUT_SHARE = 3 / 4;

/**
 * The unanswered operations of all clients of a gateway.
 *
 * If callers submit more than the cluster completes, each operation eventually waits for its whole timeout, and none
 * succeeds. So the clients reject the operations that the cluster would not reach in time.
 */
export class Backlog {
  #bytes = 0;
  /** How long the last answered operation had waited. */
  #waitedMs = 0;
  /** The bytes that were answered between two times, while all operations had to wait. */
  #answeredBytes = 0;
  #sinceMs = 0;
  #untilMs = 0;

  /** Whether the last response was so late that {@link refusalOf} may return an error. */
  get isSlow(): boolean {
    return this.#waitedMs >= SLOW_MS;
  }

  add(bytes: number): void {
    this.#bytes += bytes;
  }

  /** Removes operations that will get no response. */
  remove(bytes: number): void {
    this.#bytes -= bytes;
    if (this.#bytes <= 0) this.#waitedMs = 0;
  }

  noteAnswered(bytes: number, waitedMs: number, nowMs: number): void {
    if (this.#waitedMs < SLOW_MS) {
      this.#answeredBytes = 0;
      this.#sinceMs = nowMs;
    } else if (nowMs - this.#sinceMs < WINDOW_MS) {
      this.#answeredBytes += bytes;
    } else {
      this.#answeredBytes = (this.#answeredBytes + bytes) / 2;
      this.#sinceMs = (this.#sinceMs + nowMs) / 2;
    }
    this.#untilMs = nowMs;
    this.#waitedMs = waitedMs;
    this.remove(bytes);
  }

  /** Returns the error for a new operation if it would time out behind the backlog. */
  refusalOf(what: string, timeoutMs: number): OverloadedError | undefined {
    const measuredMs = this.#untilMs - this.#sinceMs;
    if (this.#waitedMs < Math.max(SLOW_MS, timeoutMs / 4) || measuredMs < SLOW_MS) return undefined;
    const neededMs = (measuredMs * this.#bytes) / this.#answeredBytes;
    if (neededMs <= TIMEOUT_SHARE * timeoutMs) return undefined;
    return new OverloadedError(
      what,
      `the cluster needs about ${Math.round(neededMs)} ms for the operations in flight, and timeoutMs is ${timeoutMs}`,
      'Wait for some to complete, or allow the call more time',
    );
  }
}
