import type { EventObject } from 'xstate';
import type { Address } from './address.ts';

export interface Timer {
  /** The id that the role gave the timer. Several timers of an actor may have the same id. */
  readonly id: string | undefined;
  readonly dueMs: number;
  /** The delay with which it was started. */
  readonly delayMs: number;
  readonly sequence: number;
  readonly address: Address;
  readonly event: EventObject;
}

/** The active timers of one actor. The key is the id that cancels the timer, or the timer if no id does. */
export type OwnTimers = Map<string | Timer, Timer>;

/** The timers of one node as data: each has a recipient, an event and a deadline. */
export class Timers {
  readonly #timers = new Map<Timer, OwnTimers>();
  #sequence = 0;
  /** A lower bound on the next deadline. Cancelling a timer does not update it, so it may be too early. */
  #nextDueMs = Number.POSITIVE_INFINITY;
  #lastDueMs = Number.NEGATIVE_INFINITY;

  /** The latest finite deadline of all timers so far, including cancelled ones. */
  get lastDueMs(): number {
    return this.#lastDueMs;
  }

  get nextDueMs(): number {
    return this.#nextDueMs;
  }

  /** The active timers, in the order in which they were started. */
  get all(): readonly Timer[] {
    return [...this.#timers.keys()];
  }

  /** Starts a timer. As in XState, an earlier timer with the same id keeps running, but loses the id. */
  start(
    own: OwnTimers,
    address: Address,
    id: string | undefined,
    dueMs: number,
    event: EventObject,
    delayMs: number,
  ): void {
    const timer: Timer = { id, dueMs, delayMs, sequence: this.#sequence++, address, event };
    if (id !== undefined) releaseId(own, id);
    own.set(id ?? timer, timer);
    this.#timers.set(timer, own);
    if (dueMs < this.#nextDueMs) this.#nextDueMs = dueMs;
    if (dueMs > this.#lastDueMs && dueMs !== Number.POSITIVE_INFINITY) this.#lastDueMs = dueMs;
  }

  cancel(own: OwnTimers, id: string): void {
    const timer = own.get(id);
    if (timer === undefined) return;
    own.delete(id);
    this.#timers.delete(timer);
  }

  /** Cancels the timers of a stopped actor. */
  cancelAll(own: OwnTimers): void {
    for (const timer of own.values()) this.#timers.delete(timer);
    own.clear();
  }

  /** The number of timers started so far. */
  get started(): number {
    return this.#sequence;
  }

  /**
   * Removes and returns the most overdue of the first `started` timers, or undefined if none of them is due.
   * @param dueMsOf Postpones the timers that are time limits.
   */
  takeDue(nowMs: number, started = this.#sequence, dueMsOf?: (timer: Timer) => number): Timer | undefined {
    if (nowMs < this.#nextDueMs) return undefined;
    let due: Timer | undefined;
    let next = Number.POSITIVE_INFINITY;
    for (const timer of this.#timers.keys()) {
      const dueMs = dueMsOf === undefined || timer.dueMs > nowMs ? timer.dueMs : dueMsOf(timer);
      if (dueMs <= nowMs && timer.sequence < started && (due === undefined || isBefore(timer, due))) {
        if (due !== undefined) next = Math.min(next, due.dueMs);
        due = timer;
      } else {
        next = Math.min(next, dueMs);
      }
    }
    this.#nextDueMs = next;
    if (due !== undefined) this.#removeDue(due);
    return due;
  }

  #removeDue(timer: Timer): void {
    const own = this.#timers.get(timer)!;
    this.#timers.delete(timer);
    if (!own.delete(timer)) own.delete(timer.id!);
    // XState forgets an id when any of its timers fires.
    else if (timer.id !== undefined) releaseId(own, timer.id);
  }
}

/** Keeps the timer with this id running, but makes it impossible to cancel. */
function releaseId(own: OwnTimers, id: string): void {
  const timer = own.get(id);
  if (timer === undefined) return;
  own.delete(id);
  own.set(timer, timer);
}

function isBefore(a: Timer, b: Timer): boolean {
  return a.dueMs < b.dueMs || (a.dueMs === b.dueMs && a.sequence < b.sequence);
}
