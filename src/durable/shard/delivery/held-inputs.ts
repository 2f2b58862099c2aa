import { Queue } from '../../../../machines/shared/queue.ts';
import type { Inbox } from '../backend.ts';
import type { ManagedActor } from '../state/managed-actor.ts';

interface HeldInput {
  readonly isInboxRead: () => boolean;
  readonly accept: () => void;
}

/**
 * Keeps a timer out of its mailbox until the shard has accepted the operations that were committed to the inbox for its
 * actor before it was due. The later inputs of that actor wait behind it, because the executor expects them back in order.
 * Nothing is stored: after a crash, the timer is due again.
 */
export class HeldInputs {
  count = 0;
  readonly #inbox: Inbox | undefined;
  readonly #byActor = new Map<ManagedActor, Queue<HeldInput>>();
  #inboxChanges = 0;

  constructor(inbox: Inbox | undefined) {
    this.#inbox = inbox;
  }

  /** Calls `accept` as soon as the input may enter the mailbox. */
  add(actor: ManagedActor, isTimer: boolean, accept: () => void): void {
    if (this.#inbox === undefined || !(isTimer || actor.mailbox.heldInputs > 0)) {
      accept();
      return;
    }
    const isRead = this.#inbox.mark();
    const isInboxRead = (): boolean => !isTimer || isRead(actor.key);
    // This requests the read.
    isInboxRead();
    actor.mailbox.noteInputHeld();
    this.count += 1;
    if (!this.#byActor.has(actor)) this.#byActor.set(actor, new Queue());
    this.#byActor.get(actor)!.push({ isInboxRead, accept });
  }

  /** Accepts the inputs that no longer have to wait. */
  release(): void {
    if (this.count === 0 || this.#inboxChanges === this.#inbox!.changes) return;
    this.#inboxChanges = this.#inbox!.changes;
    for (const [actor, inputs] of this.#byActor)
      while (inputs.length > 0 && inputs.at(0)!.isInboxRead()) {
        const { accept } = inputs.shift()!;
        if (inputs.length === 0) this.#byActor.delete(actor);
        actor.mailbox.noteInputReleased();
        this.count -= 1;
        accept();
      }
  }
}
