import type { AnyActorRef } from 'xstate';
import type { ChildNumbers } from './child-numbers.ts';
import type { SavedMachine } from './saved-machine.ts';

interface Child {
  number?: number;
  /** The initial snapshot of a child that is not a machine. */
  initial?: SavedMachine;
  /**
   * `queued`: the child has finished, and its done or error event is in the mailbox. `delivered`: the parent
   * has processed that event.
   */
  outcome?: 'queued' | 'delivered';
  isSeen?: boolean;
}

/** Tracks the data about an instance's descendants that XState does not keep. */
export class ChildTable {
  readonly #children = new WeakMap<AnyActorRef, Child>();
  readonly #numbers: ChildNumbers;

  constructor(numbers: ChildNumbers) {
    this.#numbers = numbers;
  }

  /**
   * Returns the number that identifies this invocation of a child. The first call for a child assigns
   * it.
   */
  numberOf(child: AnyActorRef): number {
    const entry = this.#entryOf(child);
    entry.number ??= this.#numbers.assign(child);
    return entry.number;
  }

  knownNumberOf(child: AnyActorRef): number | undefined {
    return this.#children.get(child)?.number;
  }

  restoreNumber(child: AnyActorRef, number: number): void {
    this.#entryOf(child).number = number;
  }

  /**
   * Records the initial snapshot of a child before it starts. Returns false if the child was already added.
   */
  add(child: AnyActorRef): boolean {
    const entry = this.#entryOf(child);
    if (entry.isSeen) return false;
    entry.isSeen = true;
    const snapshot = child.getSnapshot();
    if (snapshot.status === 'active' && !('children' in snapshot))
      entry.initial = child.getPersistedSnapshot() as SavedMachine;
    return true;
  }

  noteOutcome(child: AnyActorRef, outcome: 'queued' | 'delivered'): void {
    const entry = this.#entryOf(child);
    if (entry.outcome !== 'delivered') entry.outcome = outcome;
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
    const entry = this.#children.get(child);
    return entry?.outcome === 'queued' ? entry.initial : undefined;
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
