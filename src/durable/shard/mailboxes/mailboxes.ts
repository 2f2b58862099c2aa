import type { Queue } from '../../../../machines/shared/queue.ts';
import type { StoredEntry } from '../../data/stored-entry.ts';
import { rejectionOf } from '../../logic/responses.ts';
import { keyOf } from '../../messages/addresses.ts';
import type { Reply } from '../../messages/client-messages.ts';
import type { EventOperation, NoResponse } from '../../messages/operations/event.ts';
import { detached, isReadOnly, type Kind, keyPathOf, type Operation } from '../../messages/operations.ts';
import type { Durability } from '../durability.ts';
import type { Replies } from '../responses/replies.ts';
import type { Entry, MailboxEntries } from '../state/mailbox-entries.ts';
import type { ManagedActor } from '../state/managed-actor.ts';
import type { Reads } from '../storage/reads.ts';
import type { Transaction } from '../storage/transaction.ts';

const AWAIT_STORAGE: ReadonlySet<Kind> = new Set(['send', 'start', 'resume']);

export interface MailboxesOptions {
  readonly entries: MailboxEntries;
  readonly replies: Replies;
  readonly transaction: Transaction;
  readonly reads: Reads;
  readonly durability: Durability;
  readonly outgoing: Queue<Operation>;
}

/** Adds entries to the mailboxes of actors, stores their changes, and replies to their callers. */
export class Mailboxes {
  readonly #options: MailboxesOptions;
  /** The actors whose entries will be parked after the next flush. */
  readonly #parking = new Set<ManagedActor>();

  constructor(options: MailboxesOptions) {
    this.#options = options;
  }

  /** Appends an entry that does not need a commit of its own. */
  append(actor: ManagedActor, operation: Operation, details?: Partial<StoredEntry>): Entry {
    this.confirm();
    const entry = this.#create(actor, operation, details);
    this.#options.entries.confirm();
    return entry;
  }

  /** Appends an entry that must be stored before any message leaves. */
  store(actor: ManagedActor, operation: Operation, details?: Partial<StoredEntry>): Entry {
    this.#options.transaction.require();
    return this.append(actor, detached(operation), details);
  }

  /**
   * Like {@link store}, but the entry is tentative if its actor can process it immediately. Use it only if the operation
   * recurs after a crash has lost it.
   */
  offer(actor: ManagedActor, operation: Operation, details?: Partial<StoredEntry>): Entry {
    const isTentative =
      this.#options.durability.stores &&
      actor.state === 'running' &&
      actor.mailbox.stops === 0 &&
      !actor.isPaused;
    return isTentative
      ? this.#create(actor, detached(operation), details)
      : this.store(actor, operation, details);
  }

  /** Stores an entry for an actor that is not in memory, and leaves it to `WakeUps` to load that actor. */
  postpone(operation: Operation, details: Partial<StoredEntry>): void {
    const { entries } = this.#options;
    entries.postpone(entries.create(operation, undefined, details));
    this.confirm();
  }

