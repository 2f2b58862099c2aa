import { type ActorRecord, ALWAYS_DUE, newRecord } from '../../data/actor-record.ts';
import { areOtherInputs } from '../../data/input-digest.ts';
import type { Writes } from '../../data/records.ts';
import { type ActorKey, uniqueName } from '../../messages/addresses.ts';
import type { EmitBatch } from '../../messages/emitted-events.ts';
import type { StepErrors } from '../../messages/history.ts';
import type { StartOperation } from '../../messages/operations/start.ts';
import type { MachineOperation } from '../../messages/operations.ts';
import {
  type ActorStatus,
  NO_STATE,
  type StateText,
  type Summary,
  withTerms,
} from '../../messages/summary.ts';
import { haveSameTerms, type Term } from '../../messages/terms.ts';
import type { Replies } from '../responses/replies.ts';
import type { ActorRecords } from '../storage/actor-records.ts';
import type { Reads } from '../storage/reads.ts';
import type { Transaction } from '../storage/transaction.ts';
import type { ActorIndex } from './actor-index.ts';
import type { EventLogs } from './event-logs.ts';
import type { Histories } from './histories.ts';
import type { MailboxEntries } from './mailbox-entries.ts';
import { ManagedActor } from './managed-actor.ts';
import type { IndexRepair } from './migrations/index-repair.ts';
import type { UnloadedMailbox, UnloadedMailboxes } from './unloaded-mailboxes.ts';

interface DirectoryOptions {
  /** Undefined for an in-memory shard. */
  readonly records: ActorRecords | undefined;
  readonly entries: MailboxEntries;
  readonly index: ActorIndex;
  readonly repair: IndexRepair;
  readonly histories: Histories;
  readonly logs: EventLogs;
  readonly transaction: Transaction;
  readonly reads: Reads;
  readonly replies: Pick<Replies, 'countReferrers' | 'detach'>;
}

/**
 * Tracks the actors that a shard has in memory, and reads other actors from the journal on demand. An actor's record,
 * its entry in the index and its history all change through this class.
 */
export class Directory {
  /** The number of actors beyond which some must be evicted. See `Eviction`. */
  capacity: number = Number.POSITIVE_INFINITY;
  readonly #options: DirectoryOptions;
  /** Ordered by when each actor entered memory. */
  readonly #actors = new Map<string, ManagedActor>();
  /** The parked entries of the actors that are not in memory. */
  readonly #parked = new Map<string, number[]>();
  readonly #changed = new Set<ManagedActor>();

  constructor(options: DirectoryOptions) {
    this.#options = options;
  }

  get size(): number {
    return this.#actors.size;
  }

  get isFull(): boolean {
    return this.#actors.size > this.capacity;
  }

  get all(): IterableIterator<ManagedActor> {
    return this.#actors.values();
  }

  /** The mailboxes whose actors are waiting to be loaded. */
  get unloaded(): Omit<UnloadedMailboxes, 'add' | 'delete'> {
    return this.#options.entries.unloaded;
  }

  inMemory(key: ActorKey): ManagedActor | undefined {
    return this.#actors.get(uniqueName(key));
  }

