import type { ShardParts } from '../shard-parts.ts';
import type { ManagedActor } from '../state/managed-actor.ts';

/**
 * Keeps the mailboxes of unreadable actors out of memory. Other actors can send to such an actor for as long
 * as it stays unreadable, so only the sequence numbers of its stored entries are kept.
 */
export class Parking {
  readonly #parts: ShardParts;
  readonly #waiting = new Set<ManagedActor>();

  constructor(parts: ShardParts) {
    this.#parts = parts;
  }

  /** Parks the entries in an actor's mailbox once they are on disk. */
  park(actor: ManagedActor): void {
    const { settings, entries, transaction } = this.#parts;
    if (!settings.isDurable || actor.mailbox.length === 0 || this.#waiting.has(actor)) return;
    const { last } = entries;
    this.#waiting.add(actor);
    transaction.afterDurable(() => {
      this.#waiting.delete(actor);
      if (actor.state !== 'unreadable') return;
      while (actor.mailbox.length > 0 && actor.mailbox.at(0)!.sequence <= last) {
        actor.parked ??= [];
        actor.parked.push(actor.shift().sequence);
      }
      this.park(actor);
    });
  }

  /** Returns the parked entries to the head of the mailbox if the actor can now process or discard them. */
  unpark(actor: ManagedActor): void {
    const { state, stops, parked, exists, record } = actor;
    // An actor without a snapshot needs its `start` entry to finish loading.
    const isUndecided = (state === 'evicted' || state === 'loading') && record?.snapshot !== undefined;
    const mayBeUnreadable = isUndecided || state === 'unreadable';
    if (parked === undefined || (mayBeUnreadable && stops === 0)) return;
    const later = Array.from({ length: actor.mailbox.length }, () => actor.shift());
    for (const entry of this.#parts.entries.read(parked)) actor.push(entry);
    for (const entry of later) actor.push(entry);
    actor.parked = undefined;
    actor.exists = exists;
  }
}
