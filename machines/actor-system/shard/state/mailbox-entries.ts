import type { WorkerEnd } from '../../../../actors/core/worker.ts';
import type { Journal, JournalView } from '../../../../actors/storage/journal.ts';
import {
  type ActorRecord,
  put,
  readTable,
  readValue,
  remove,
  TABLES,
  type Writes,
} from '../../data/records.ts';
import {
  type ActorKey,
  keyOf,
  type MachineOperation,
  type Operation,
  uniqueName,
} from '../../messages/operations.ts';
import type { Caller } from '../responses/caller-map.ts';
import type { Subscription } from '../responses/streams.ts';

/** What a retry must remember until it has succeeded. */
export interface Retry {
  readonly isSkipping: boolean;
  /** The error with which the actor had failed. */
  readonly error: Uint8Array;
  /** The operation that had failed, unless the entry repeats it. */
  readonly unrepeated: MachineOperation | undefined;
}

/** An operation in the mailbox of its actor. */
export interface Entry {
  /** The position of the entry in the order of all entries of the shard. */
  readonly sequence: number;
  operation: Operation;
  /** Set while a client is waiting for a reply. */
  caller: Caller | undefined;
  /** The incarnation that a `start` creates. An empty string marks any entry converted from format 4. */
  readonly incarnation: string | undefined;
  /**
   * Timers that were due before this time fire before the entry is processed. Set only if such timers may be
   * missing from the mailbox, because the actor was not running when they became due.
   */
  readonly afterTimersMs?: number | undefined;
  /**
   * The children that the entry starts get numbers above this one. A backup does not know the numbers that were used
   * after it was made, so without a floor a restored actor would repeat their idempotency keys.
   */
  childFloor?: number | undefined;
  /** Set once a `retry` has resumed the actor. `operation` is then the one that had failed, or a read. */
  retry?: Retry | undefined;

  // The remaining fields are not stored.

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

type StoredEntry = readonly [
  operation: Operation,
  caller: Caller | undefined,
  incarnation: string | undefined,
  afterTimersMs?: number | undefined,
  retry?: Entry['retry'],
  childFloor?: number | undefined,
];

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
  readonly #journal: JournalView & Pick<Partial<Journal>, 'settled'>;
  readonly #run: ShardRun | undefined;
  readonly #unwritten = new Set<Entry>();
  #processed: number[] = [];
  #last = 0;
  #size = 0;

  /** @param expect Called with each caller that is waiting for a stored entry. */
  constructor(journal: JournalView, expect?: (caller: Caller) => void, run?: ShardRun) {
    this.#journal = journal;
    this.#run = run;
    for (const [sequence, [operation, caller]] of readTable<StoredEntry>(journal, TABLES.mailbox)) {
      const [kind] = operation;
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
    return sequences.map((sequence) => {
      const [operation, caller, incarnation, afterTimersMs, retry, childFloor] = readValue<StoredEntry>(
        journal.get([TABLES.mailbox, sequence]),
      )!;
      return { sequence, operation, caller, incarnation, afterTimersMs, retry, childFloor, isStored: true };
    });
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
      run !== undefined && operation[0] !== 'start' && !record?.incarnation.startsWith(run.nonce);
    const childFloor = needsFloor ? Math.floor(run.startMs) * CHILDREN_PER_MS : undefined;
    const sequence = ++this.#last;
    const entry = { sequence, operation, caller, incarnation, afterTimersMs, childFloor, isStored: false };
    this.#size += 1;
    // Subscriptions do not survive a restart of the shard, so they are not stored.
    if (operation[0] !== 'subscribe') this.#unwritten.add(entry);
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
      const { sequence, operation, caller, incarnation, afterTimersMs, retry, childFloor } = entry;
      entry.isStored = true;
      const stored: StoredEntry =
        (afterTimersMs ?? retry ?? childFloor) === undefined
          ? [operation, caller, incarnation]
          : [operation, caller, incarnation, afterTimersMs, retry, childFloor];
      writes?.push(put([TABLES.mailbox, sequence], stored));
    }
    this.#processed = [];
    this.#unwritten.clear();
  }
}
