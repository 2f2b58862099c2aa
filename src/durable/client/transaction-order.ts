import { keyOf, uniqueName } from '../messages/addresses.ts';
import { isReadOnly, type Operation } from '../messages/operations.ts';

/** A client cannot see the commit of the application's transaction, so it expects that within this time. */
export const TRANSACTION_MS_MAX = 10 * 60_000;

/**
 * Decides which calls to a shard must wait for its inbox, so that they do not overtake the operations that the same
 * client has written in transactions. If all calls waited, each would cost a read of the inbox.
 */
export class TransactionOrder {
  /** The actors that transactions have written to since `#sinceMs`, and in the period before, each with its machine. */
  #recent = new Map<string, string>();
  #earlier = new Map<string, string>();
  #sinceMs = Number.NEGATIVE_INFINITY;
  /**
   * The machines of forgotten actors, whose rows may be unread, as after an outage. One wait for these machines covers all
   * those actors, because calls keep their order.
   */
  readonly #forgotten = new Set<string>();

  noteWritten(operation: Operation, nowMs: number): void {
    // A call to a missing actor waits for the inbox anyway.
    if (operation.kind === 'start') return;
    this.#forget(nowMs);
    this.#recent.set(uniqueName(keyOf(operation)), operation.machine);
  }

  /**
   * Notes that a call is about to be sent for the first time. Returns undefined unless it must wait for the rows of its
   * actor, and otherwise the machines for all of whose rows it must wait too.
   */
  noteSending(operation: Operation, nowMs: number): readonly string[] | undefined {
    if (isReadOnly(operation)) return undefined;
    this.#forget(nowMs);
    if (this.#forgotten.size > 0) {
      const machines = [...this.#forgotten];
      this.#forgotten.clear();
      return machines;
    }
    if (this.#recent.size + this.#earlier.size === 0) return undefined;
    const name = uniqueName(keyOf(operation));
    return this.#recent.has(name) || this.#earlier.has(name) ? [] : undefined;
  }

  #forget(nowMs: number): void {
    if (nowMs < this.#sinceMs + TRANSACTION_MS_MAX) return;
    for (const machine of this.#earlier.values()) this.#forgotten.add(machine);
    this.#earlier = this.#recent;
    this.#recent = new Map();
    this.#sinceMs = nowMs;
  }
}
