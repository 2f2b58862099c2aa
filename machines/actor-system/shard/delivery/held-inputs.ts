import { Queue } from '../../../shared/queue.ts';
import type { Inbox } from '../backend.ts';
import type { ManagedActor } from '../state/managed-actor.ts';

interface HeldInput {
  readonly actor: ManagedActor;
  readonly isInboxRead: () => boolean;
  readonly accept: () => void;
}

/**
 * Keeps a timer out of its mailbox until the shard has accepted the operations that were committed to the inbox before
 * it was due. The later inputs of its actor wait behind it, because the executor expects them back in order. Nothing
 * is stored: after a crash, the timer is due again.
 */
export class HeldInputs {
  readonly #inbox: Inbox | undefined;
  readonly #inputs = new Queue<HeldInput>();

  constructor(inbox: Inbox | undefined) {
    this.#inbox = inbox;
  }

  get count(): number {
    return this.#inputs.length;
  }

  /** Calls `accept` as soon as the input may enter the mailbox. */
  add(actor: ManagedActor, isTimer: boolean, accept: () => void): void {
    if (this.#inbox === undefined || !(isTimer || actor.heldInputs > 0)) {
      accept();
      return;
    }
    actor.heldInputs += 1;
    this.#inputs.push({ actor, isInboxRead: isTimer ? this.#inbox.mark() : () => true, accept });
  }

  /** Accepts the inputs that no longer have to wait, and requests the read for the next one. */
  release(): void {
    while (this.#inputs.length > 0 && this.#inputs.at(0)!.isInboxRead()) {
      const { actor, accept } = this.#inputs.shift()!;
      actor.heldInputs -= 1;
      accept();
    }
  }
}
