import { keyOf, uniqueName } from '../../../machines/actor-system/messages/addresses.ts';
import { isReadOnly, type Operation } from '../../../machines/actor-system/messages/operations.ts';

/** A client cannot see the commit of the application's transaction, so it expects that within this time. */
export const TRANSACTION_MS_MAX = 10 * 60_000;

/**
 * Decides which calls to a shard must wait for its inbox, so that they do not overtake the operations that the same
 * client has written in transactions. If all calls waited, a large `enqueue` would delay every actor.
 */
export class TransactionOrder {
  /** The actors that transactions have written to since `#sinceMs`, and in the period before. */
  #recent = new Set<string>();
  #earlier = new Set<string>();
  #sinceMs = Number.NEGATIVE_INFINITY;
  /** The rows for forgotten actors may be unread, as after an outage. One wait covers all, because calls keep their order. */
  #hasForgotten = false;

  noteWritten(operation: Operation, nowMs: number): void {
    // A call to a missing actor waits for the inbox anyway.
    if (operation.kind === 'start') return;
    this.#forget(nowMs);
    this.#recent.add(uniqueName(keyOf(operation)));
  }

  /** Notes that a call is about to be sent for the first time, and returns whether it must wait for the inbox. */
  noteSending(operation: Operation, nowMs: number): boolean {
    if (isReadOnly(operation)) return false;
    this.#forget(nowMs);
    if (this.#hasForgotten) {
      this.#hasForgotten = false;
      return true;
    }
    if (this.#recent.size + this.#earlier.size === 0) return false;
    const name = uniqueName(keyOf(operation));
    return this.#recent.has(name) || this.#earlier.has(name);
  }

  #forget(nowMs: number): void {
    if (nowMs < this.#sinceMs + TRANSACTION_MS_MAX) return;
    this.#hasForgotten ||= this.#earlier.size > 0;
    this.#earlier = this.#recent;
    this.#recent = new Set();
    this.#sinceMs = nowMs;
  }
}