  /** Requires a commit with the tentative entries up to a sequence number, or with all of them. */
  confirm(upTo?: number): void {
    if (this.#options.entries.confirm(upTo)) this.#options.transaction.require();
  }

  /** Commits all entries without delay, because an executor cannot continue before they are durable. */
  hurry(): void {
    this.confirm();
    this.#options.transaction.hurry();
  }

  /** Marks an entry to be rewritten. */
  update(entry: Entry): void {
    this.confirm(entry.sequence);
    this.#options.entries.update(entry);
  }

  /** Deletes an entry that has left its mailbox, and replies to its caller. */
  finish(entry: Entry, reply: Reply): void {
    const { entries, replies, transaction, outgoing } = this.#options;
    const { operation } = entry;
    if (operation.kind === 'ask' && operation.receiptPath !== undefined)
      outgoing.push(receiptOf(operation, reply));
    // The retry has reopened the key. Other requesters are not rejected a second time.
    else if (entry.retry !== undefined && reply?.kind === 'failed' && keyPathOf(operation) !== undefined)
      outgoing.push(rejectionOf(operation, 'failed', reply.error)!);
    const isRepeatable = isReadOnly(operation) && entry.retry === undefined;
    this.confirm(entry.sequence);
    entries.delete(entry);
    if (entry.caller !== undefined) replies.resolve(entry.caller, keyOf(operation), reply, isRepeatable);
    if (!isRepeatable) transaction.require();
  }

  /** Replies to the callers that are only waiting for their operation to be stored. */
  acknowledgeSends({ mailbox, isBlocked }: ManagedActor): void {
    if (mailbox.length === 0) return;
    for (const entry of mailbox) {
      const { operation, retry } = entry;
      const isImpatient = isBlocked && operation.kind === 'ask' && operation.isImpatient;
      if ((isImpatient || AWAIT_STORAGE.has(operation.kind)) && retry === undefined) this.acknowledge(entry);
    }
  }

  acknowledge(entry: Entry): void {
    const { replies, transaction } = this.#options;
    if (entry.caller === undefined) return;
    replies.resolve(entry.caller, keyOf(entry.operation), null);
    entry.caller = undefined;
    this.update(entry);
    transaction.require();
  }

  /**
   * Moves the entries of an unreadable, failed or paused actor out of memory once they are on disk. Other actors can send to
   * such an actor for as long as it stays so, and therefore only the sequence numbers are kept.
   * @param noteChanged Called if the record has changed, which keeps track of the room that the entries take in a function.
   */
  park(actor: ManagedActor, noteChanged: () => void): void {
    const { durability, entries, transaction } = this.#options;
    if (!durability.stores || !isParkable(actor)) return;
    if (actor.mailbox.length === 0 || this.#parking.has(actor)) return;
    const { last } = entries;
    this.#parking.add(actor);
    transaction.afterDurable(() => {
      this.#parking.delete(actor);
      if (!isParkable(actor) || actor.mailbox.isUnparking) return;
      const { record } = actor;
      const parkedBytes = actor.mailbox.park(last);
      if (record?.capacity !== undefined) {
        record.capacity = { ...record.capacity, bytes: record.capacity.bytes - parkedBytes };
        noteChanged();
      }
      this.park(actor, noteChanged);
    });
  }

  /**
   * Returns the parked entries to the head of the mailbox if the actor can now process or discard them. Returns
   * false if they must be loaded first, and then calls `resume`.
   */
  unpark(actor: ManagedActor, resume: () => void): boolean {
    const { entries, reads } = this.#options;
    const { state, mailbox } = actor;
    const { parked } = mailbox;
    if (mailbox.isUnparking) return false;
    // An actor without a snapshot needs its `start` entry to finish loading.
    const isUndecided = (state === 'evicted' || state === 'loading') && actor.hasSnapshot;
    if (parked === undefined) return true;
    const isNeededByFailed = state === 'failed' && (mailbox.retries > 0 || mailbox.wasParkedAtFailure);
    const isNeeded = mailbox.hasStopOrControl || isNeededByFailed;
    if ((isUndecided || isParkable(actor)) && !isNeeded) return true;
    const probe = (): void => entries.probe(parked);
    if (!reads.isReady(probe)) {
      mailbox.beginUnparking();
      reads.when(actor, probe, () => {
        mailbox.endUnparking();
        resume();
      });
      return false;
    }
    actor.unpark(entries.read(parked));
    return true;
  }

  #create(actor: ManagedActor, operation: Operation, details: Partial<StoredEntry> = {}): Entry {
    const entry = this.#options.entries.create(operation, actor.record, details);
    actor.push(entry);
    if (entry.caller !== undefined) this.#options.replies.expect(entry.caller);
    return entry;
  }
}

/** Subscriptions are not stored, and wait in the mailbox of a paused actor that has no snapshot. */
function isParkable({ state, hasSnapshot }: ManagedActor): boolean {
  return state === 'unreadable' || state === 'failed' || (state === 'paused' && hasSnapshot);
}

/** Returns the operation that reports whether an event was processed, in the form of an empty response or a rejection. */
function receiptOf(operation: EventOperation, reply: Reply): Operation {
  const to = { machine: operation.machine, id: operation.id, path: operation.receiptPath! };
  if (reply === null || reply.kind === 'snapshot' || reply.kind === 'response')
    return { kind: 'post', ...to, data: new Uint8Array(0) };
  const reason = reply.kind as NoResponse;
  return { kind: 'error', ...to, data: reply.error, watched: keyOf(operation), reason };
}
