import type { Limits } from '../../messages/quota-messages.ts';
import type { RateWindow } from './rate-window.ts';

/**
 * The attempts of one logic and key, which get their permits in order of arrival. Each attempt brings its own limits,
 * because two versions of the code may run at the same time.
 */
export class Quota<Ticket extends Limits> {
  readonly #waiting = new Set<Ticket>();
  readonly #holding = new Set<Ticket>();
  /** The holders that have a rate, and may start at any time. They count against every window until then. */
  readonly #unstarted = new Set<Ticket>();

  get isEmpty(): boolean {
    return this.#waiting.size === 0 && this.#holding.size === 0;
  }

  get first(): Ticket | undefined {
    return this.#waiting.values().next().value;
  }

  get unstarted(): number {
    return this.#unstarted.size;
  }

  enqueue(ticket: Ticket): void {
    this.#waiting.add(ticket);
  }

  /** Gives a ticket a permit, whatever its limits. */
  hold(ticket: Ticket): void {
    this.#waiting.delete(ticket);
    this.#holding.add(ticket);
    if (ticket.rate !== undefined) this.#unstarted.add(ticket);
  }

  /** Returns whether the caller must add the start to the window. */
  noteStart(ticket: Ticket): boolean {
    return this.#unstarted.delete(ticket);
  }

  remove(ticket: Ticket): void {
    for (const tickets of [this.#waiting, this.#holding, this.#unstarted]) tickets.delete(ticket);
  }

  /**
   * Hands out the free permits. Returns the time at which to try again, if the next attempt waits for that.
   * @param window Required if any ticket has a rate.
   */
  grant(
    window: RateWindow | undefined,
    nowMs: number,
    granted: (ticket: Ticket) => void,
  ): number | undefined {
    for (const ticket of this.#waiting) {
      const { concurrencyMax, rate } = ticket;
      if (this.#holding.size >= concurrencyMax) break;
      if (rate !== undefined) {
        window!.perMs = rate.perMs;
        window!.expire(nowMs);
        if (window!.count + this.#unstarted.size >= rate.count) return window!.nextMs;
      }
      this.hold(ticket);
      granted(ticket);
    }
    return undefined;
  }
}
