import type { AnyActorRef } from 'xstate';
import type { SavedMachine } from './saved-machine.ts';

interface Child {
  number?: number;
  /** The state in which a child that is not a machine has started. */
  initial?: SavedMachine;
  /** `queued`: the child has finished, and its outcome waits in the mailbox. `delivered`: its parent has processed that. */
  outcome?: 'queued' | 'delivered';
  isSeen?: boolean;
}

/** What an instance must remember about its descendants, beyond what XState does. */
export class ChildTable {
  readonly #children = new WeakMap<AnyActorRef, Child>();
  /** The highest number that was assigned. */
  last: number;

  constructor(last: number) {
    this.last = last;
  }

  /** Returns the number of a child, which identifies one invocation. Assigns the next one at the first call. */
  numberOf(child: AnyActorRef): number {
    const known = this.#of(child);
    known.number ??= ++this.last;
    return known.number;
  }

  restoreNumber(child: AnyActorRef, number: number): void {
    this.#of(child).number = number;
  }

  /** Records the state of a child before it starts. Returns false if the child was added before. */
  add(child: AnyActorRef): boolean {
    const known = this.#of(child);
    if (known.isSeen) return false;
    known.isSeen = true;
    const snapshot = child.getSnapshot();
    if (snapshot.status === 'active' && !('children' in snapshot))
      known.initial = child.getPersistedSnapshot() as SavedMachine;
    return true;
  }

  noteOutcome(child: AnyActorRef, outcome: 'queued' | 'delivered'): void {
    const known = this.#of(child);
    if (known.outcome !== 'delivered') known.outcome = outcome;
  }

  /** Whether the outcome of a child was delivered. After a restart the child may still run: its second outcome is ignored. */
  isSettled(child: AnyActorRef): boolean {
    return this.#children.get(child)?.outcome === 'delivered';
  }

  /**
   * A child counts as running until its parent has processed the outcome. Otherwise a restart after that outcome has made the
   * parent throw would wait forever for a child that has finished.
   */
  unsettledState(child: AnyActorRef): SavedMachine | undefined {
    const known = this.#children.get(child);
    return known?.outcome === 'queued' ? known.initial : undefined;
  }

  #of(child: AnyActorRef): Child {
    let known = this.#children.get(child);
    if (known === undefined) {
      known = {};
      this.#children.set(child, known);
    }
    return known;
  }
}
