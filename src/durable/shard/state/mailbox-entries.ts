import type { WorkerEnd } from '../../../../actors/core/worker.ts';
import type { JournalView } from '../../../../actors/storage/journal.ts';
import type { Arrivals } from '../../../../machines/shared/arrivals.ts';
import type { ActorRecord } from '../../data/actor-record.ts';
import { remove, TABLES, type Writes } from '../../data/records.ts';
import { entryWrite, readEntry, type StoredEntry } from '../../data/stored-entry.ts';
import type { Operation } from '../../messages/operations.ts';
import type { Subscription } from '../responses/streams.ts';
import type { ShardJournal } from '../storage/reads.ts';
import type { QueuedKeys } from './queued-keys.ts';
import type { StoredMail } from './stored-mail.ts';
import type { UnloadedMailbox, UnloadedMailboxes } from './unloaded-mailboxes.ts';

/** An operation in the mailbox of its actor. */
export interface Entry extends StoredEntry {
  /** The position of the entry in the order of all entries of the shard. */
  readonly sequence: number;

  isStored: boolean;
  /** The subscription that a `subscribe` operation activates. */
  subscription?: Subscription;
  /** The activation that produced this input and still holds the original value. */
  producer?: number;
  /** Whether an executor may have received the entry, in this run of the shard or an earlier one. */
  wasSent?: boolean;
  /** The number of times that processing this entry has crashed or hung the executor thread. */
  crashes?: number;
  /** The crash reason. Set once the entry must not be processed again. */
  poison?: WorkerEnd['reason'];
}

/** Identifies one run of a shard. */
export interface ShardRun {
  /** Unique across all runs of all shards. The incarnations of the actors that the run starts begin with it. */
  readonly nonce: string;
  readonly startMs: number;
  readonly arrivals?: Arrivals;
}

/** No actor starts this many children per millisecond, so the numbers of a run stay below the floor of the next. */
const CHILDREN_PER_MS = 1000;

/**
 * Assigns sequence numbers to the entries of all mailboxes, and persists the entries that are still
 * unprocessed at commit time.
 *
 * A commit leaves out the *tentative* entries, which follow the last confirmed one. Nothing that is stored or sent may
 * depend on them, so a crash loses them as if they had not arrived. If an executor processes such an entry in time, the
 * entry is never written.
 */
export class MailboxEntries {
  /** The mailboxes that were found at startup or postponed. */
  readonly unloaded: UnloadedMailboxes;
  readonly keys: QueuedKeys;
  readonly #journal: ShardJournal;
  readonly #run: ShardRun;
  readonly #unwritten = new Set<Entry>();
  /** The records of the postponed entries that the journal does not have yet, by sequence number. */
  readonly #packed = new Map<number, Uint8Array>();
  #processed: number[] = [];
  /** The last entry of earlier runs. */
  readonly #recovered: number;
  #last: number;
  #confirmed: number;
  /** The last entry that a commit has included. */
  #collected: number;
  #size: number;

  /** @param mail What has been read of the journal's entries so far. */
  constructor(journal: JournalView, mail: StoredMail, run: ShardRun) {
    this.#journal = journal;
    this.#run = run;
    this.unloaded = mail.read(journal).unloaded;
    this.keys = mail.keys;
    this.#last = mail.last;
    this.#recovered = mail.last;
    this.#size = mail.count;
    this.#confirmed = this.#last;
    this.#collected = this.#last;
  }

