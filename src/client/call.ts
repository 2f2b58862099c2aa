/** The initial retransmission timeout. It doubles with each attempt, up to the maximum. */
export const RETRY_MS = 250;
const RETRY_MS_MAX = 2000;
/** The delay before resending a request that an overloaded node rejected. */
const REJECTED_RETRY_MS = 20;

const noop = () => {};

/** A pending call with a deadline. Only its first outcome counts; later ones are ignored. */
export class Call<Value = void> {
  /** Describes the call in error messages, for example `a put`. */
  readonly what: string;
  readonly timeoutMs: number;
  readonly deadlineMs: number;
  readonly promise: Promise<Value>;
  readonly #settled: (() => void) | undefined;
  #resolve!: (value: Value) => void;
  #reject!: (error: Error) => void;
  #isSettled = false;

  /** `settled` is called once, before the caller resumes. */
  constructor(what: string, nowMs: number, timeoutMs: number, settled?: () => void) {
    this.what = what;
    this.timeoutMs = timeoutMs;
    this.deadlineMs = nowMs + timeoutMs;
    this.#settled = settled;
    this.promise = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
  }

  /** Whether the call has been resolved or rejected. */
  get isSettled(): boolean {
    return this.#isSettled;
  }

  resolve(value: Value): void {
    const resolve = this.#resolve;
    if (this.#settle()) resolve(value);
  }

  reject(error: Error): void {
    const reject = this.#reject;
    if (this.#settle()) reject(error);
  }

  /** Rejects the call if its deadline has passed. */
  expire(nowMs: number, errorOf: (what: string, timeoutMs: number) => Error): void {
    if (this.deadlineMs <= nowMs && !this.#isSettled) this.reject(errorOf(this.what, this.timeoutMs));
  }

  #settle(): boolean {
    if (this.#isSettled) return false;
    this.#isSettled = true;
    // The resolver functions retain the promise and everything chained to it.
    this.#resolve = noop;
    this.#reject = noop;
    this.#settled?.();
    return true;
  }
}

/**
 * Exponential backoff for retransmissions. The delay doubles with each attempt and resets after a response.
 */
export class Backoff {
  #sinceMs: number;
  #waitMs = RETRY_MS;

  constructor(nowMs: number) {
    this.#sinceMs = nowMs;
  }

  /** The current retransmission timeout. */
  get waitMs(): number {
    return this.#waitMs;
  }

  /**
   * Returns whether it is time to resend. `extraMs` extends the timeout when much work is queued ahead of the
   * response.
   */
  isDue(nowMs: number, extraMs = 0): boolean {
    return nowMs - this.#sinceMs >= this.#waitMs + extraMs;
  }

  /** Returns whether it is time to resend, like {@link isDue}, and if so records the retransmission. */
  retryIfDue(nowMs: number, extraMs = 0): boolean {
    const isDue = this.isDue(nowMs, extraMs);
    if (isDue) this.retry(nowMs);
    return isDue;
  }

  /** Records a retransmission and doubles the delay. */
  retry(nowMs: number): void {
    this.#sinceMs = nowMs;
    this.#waitMs = Math.min(this.#waitMs * 2, RETRY_MS_MAX);
  }

  /** Begins the current delay again. */
  restart(nowMs: number): void {
    this.#sinceMs = nowMs;
  }

  /** Restarts with the initial delay. Called after a response or a first transmission. */
  reset(nowMs: number): void {
    this.#sinceMs = nowMs;
    this.#waitMs = RETRY_MS;
  }

  /** Schedules the next attempt after a short delay, because an overloaded node rejected the request. */
  postpone(nowMs: number, extraMs = 0): void {
    this.#sinceMs = this.postponed(this.#sinceMs, nowMs, extraMs);
  }

  /** Returns a backdated send time that makes a rejected request due again after a short delay. */
  postponed(sentMs: number, nowMs: number, extraMs = 0): number {
    return Math.min(sentMs, nowMs - this.#waitMs - extraMs + REJECTED_RETRY_MS);
  }
}