  /** Makes the reads of {@link find} and {@link create}. See {@link Reads}. */
  probe(key: ActorKey): void {
    const { records, entries } = this.#options;
    const name = uniqueName(key);
    if (this.#actors.has(name)) return;
    records?.probe(key);
    const mailbox = entries.unloaded.get(name);
    if (mailbox !== undefined && !staysOnDisk(mailbox, records?.actor(key)?.record))
      entries.probe(mailbox.sequences);
  }

  /** Returns whether an id has an actor or stored mail, without bringing it into memory. Needs the reads of {@link probe}. */
  has(key: ActorKey): boolean {
    const { records, entries } = this.#options;
    const name = uniqueName(key);
    return this.#actors.get(name)?.exists ?? (entries.unloaded.has(name) || records?.has(key) === true);
  }

  /**
   * Returns whether the actor that an id has once its mailbox is processed was started with another input. The actor is not
   * brought into memory. Needs the reads of {@link probe}.
   */
  hasOtherInput(key: ActorKey, inputDigest: string | undefined): boolean {
    if (inputDigest === undefined || this.isBeingStopped(key)) return false;
    return areOtherInputs(inputDigest, (this.#queuedStartOf(key) ?? this.recordOf(key))?.inputDigest);
  }

  #queuedStartOf(key: ActorKey): StartOperation | undefined {
    const { entries } = this.#options;
    const actor = this.inMemory(key);
    if (actor === undefined) {
      const sequence = entries.unloaded.get(uniqueName(key))?.lastStart;
      return sequence === undefined ? undefined : (entries.peek(sequence).operation as StartOperation);
    }
    if (actor.record !== undefined && actor.mailbox.stops === 0) return undefined;
    const operations = actor.mailbox.slice(0).map(({ operation }) => operation);
    return operations.findLast((operation) => operation.kind === 'start');
  }

  /** Returns whether {@link find} may be called in this turn. If not, the actor's records are loaded. */
  canFind(key: ActorKey): boolean {
    return this.#options.reads.isReady(() => this.probe(key));
  }

  /**
   * Returns an actor, reading it from the journal if necessary. Returns undefined if the id has neither a
   * record nor a mailbox.
   */
  find(key: ActorKey): ManagedActor | undefined {
    const name = uniqueName(key);
    const cached = this.#actors.get(name);
    if (cached !== undefined) return cached;
    const found = this.#options.records?.actor(key);
    const unloaded = this.#options.entries.unloaded.get(name);
    if (found === undefined && unloaded === undefined) return undefined;
    const actor = new ManagedActor(key, found, this.#options.repair.summaryOf(key, found?.record));
    this.#actors.set(name, actor);
    this.#options.entries.unloaded.delete(name);
    const parked = this.#parked.get(name);
    if (parked !== undefined) actor.mailbox.addParked(parked);
    this.#parked.delete(name);
    if (unloaded === undefined) return actor;
    if (staysOnDisk(unloaded, actor.record)) actor.mailbox.addParked(unloaded.sequences);
    else for (const entry of this.#options.entries.readUnloaded(unloaded)) actor.push(entry);
    return actor;
  }

  /** Adds an entry for an id for which {@link find} returned undefined. */
  create(key: ActorKey): ManagedActor {
    const actor = new ManagedActor(key, undefined, this.#options.repair.summaryOf(key, undefined));
    this.#actors.set(actor.name, actor);
    return actor;
  }

  /** Returns whether a stored actor will be removed by a pending `stop`. */
  isBeingStopped(key: ActorKey): boolean {
    const cached = this.inMemory(key);
    if (cached !== undefined) return !cached.exists;
    return this.#options.entries.unloaded.get(uniqueName(key))?.isStopped === true;
  }

  /** Returns the number of operations that an actor has not processed, without loading its mailbox. */
  mailboxDepthOf(key: ActorKey): number {
    const name = uniqueName(key);
    const actor = this.#actors.get(name);
    if (actor !== undefined) return actor.mailbox.length + actor.mailbox.parkedCount;
    return (
      (this.#options.entries.unloaded.get(name)?.sequences.length ?? 0) +
      (this.#parked.get(name)?.length ?? 0)
    );
  }

  /** Creates the record of an actor that is being started. */
  begin(
    actor: ManagedActor,
    incarnation: string,
    { owner, caller, inputDigest }: Pick<ActorRecord, 'owner' | 'caller' | 'inputDigest'>,
  ): void {
    const record = newRecord(incarnation);
    if (owner !== undefined) Object.assign(record, { owner, caller });
    if (inputDigest !== undefined) record.inputDigest = inputDigest;
    actor.begin(record);
    this.setStatus(actor, 'active');
    this.noteChanged(actor);
  }

  /** Updates the index. By default, the actor keeps its state. */
  setStatus(
    actor: ManagedActor,
    status: ActorStatus,
    state: StateText = actor.summary?.state ?? NO_STATE,
    enteredAt?: number,
  ): void {
    this.#options.index.update(actor, status, state, enteredAt);
    if (status === 'active') return;
    actor.record!.isPaused = false;
    this.#options.logs.onChange(actor.name);
  }

  /** A resumed actor is due until its executor has reported the actual time. */
  setPaused(actor: ManagedActor, isPaused: boolean): void {
    const { state = NO_STATE, enteredAt } = actor.summary ?? {};
    Object.assign(actor.record!, { isPaused, dueMs: isPaused ? undefined : ALWAYS_DUE });
    this.#options.index.update(actor, isPaused ? 'paused' : 'active', state, enteredAt);
    this.noteChanged(actor);
  }

  /** Returns the record of an actor without bringing it into memory. Needs the reads of {@link probe}. */
  recordOf(key: ActorKey): ActorRecord | undefined {
    return (this.inMemory(key) ?? this.#options.records?.actor(key))?.record;
  }

  /** Like {@link recordOf}, for the actor's entry in the index. */
  summaryOf(key: ActorKey): Summary | undefined {
    const actor = this.inMemory(key);
    return actor === undefined ? this.#options.repair.summaryOf(key, this.recordOf(key)) : actor.summary;
  }

  /** Updates the attributes in the index. An actor that is not in memory stays so, and needs the reads of {@link probe}. */
  setTerms(key: ActorKey, terms: readonly Term[]): void {
    const { index, repair } = this.#options;
    const before = this.summaryOf(key);
    if (before === undefined || haveSameTerms(before.terms, terms)) return;
    const after = withTerms(before, terms);
    index.replaceTerms(key, before, after);
    const actor = this.inMemory(key);
    if (actor === undefined) {
      repair.remember(key, after);
    } else {
      actor.summary = after;
      // An eviction that has already selected the actor does not wait for this change.
      actor.usage.markUsed();
    }
  }

  /** See {@link Histories.add}. */
  addMacrostep(actor: ManagedActor, type: string, operation?: MachineOperation, errors?: StepErrors): void {
    this.#options.histories.add(actor, type, operation, errors);
    if (this.#options.logs.noteMacrostep(actor)) this.noteChanged(actor);
  }

  /** Appends emitted events. The actor's record changes only with its first event. */
  addEmitted(actor: ManagedActor, batch: EmitBatch): void {
    if (actor.record!.emitted === undefined) this.noteChanged(actor);
    this.#options.logs.append(actor, batch);
  }

  /** Deletes all that is stored about an actor, except for its mailbox. */
  remove(actor: ManagedActor): void {
    this.#options.histories.clear(actor);
    this.#options.logs.clear(actor);
    this.#options.index.remove(actor);
    actor.remove();
    this.noteChanged(actor);
  }

  /** Marks an actor's record to be written in the next commit. */
  noteChanged(actor: ManagedActor): void {
    actor.usage.markUsed();
    this.#options.transaction.require();
    if (this.#options.records !== undefined) this.#changed.add(actor);
  }

  /** Removes an actor from memory. Its record must be readable from the journal. */
  forget({ name, mailbox: { parked } }: ManagedActor): void {
    this.#actors.delete(name);
    if (parked !== undefined) this.#parked.set(name, parked);
  }

  collect(writes: Writes): void {
    if (writes === undefined || this.#changed.size === 0) return;
    const { replies } = this.#options;
    for (const actor of this.#changed)
      if (actor.collect(writes, replies.countReferrers(actor.name)))
        replies.detach(actor.name, actor.record?.snapshot);
    this.#changed.clear();
  }
}

/** The mailbox of a paused actor may be large. During a probe, the record may not have been fetched yet. */
function staysOnDisk({ canWait }: UnloadedMailbox, record: ActorRecord | undefined): boolean {
  return canWait && (record === undefined || record.isPaused === true);
}