  /** Reads the entries of a mailbox whose actor enters memory. */
  readUnloaded({ sequences }: UnloadedMailbox): Entry[] {
    return this.read(sequences, this.#journal.settled);
  }

  /** Reads entries that are not in memory. The default view has all of them, but may block. */
  read(sequences: readonly number[], journal: JournalView = this.#journal): Entry[] {
    const entries = sequences.map((sequence) => {
      const bytes = this.#packed.get(sequence) ?? journal.get([TABLES.mailbox, sequence])!;
      const entry = {
        sequence,
        ...readEntry(bytes),
        isStored: sequence <= this.#collected,
        wasSent: sequence <= this.#recovered,
      };
      this.#packed.delete(sequence);
      if (!entry.isStored) this.#unwritten.add(entry);
      return entry;
    });
    // A retry that has begun has overtaken the entries that its actor had kept.
    return entries.sort((one, other) => Number(one.retry === undefined) - Number(other.retry === undefined));
  }

  /** Decodes an entry of an unloaded mailbox, and leaves it there. Needs the reads of {@link probe}. */
  peek(sequence: number): StoredEntry {
    const journal = this.#journal.settled ?? this.#journal;
    return readEntry(this.#packed.get(sequence) ?? journal.get([TABLES.mailbox, sequence])!);
  }

  /** Makes the reads of {@link read}. See `Reads`. */
  probe(sequences: readonly number[]): void {
    for (const sequence of sequences)
      if (!this.#packed.has(sequence)) this.#journal.get([TABLES.mailbox, sequence]);
  }

  /** The sequence number of the last entry that is not tentative. */
  get confirmed(): number {
    return this.#confirmed;
  }

  /** Makes the next commit include the entries up to a sequence number. Returns whether any was tentative. */
  confirm(upTo: number = this.#last): boolean {
    if (upTo <= this.#confirmed) return false;
    this.#confirmed = upTo;
    return true;
  }

  /** Whether a mailbox of an earlier run has yet to be loaded. */
  get hasRecovered(): boolean {
    const [oldest] = this.unloaded.values();
    return oldest !== undefined && oldest.sequences[0]! <= this.#recovered;
  }

  /** The highest sequence number so far. */
  get last(): number {
    return this.#last;
  }

  /** The number of entries in all mailboxes. */
  get size(): number {
    return this.#size;
  }

  /**
   * Returns a new entry, which is tentative.
   * @param record The record of the receiving actor, if it has one.
   */
  create(
    operation: Operation,
    record: Pick<ActorRecord, 'incarnation'> | undefined,
    {
      caller,
      incarnation,
      afterTimersMs,
      acceptedMs = this.#run.arrivals?.nextMs(),
    }: Partial<StoredEntry> = {},
  ): Entry {
    const run = this.#run;
    // No other run has seen an incarnation that began in this one.
    const needsFloor = operation.kind !== 'start' && !record?.incarnation.startsWith(run.nonce);
    const childFloor = needsFloor ? Math.floor(run.startMs) * CHILDREN_PER_MS : undefined;
    const sequence = ++this.#last;
    const entry = {
      sequence,
      operation,
      caller,
      incarnation,
      afterTimersMs,
      childFloor,
      acceptedMs,
      isStored: false,
      wasSent: false,
    };
    this.#size += 1;
    this.keys.add(entry, sequence);
    // Subscriptions do not survive a restart of the shard, so they are not stored.
    if (operation.kind !== 'subscribe') this.#unwritten.add(entry);
    return entry;
  }

  /** Moves a new entry into the mailbox of an actor that is not in memory. */
  postpone(entry: Entry): void {
    this.#unwritten.delete(entry);
    this.#packed.set(entry.sequence, entryWrite(entry.sequence, entry).value);
    this.unloaded.add(entry, entry.sequence);
  }

  noteDurable(upTo: number): void {
    for (const sequence of this.#packed.keys()) {
      if (sequence > upTo) return;
      this.#packed.delete(sequence);
    }
  }

  /** Marks an entry to be rewritten after its caller has received a reply, or its operation was replaced. */
  update(entry: Entry): void {
    this.keys.add(entry, entry.sequence);
    this.#unwritten.add(entry);
  }

  delete(entry: Entry): void {
    this.#size -= 1;
    this.keys.delete(entry, entry.sequence);
    this.#unwritten.delete(entry);
    if (entry.isStored) this.#processed.push(entry.sequence);
  }

  collect(writes: Writes): void {
    for (const sequence of this.#processed) writes?.push(remove([TABLES.mailbox, sequence]));
    for (const entry of this.#unwritten) {
      if (entry.sequence > this.#confirmed) continue;
      entry.isStored = true;
      this.#unwritten.delete(entry);
      writes?.push(entryWrite(entry.sequence, entry));
    }
    if (writes !== undefined)
      for (const [sequence, value] of this.#packed)
        if (sequence > this.#collected)
          writes.push({ key: [TABLES.mailbox, sequence], value, isTransient: true });
    this.#processed = [];
    this.#collected = this.#confirmed;
  }
}
