import type { WorkerEnd } from '../../../../actors/core/worker.ts';
import type { JournalView } from '../../../../actors/storage/journal.ts';
import type { ActorRecord } from '../../data/actor-record.ts';
import { remove, TABLES, type Writes } from '../../data/records.ts';
import { type Caller, entryWrite, readEntry, type StoredEntry } from '../../data/stored-entry.ts';
import { type ActorKey, keyOf, type Operation, uniqueName } from '../../messages/operations.ts';
import type { Subscription } from '../responses/streams.ts';
import type { ShardJournal } from '../storage/reads.ts';

/** An operation in the mailbox of its actor. */
export interface Entry extends StoredEntry {
  /** The position of the entry in the order of all entries of the shard. */
  readonly sequence: number;

  isStored: boolean;
  /** The subscription that a `subscribe` operation activates. */
  subscription?: Subscription;
  /** The activation that produced this input and still holds the original value. */
  producer?: number;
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
}

/** No actor starts this many children per millisecond, so the numbers of a run stay below the floor of the next. */
const CHILDREN_PER_MS = 1000;

/** The entries that an actor had in the journal at startup. Their operations are read on demand. */
export interface RecoveredMailbox {
  readonly key: ActorKey;
  readonly sequences: number[];
  /** Whether the last `start` or `stop` in the mailbox is a `stop`. */
  isStopped: boolean;
}

/**
 * Assigns sequence numbers to the entries of all mailboxes, and persists the entries that are still
 * unprocessed at commit time.
 */
export class MailboxEntries {
  /** The mailboxes found at startup by the unique name of their actor, until that actor enters memory. */
  readonly recovered = new Map<string, RecoveredMailbox>();
  readonly #journal: ShardJournal;
  readonly #run: ShardRun | undefined;
  readonly #unwritten = new Set<Entry>();
  #processed: number[] = [];
  #last = 0;
  #size = 0;

  /** @param expect Called with each caller that is waiting for a stored entry. */
  constructor(journal: JournalView, expect?: (caller: Caller) => void, run?: ShardRun) {
    this.#journal = journal;
    this.#run = run;
    for (const [[, sequence], bytes] of journal.range([TABLES.mailbox])) {
      const { operation, caller } = readEntry(bytes);
      const { kind } = operation;
      const key = keyOf(operation);
      const mailbox = this.recovered.get(uniqueName(key)) ?? { key, sequences: [], isStopped: false };
      this.recovered.set(uniqueName(key), mailbox);
      this.#last = Number(sequence);
      this.#size += 1;
      mailbox.sequences.push(this.#last);
      if (kind === 'start' || kind === 'stop') mailbox.isStopped = kind === 'stop';
      if (caller !== undefined) expect?.(caller);
    }
  }

  /** Reads entries that were found at startup. */
  readRecovered({ sequences }: RecoveredMailbox): Entry[] {
    return this.read(sequences, this.#journal.settled);
  }

  /** Reads entries that are on disk. The default view has all of them, but may block. */
  read(sequences: readonly number[], journal: JournalView = this.#journal): Entry[] {
    return sequences.map((sequence) => ({
      sequence,
      ...readEntry(journal.get([TABLES.mailbox, sequence])!),
      isStored: true,
    }));
  }

  /** Makes the reads of {@link read}. See `Reads`. */
  probe(sequences: readonly number[]): void {
    for (const sequence of sequences) this.#journal.get([TABLES.mailbox, sequence]);
  }

  /** The highest sequence number so far. */
  get last(): number {
    return this.#last;
  }

  /** The number of entries in all mailboxes. */
  get size(): number {
    return this.#size;
  }

  /** @param record The record of the receiving actor, if it has one. */
  create(
    operation: Operation,
    record: Pick<ActorRecord, 'incarnation'> | undefined,
    caller?: Caller,
    incarnation?: string,
    afterTimersMs?: number,
  ): Entry {
    const run = this.#run;
    // No other run has seen an incarnation that began in this one.
    const needsFloor =
      run !== undefined && operation.kind !== 'start' && !record?.incarnation.startsWith(run.nonce);
    const childFloor = needsFloor ? Math.floor(run.startMs) * CHILDREN_PER_MS : undefined;
    const sequence = ++this.#last;
    const entry = { sequence, operation, caller, incarnation, afterTimersMs, childFloor, isStored: false };
    this.#size += 1;
    // Subscriptions do not survive a restart of the shard, so they are not stored.
    if (operation.kind !== 'subscribe') this.#unwritten.add(entry);
    return entry;
  }

  /** Marks an entry to be rewritten after its caller has received a reply. */
  update(entry: Entry): void {
    this.#unwritten.add(entry);
  }

  delete(entry: Entry): void {
    this.#size -= 1;
    this.#unwritten.delete(entry);
    if (entry.isStored) this.#processed.push(entry.sequence);
  }

  collect(writes: Writes): void {
    for (const sequence of this.#processed) writes?.push(remove([TABLES.mailbox, sequence]));
    for (const entry of this.#unwritten) {
      entry.isStored = true;
      writes?.push(entryWrite(entry.sequence, entry));
    }
    this.#processed = [];
    this.#unwritten.clear();
  }
}
