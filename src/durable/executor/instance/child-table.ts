import type { AnyActorRef } from 'xstate';
import type { SavedMachine } from '../../data/saved-machine.ts';
import { runsOnStart } from '../definitions/logic-kinds.ts';
import type { ChildNumbers } from './child-numbers.ts';
import { isStopped, markChanged } from './children.ts';
import { persist } from './save-actor.ts';

interface Child {
  number?: number;
  /** The snapshot with which a child that is not a machine has started. */
  initial?: SavedMachine;
  /**
   * `queued`: the child has finished, and its done or error event is in the mailbox. `delivered`: the parent
   * has processed that event.
   */
  outcome?: 'queued' | 'delivered';
  /** Whether the mailbox has the result of a child that is still active, or of its current attempt. */
  hasResult?: boolean;
}

/** Tracks the data about an instance's descendants that XState does not keep. */
export class ChildTable {
  readonly #children = new WeakMap<AnyActorRef, Child>();
  readonly #byNumber = new Map<number, AnyActorRef>();
  readonly #numbers: ChildNumbers;
  /** The number of events that each child has in the mailbox, by the child's number. */
  readonly #queued = new Map<number, number>();

  /** @param senders The number of the sending child for each event that is already in the mailbox. */
  constructor(numbers: ChildNumbers, senders: readonly number[] = []) {
    this.#numbers = numbers;
    for (const sender of senders) this.countQueued(sender, 1);
  }

  /**
   * Returns the number that identifies this invocation of a child. The first call for a child assigns
   * it.
   */
  numberOf(child: AnyActorRef): number {
    const entry = this.#entryOf(child);
    if (entry.number === undefined) this.restoreNumber(child, this.#numbers.assign(child));
    return entry.number!;
  }

  childNumbered(number: number): AnyActorRef | undefined {
    return this.#byNumber.get(number);
  }

  /** Notes that a child has left the tree. */
  forget(child: AnyActorRef): void {
    this.#byNumber.delete(this.knownNumberOf(child)!);
  }

  knownNumberOf(child: AnyActorRef): number | undefined {
    return this.#children.get(child)?.number;
  }

  restoreNumber(child: AnyActorRef, number: number): void {
    this.#entryOf(child).number = number;
    this.#byNumber.set(number, child);
  }

  /** Records the initial snapshot of a child that is about to start. */
  noteStart(child: AnyActorRef): void {
    if (child.getSnapshot().status === 'active' && runsOnStart(child))
      this.#entryOf(child).initial ??= persist(child);
  }

  countQueued(sender: number, change: 1 | -1): void {
    const count = (this.#queued.get(sender) ?? 0) + change;
    if (count > 0) this.#queued.set(sender, count);
    else this.#queued.delete(sender);
  }

  hasQueuedEvents(child: AnyActorRef): boolean {
    return this.#queued.size > 0 && this.#queued.has(this.knownNumberOf(child)!);
  }

  noteResult(child: AnyActorRef, hasResult: boolean): void {
    this.#entryOf(child).hasResult = hasResult;
  }

  hasResult(child: AnyActorRef): boolean {
    return this.#children.get(child)?.hasResult === true;
  }

  noteOutcome(child: AnyActorRef, outcome: 'queued' | 'delivered'): void {
    const entry = this.#entryOf(child);
    if (entry.outcome !== 'delivered') entry.outcome = outcome;
    markChanged(child);
  }

  /**
   * Returns whether the child's outcome was delivered. If the child runs again after a restart, its second
   * outcome is ignored.
   */
  isSettled(child: AnyActorRef): boolean {
    return this.#children.get(child)?.outcome === 'delivered';
  }

  /**
   * Returns the initial snapshot of a child whose outcome is still queued. A child is saved as running until
   * its parent has processed the outcome. Otherwise, if the outcome made the parent throw, the restarted
   * parent would wait forever for a finished child.
   */
  unsettledState(child: AnyActorRef): SavedMachine | undefined {
    return this.isAwaited(child) ? this.#children.get(child)!.initial : undefined;
  }

  /** Returns whether a child has finished, and its parent has yet to process the outcome. */
  isAwaited(child: AnyActorRef): boolean {
    return this.#children.get(child)?.outcome === 'queued' && !isStopped(child);
  }

  #entryOf(child: AnyActorRef): Child {
    let entry = this.#children.get(child);
    if (entry === undefined) {
      entry = {};
      this.#children.set(child, entry);
    }
    return entry;
  }
}
