import type { Writes } from '../../data/records.ts';
import { type ActorKey, uniqueName } from '../../messages/operations.ts';
import type { ActorRecords } from '../storage/actor-records.ts';
import type { Transaction } from '../storage/transaction.ts';
import type { IndexRepair } from './index-repair.ts';
import type { MailboxEntries } from './mailbox-entries.ts';
import { ManagedActor } from './managed-actor.ts';

/** Tracks the actors that a shard has in memory, and reads other actors from the journal on demand. */
export class Directory {
  /** Undefined for an in-memory shard. */
  readonly #records: ActorRecords | undefined;
  readonly #repair: IndexRepair;
  readonly #transaction: Transaction;
  /** Ordered by when each actor entered memory. */
  readonly #actors = new Map<string, ManagedActor>();
  readonly #entries: MailboxEntries;
  /** The parked entries of the actors that are not in memory. */
  readonly #parked = new Map<string, number[]>();
  readonly #changed = new Set<ManagedActor>();

  constructor(
    records: ActorRecords | undefined,
    repair: IndexRepair,
    transaction: Transaction,
    entries: MailboxEntries,
  ) {
    this.#records = records;
    this.#repair = repair;
    this.#transaction = transaction;
    this.#entries = entries;
  }

  get size(): number {
    return this.#actors.size;
  }

  get all(): IterableIterator<ManagedActor> {
    return this.#actors.values();
  }

  /** The key of the next actor whose recovered mailbox has not been loaded yet. */
  get nextRecovered(): ActorKey | undefined {
    return this.#entries.recovered.values().next().value?.key;
  }

  inMemory(key: ActorKey): ManagedActor | undefined {
    return this.#actors.get(uniqueName(key));
  }

  /**
   * Returns an actor, reading it from the journal if necessary. Returns undefined if the id has neither a
   * record nor a mailbox.
   */
  find(key: ActorKey): ManagedActor | undefined {
    const name = uniqueName(key);
    const cached = this.#actors.get(name);
    if (cached !== undefined) return cached;
    const found = this.#records?.actor(key);
    const recovered = this.#entries.recovered.get(name);
    if (found === undefined && recovered === undefined) return undefined;
    const actor = new ManagedActor(key, found, this.#repair.summaryOf(key, found?.record));
    this.#actors.set(name, actor);
    this.#entries.recovered.delete(name);
    if (recovered !== undefined)
      for (const entry of this.#entries.readRecovered(recovered)) actor.push(entry);
    actor.parked = this.#parked.get(name);
    this.#parked.delete(name);
    return actor;
  }

  /** Adds an entry for an id for which {@link find} returned undefined. */
  create(key: ActorKey): ManagedActor {
    const actor = new ManagedActor(key, undefined, this.#repair.summaryOf(key, undefined));
    this.#actors.set(actor.name, actor);
    return actor;
  }

  /** Returns whether a stored actor will be removed by a pending `stop`. */
  isBeingStopped(key: ActorKey): boolean {
    const cached = this.inMemory(key);
    if (cached !== undefined) return !cached.exists;
    return this.#entries.recovered.get(uniqueName(key))?.isStopped === true;
  }

  /** Returns the number of operations that an actor has not processed, without loading its mailbox. */
  mailboxDepthOf(key: ActorKey): number {
    const name = uniqueName(key);
    const actor = this.#actors.get(name);
    if (actor !== undefined) return actor.mailbox.length + (actor.parked?.length ?? 0);
    return (this.#entries.recovered.get(name)?.sequences.length ?? 0) + (this.#parked.get(name)?.length ?? 0);
  }

  /** Marks an actor's record to be written in the next commit. */
  noteChanged(actor: ManagedActor): void {
    actor.isUsed = true;
    this.#transaction.require();
    if (this.#records !== undefined) this.#changed.add(actor);
  }

  /** Removes an actor from memory. Its record must be readable from the journal. */
  forget({ name, parked }: ManagedActor): void {
    this.#actors.delete(name);
    if (parked !== undefined) this.#parked.set(name, parked);
  }

  collect(writes: Writes): void {
    if (writes !== undefined) for (const actor of this.#changed) actor.collect(writes);
    this.#changed.clear();
  }
}
