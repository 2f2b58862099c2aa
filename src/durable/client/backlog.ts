import { Queue } from '../../../machines/shared/queue.ts';
import { keyOf, uniqueName } from '../messages/addresses.ts';
import type { Reply } from '../messages/client-messages.ts';
import type { Operation } from '../messages/operations.ts';
import type { SendWindow } from '../messages/send-window.ts';

/** An overload lasts at least this long after the last call that was rejected or has timed out. */
const OVERLOAD_MS = 2000;
/** During an overload, a call may wait for this part of its timeout, and at least for `msMin`. */
const WAIT = { partOfTimeout: 1 / 20, msMin: 500 };

/** Callbacks for the outcome of an operation. Any call after the first must be ignored. */
export interface Outcome {
  resolve(reply: Reply): void;
  reject(error: Error): void;
}

/** A pending operation. Once it has been sent, it stays even if it times out, because its number must leave no gap. */
export interface Submission extends Outcome {
  readonly operation: Operation;
  readonly timeoutMs: number;
  /** Zero if the caller has aborted the call. */
  deadlineMs: number;
  /** Its position among all operations of the session, including those that are never sent. */
  position: number;
  /** The number of times the operation has been sent. */
  sends: number;
  /** Whether the caller has an outcome, which may be a timeout. */
  hasReply: boolean;
  /** Set if the operation must follow the inbox. See `Submit`. Decided when the operation is first sent. */
  inboxMachines: readonly string[] | undefined;
}

/**
 * The calls that wait for room in the send window of a session.
 *
 * If calls keep arriving faster than the shard finishes them, each reaches the head just as it times out, and none
 * succeeds. The session is therefore *overloaded* once a call has timed out in a long backlog. Only then does the backlog
 * drop calls that no caller waits for, and reject those that would time out as well.
 */
export class Backlog {
  readonly #calls = new Queue<Submission>();
  /** The number of those calls for each actor id. */
  readonly #counts = new Map<string, number>();
  /** The reads of outputs that go ahead. Their work has been accepted, and is wasted if they time out. */
  readonly #reads = new Queue<Submission>();
  readonly #window: SendWindow;
  /** The longest timeout that has proved too short in the current overload. */
  #shortMs = 0;
  /** Set during an overload. */
  #overloadedUntilMs: number | undefined;

  constructor(window: SendWindow) {
    this.#window = window;
  }

  get length(): number {
    return this.#reads.length + this.#calls.length;
  }

  get first(): Submission | undefined {
    return this.#reads.at(0) ?? this.#calls.at(0);
  }

  get all(): Submission[] {
    return [...this.#reads.slice(0), ...this.#calls.slice(0)];
  }

  push(call: Submission): void {
    const { operation } = call;
    const count = this.#counts.get(operation.id) ?? 0;
    if (operation.kind === 'subscribe' && operation.skipsActive && count === 0) {
      // Positions must not decrease in the order of sending.
      call.position = this.#calls.at(0)?.position ?? call.position;
      this.#reads.push(call);
    } else {
      this.#counts.set(operation.id, count + 1);
      this.#calls.push(call);
    }
  }

  /** Removes the first call, which must exist. */
  shift(): Submission {
    if (this.#reads.length > 0) return this.#reads.shift()!;
    const call = this.#calls.shift()!;
    const { id } = call.operation;
    const count = this.#counts.get(id)!;
    if (count === 1) this.#counts.delete(id);
    else this.#counts.set(id, count - 1);
    return call;
  }

  takeAll(): Submission[] {
    this.#counts.clear();
    return [...this.#reads.takeAll(), ...this.#calls.takeAll()];
  }

  /** Returns whether a new call must be rejected. */
  rejects(timeoutMs: number, nowMs: number): boolean {
    if (this.#overloadedUntilMs === undefined || timeoutMs > this.#shortMs) return false;
    if (isInTime(this.length, timeoutMs, this.#window.paceAt(nowMs))) return false;
    this.#overloadedUntilMs = nowMs + OVERLOAD_MS;
    return true;
  }

  /** Notes that the shard has accepted all calls. Only this shows that it keeps up, and does not just fill its window. */
  noteCaughtUp(nowMs: number): void {
    if (nowMs < (this.#overloadedUntilMs ?? nowMs)) return;
    this.#overloadedUntilMs = undefined;
    this.#shortMs = 0;
  }

  /** Notes that the caller of a waiting call has given up. */
  noteGivenUp({ timeoutMs, deadlineMs }: Submission, nowMs: number): void {
    if (this.#overloadedUntilMs === undefined && this.length < this.#window.countMax) return;
    if (deadlineMs > 0) this.#shortMs = Math.max(this.#shortMs, timeoutMs);
    this.#overloadedUntilMs = nowMs + OVERLOAD_MS;
  }

  /**
   * During an overload, removes and returns the calls that cannot succeed. A call stays if a later one to its actor
   * does, because that one must not take effect without it.
   */
  shed(nowMs: number): Submission[] {
    if (this.#overloadedUntilMs === undefined) return [];
    const pace = this.#window.paceAt(nowMs);
    const calls = this.takeAll();
    const awaited = new Set<string>();
    const kept: Submission[] = [];
    const dropped: Submission[] = [];
    for (let index = calls.length - 1; index >= 0; index--) {
      const call = calls[index]!;
      const { operation, timeoutMs, deadlineMs } = call;
      const actor = uniqueName(keyOf(operation));
      // A call that only asks again for its outcome has had an effect, so it must not be rejected.
      const isRepeated = operation.kind === 'keyed' && operation.isRepeated;
      const stays = isRepeated || timeoutMs > this.#shortMs || isInTime(index, deadlineMs - nowMs, pace);
      if (stays && !call.hasReply) awaited.add(actor);
      (awaited.has(actor) ? kept : dropped).push(call);
    }
    for (const call of kept.reverse()) this.push(call);
    return dropped.reverse();
  }
}

/** @param pace The number of calls that the shard accepts per second. */
function isInTime(callsAhead: number, leftMs: number, pace: number): boolean {
  return (1000 * callsAhead) / pace < Math.max(WAIT.partOfTimeout * leftMs, WAIT.msMin);
}
