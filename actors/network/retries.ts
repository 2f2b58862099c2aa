import type { Cancel, Clock, Random } from '../core/world.ts';

/** The delay before the first retry. It doubles after each failure. */
const RETRY_MS_MIN = 50;
/** Limits how long a peer stays unconnected after a partition has ended. */
const UNREACHABLE_MS_MAX = 1000;
/** The delay after a rejection. */
export const RETRY_MS_MAX = 2000;

/** Schedules retries with exponential backoff and jitter. */
export class Retries {
  readonly #world: { readonly clock: Clock; readonly random: Random };
  readonly #attempt: () => void;
  #waitMs = RETRY_MS_MIN;
  #cancel: Cancel | undefined;

  constructor(world: { readonly clock: Clock; readonly random: Random }, attempt: () => void) {
    this.#world = world;
    this.#attempt = attempt;
  }

  /** Schedules the next attempt after the current backoff. */
  later(): void {
    const { clock, random } = this.#world;
    // Add jitter, because many peers may have lost their connections at the same time.
    const waitMs = this.#waitMs * (0.5 + random.next() / 2);
    this.#waitMs = Math.min(UNREACHABLE_MS_MAX, this.#waitMs * 2);
    this.#cancel = clock.after(waitMs, () => {
      this.#cancel = undefined;
      this.#attempt();
    });
  }

  /** Resets the backoff, and runs a scheduled attempt immediately. */
  retryNow(): void {
    this.succeeded();
    if (this.#cancel === undefined) return;
    this.cancel();
    this.#attempt();
  }

  /** Resets the backoff to its minimum. */
  succeeded(): void {
    this.#waitMs = RETRY_MS_MIN;
  }

  /** Sets the backoff to its maximum, because a rejection is unlikely to be resolved soon. */
  refused(): void {
    this.#waitMs = RETRY_MS_MAX;
  }

  cancel(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }
}
