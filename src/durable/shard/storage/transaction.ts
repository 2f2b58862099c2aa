import type { Address, Message } from '../../../../actors/core/address.ts';
import { awaitDurable, type Effect, send, warn } from '../../../../actors/core/effects.ts';
import type { JournalWrite } from '../../../../actors/storage/journal.ts';
import { Queue } from '../../../../machines/shared/queue.ts';

/**
 * How soon a shard must commit its pending changes.
 *
 * - `optional`: only reads were served. Their records are written with the next commit, and their messages do
 *   not wait for it.
 * - `lazy`: a restart would derive the changes from stored entries, so only a message needs their commit.
 * - `required`: no message may be sent before the commit, which may wait briefly for executor results.
 * - `urgent`: the commit must not wait.
 */
type Urgency = 'optional' | 'lazy' | 'required' | 'urgent';

/**
 * Holds the messages and callbacks that are waiting for a shard's next commit. Each component of the shard
 * tracks its own pending writes.
 */
export class Transaction {
  #urgency: Urgency = 'optional';
  readonly #effects: Effect[] = [];
  /** Whether any of those messages depends on the state of the shard. */
  #hasReplies = false;
  readonly #warnings: Effect[] = [];
  #callbacks: (() => void)[] = [];
  /** The callbacks of commits that are not durable yet, oldest first. */
  readonly #committed = new Queue<readonly (() => void)[]>();

  get urgency(): Urgency {
    return this.#urgency;
  }

  /** Whether a callback is waiting for all changes so far. */
  get isAwaited(): boolean {
    return this.#callbacks.length > 0;
  }

  /** Whether the pending changes can wait for a later commit. */
  get isDeferrable(): boolean {
    return this.#urgency === 'optional' || (this.#urgency === 'lazy' && !this.#hasReplies);
  }

  require(): void {
    if (this.#urgency !== 'urgent') this.#urgency = 'required';
  }

  /** Makes changes that a restart would derive from stored entries. */
  lazily(change: () => void): void {
    const { isDeferrable } = this;
    change();
    if (isDeferrable && this.#urgency === 'required' && !this.isAwaited) this.#urgency = 'lazy';
    else this.hurry();
  }

  hurry(): void {
    this.#urgency = 'urgent';
  }

  send<Sent extends Message>(to: Address, message: Sent): void {
    this.#effects.push(send(to, message));
    this.#hasReplies = true;
  }

  /** Sends a message that says nothing about the state of the shard. It keeps its order, but causes no commit. */
  sendUnfenced<Sent extends Message>(to: Address, message: Sent): void {
    this.#effects.push({ effect: 'send', to, message, when: 'durable', isUnfenced: true });
  }

  /** Returns the effects of the messages. Without a commit, call it only if {@link isDeferrable}. */
  takeMessages(): Effect[] {
    this.#hasReplies = false;
    return this.#effects.splice(0);
  }

  warn(warning: Error): void {
    this.#warnings.push(warn(warning));
  }

  /** Returns the effects of the warnings so far, which do not wait for a commit. */
  takeWarnings(): Effect[] {
    return this.#warnings.splice(0);
  }

  /** Calls `run` once all changes so far are durable. */
  afterDurable(run: () => void): void {
    this.#callbacks.push(run);
    this.require();
  }

  /** Returns the effects that persist the writes and then send the messages. */
  commit(writes: readonly JournalWrite[]): Effect[] {
    const effects = this.takeMessages();
    if (writes.length > 0) effects.push({ effect: 'persist', writes });
    if (this.#callbacks.length > 0) {
      this.#committed.push(this.#callbacks);
      this.#callbacks = [];
      effects.push(awaitDurable(0));
    }
    this.#urgency = 'optional';
    return effects;
  }

  /** Runs the callbacks of the oldest waiting commit, which has just become durable. */
  noteDurable(): void {
    for (const run of this.#committed.shift() ?? []) run();
  }
}
