import type { Cancel, Clock } from '../../../../actors/core/world.ts';
import { doubledMs } from '../../../../actors/support/back-off.ts';
import { isSynodError, type SynodError } from '../../../../actors/support/errors.ts';
import type { Respond } from './database.ts';

const RETRY_MS = { first: 20, max: 500 };
/** A requester can still show its last error this long after the end of an outage. */
export const STALE_ERROR_MS: number = RETRY_MS.max + 100;

/** Allows one request to the database at a time, and pauses after an error. */
export class Requester {
  readonly #clock: Clock;
  readonly #wake: () => void;
  #isBusy = false;
  #failures = 0;
  #error: SynodError | undefined;

  /** @param wake Called when the requester is free again. */
  constructor(clock: Clock, wake: () => void) {
    this.#clock = clock;
    this.#wake = wake;
  }

  get isFree(): boolean {
    return !this.#isBusy;
  }

  /** The error of the last request, unless it is the first in a row, which a new connection usually resolves. */
  get problem(): SynodError | undefined {
    return this.#failures > 1 ? this.#error : undefined;
  }

  get hasFailed(): boolean {
    return this.#failures > 0;
  }

  /** Occupies the requester, and returns the callback for the request. */
  begin<Result>(succeeded: (result: Result) => void, failed?: (error: SynodError) => void): Respond<Result> {
    this.#isBusy = true;
    return (result) => {
      if (isSynodError(result)) {
        this.#error = result;
        failed?.(result);
        const delayMs = doubledMs(RETRY_MS.first, this.#failures++, RETRY_MS.max);
        this.#clock.after(delayMs, () => this.#end());
        return;
      }
      this.#failures = 0;
      succeeded(result);
      this.#end();
    };
  }

  #end(): void {
    this.#isBusy = false;
    this.#wake();
  }
}

/** A flag that a timer sets. */
export class DueFlag {
  isDue = true;
  readonly #clock: Clock;
  readonly #wake: () => void;
  #cancel: Cancel | undefined;

  constructor(clock: Clock, wake: () => void) {
    this.#clock = clock;
    this.#wake = wake;
  }

  set(): void {
    this.isDue = true;
    this.#wake();
  }

  /** Clears the flag, and sets it again after a delay. */
  clearFor(ms: number): void {
    this.isDue = false;
    this.#cancel?.();
    this.#cancel = this.#clock.after(ms, () => this.set());
  }
}
