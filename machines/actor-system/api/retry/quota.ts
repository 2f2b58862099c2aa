import { PriorityQueue } from '../../../shared/priority-queue.ts';
import type { Limits } from '../../messages/quota-messages.ts';
import type { RateWindow } from './rate-window.ts';

interface Waiter extends Limits {
  readonly priority?: number | undefined;
  readonly total?: Limits | undefined;
}

/**
 * The attempts of one logic and key, which get their permits by priority, and then in order of arrival. Each attempt brings
 * its own limits, because two versions of the code may run at the same time.
 *
 * With a total, the quota of a key grants nothing itself. While its limits allow its next attempt, it waits for its turn in
 * the quota of the total.
 */
export class Quota<Ticket extends Waiter> {
  readonly #total: Quota<Ticket> | undefined;
  readonly #waiting = new PriorityQueue<Ticket>();
  readonly #holding = new Set<Ticket>();
  /** The holders that have a rate, and may start at any time. They count against every window until then. */
  readonly #unstarted = new Set<Ticket>();
  /** Set for a total: the keys whose next attempt waits only for it, and the number of the waiters of all keys. */
  #keys: PriorityQueue<Quota<Ticket>> | undefined;
  #waitersOfKeys = 0;
  /** For a key, its position in the rotation. For a total, the last position. */
  #turn = 0;
  #window: RateWindow | undefined;

  constructor(total?: Quota<Ticket>) {
    this.#total = total;
    if (total === undefined) return;
    total.#keys ??= new PriorityQueue();
    this.#turn = ++total.#turn;
  }

  get isEmpty(): boolean {
    return this.#waiting.size + this.#waitersOfKeys + this.#holding.size === 0;
  }

  get first(): Ticket | undefined {
    return this.#next.#waiting.first;
  }

  get unstarted(): number {
    return this.#unstarted.size;
  }

  /** @param position Orders the tickets of one priority. Pass it for all tickets or for none. */
  enqueue(ticket: Ticket, position?: number): void {
    this.#waiting.add(ticket, ticket.priority ?? 0, position);
    this.#noteWaiters(1);
  }

  isHeldBy(ticket: Ticket): boolean {
    return this.#holding.has(ticket);
  }

  /** Gives a ticket a permit, whatever its limits. */
  hold(ticket: Ticket): void {
    this.#noteWaiters(-Number(this.#waiting.delete(ticket)));
    this.#holding.add(ticket);
    if (this.#limitsOf(ticket).rate !== undefined) this.#unstarted.add(ticket);
    this.#total?.hold(ticket);
  }

  /** Returns whether the caller must add the start to the window. It must also call this for the total. */
  noteStart(ticket: Ticket): boolean {
    return this.#unstarted.delete(ticket);
  }

  remove(ticket: Ticket): void {
    this.#noteWaiters(-Number(this.#waiting.delete(ticket)));
    this.#holding.delete(ticket);
    this.#unstarted.delete(ticket);
    this.#total?.remove(ticket);
  }

  /**
   * Hands out the free permits. Returns the time at which to try again, if the next attempt waits for that. Call it for a
   * key after each of its changes and grants, and before the call for its total.
   * @param window Required if any ticket has a rate.
   */
  grant(
    window: RateWindow | undefined,
    nowMs: number,
    granted: (ticket: Ticket) => void,
  ): number | undefined {
    this.#window = window;
    if (this.#total !== undefined) return this.#offer(nowMs);
    for (let ticket = this.first; ticket !== undefined; ticket = this.first) {
      if (!this.#allows(ticket, nowMs)) return this.#dueMsOf(ticket);
      const next = this.#next;
      next.hold(ticket);
      if (next !== this) {
        next.#turn = ++this.#turn;
        next.#offer(nowMs);
      }
      granted(ticket);
    }
    return undefined;
  }

  /** The quota whose first waiter is next. */
  get #next(): Quota<Ticket> {
    return this.#keys?.first ?? this;
  }

  #limitsOf(ticket: Ticket): Limits {
    return this.#keys === undefined ? ticket : ticket.total!;
  }

  #allows(ticket: Ticket, nowMs: number): boolean {
    const { concurrencyMax, rate } = this.#limitsOf(ticket);
    if (this.#holding.size >= concurrencyMax) return false;
    if (rate === undefined) return true;
    const window = this.#window!;
    window.perMs = rate.perMs;
    window.expire(nowMs);
    return window.count + this.#unstarted.size < rate.count;
  }

  #dueMsOf(ticket: Ticket): number | undefined {
    return this.#holding.size >= this.#limitsOf(ticket).concurrencyMax ? undefined : this.#window!.nextMs;
  }

  /** Makes a key wait for its turn, if its own limits allow its next attempt. */
  #offer(nowMs: number): number | undefined {
    const [keys, ticket] = [this.#total!.#keys!, this.first];
    keys.delete(this);
    if (ticket === undefined) return undefined;
    if (!this.#allows(ticket, nowMs)) return this.#dueMsOf(ticket);
    keys.add(this, ticket.priority ?? 0, this.#turn);
    return undefined;
  }

  /** Withdraws the offer of a key, whose next attempt or whose holders have changed. */
  #noteWaiters(change: number): void {
    if (this.#total === undefined) return;
    this.#total.#waitersOfKeys += change;
    this.#total.#keys!.delete(this);
  }
}
