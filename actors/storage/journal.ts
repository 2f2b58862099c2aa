/**
 * The key of a record: a table name, followed by parts that order the record within the table. Numbers must
 * be non-negative integers.
 */
export type JournalKey = readonly (string | number)[];

/**
 * One change in a transaction:
 * - `key`: puts a record, or deletes it if `value` is undefined. `isTransient` marks a record that will soon
 *   be deleted or replaced, such as a log entry. It is as durable as any other record, and cheaper if it is
 *   indeed short-lived.
 * - `clear`: deletes all records under a prefix.
 * - `packed`: a run of puts and deletes in the format of `packed-writes.ts`, in its own buffer, for bulk
 *   writes.
 */
export type JournalWrite =
  | { readonly key: JournalKey; readonly value: Uint8Array | undefined; readonly isTransient?: boolean }
  | { readonly clear: JournalKey }
  | { readonly packed: Uint8Array<ArrayBuffer> };

/** Read access to the records on disk. */
export interface JournalView {
  /**
   * Returns a record, or undefined if there is none. @throws CorruptRecordError if the record fails its
   * checksum.
   */
  get(key: JournalKey): Uint8Array | undefined;
  /**
   * Iterates over the records whose keys extend `prefix`, in key order: strings by their UTF-8 bytes, numbers
   * by value.
   * @param from the first key to include. It must extend `prefix`.
   * @param withDeletes also yields any tombstones that the journal still holds, with empty values. The
   * journal then never skips a long run of them to find a record that lies beyond where the caller stops.
   * @throws CorruptRecordError if a record fails its checksum.
   */
  range(
    prefix: JournalKey,
    from?: JournalKey,
    withDeletes?: boolean,
  ): IterableIterator<readonly [JournalKey, Uint8Array]>;
}

/** One record, or the first `countMax` records that {@link JournalView.range} yields. `countMax` may be `Infinity`. */
export type JournalRequest =
  | { readonly key: JournalKey }
  | { readonly prefix: JournalKey; readonly from: JournalKey | undefined; readonly countMax: number };

/**
 * The capability of a journal that holds only some of its records in memory. Its `get` and `range` may be used
 * only for records that are *present*. To know that a record does not exist counts as having it present.
 *
 * - Present records are current: like any read, they reflect every durable transaction, including one that became
 *   durable while they were being loaded.
 * - The records of a load are present from the call of `done` until the next call of {@link load}.
 * - Any other record may cease to be present between two turns of the reader, or in a call of {@link load}.
 */
export interface OnDemand {
  has(key: JournalKey): boolean;
  /**
   * Returns how many records at the start of a range are present, or `Infinity` if the range is present to its end.
   */
  countPresent(prefix: JournalKey, from: JournalKey | undefined): number;
  /**
   * Makes records present, and then calls `done`. The requests may overlap, and may name records that are present
   * already. The reader has one load in flight at a time. A load cannot fail: the journal retries it, or stops the
   * reader.
   */
  load(requests: readonly JournalRequest[], done: () => void): void;
}

/**
 * A node's durable store. Reads reflect every transaction whose `durable` callback has been called, and may
 * reflect later ones. A role must keep its own copy of writes that are not yet acknowledged.
 */
export interface Journal extends JournalView {
  /**
   * Writes a transaction atomically. Transactions become durable in call order, and `durable` is called once,
   * when this one is on disk. The journal takes ownership of the values.
   */
  commit(writes: readonly JournalWrite[], durable: () => void): void;
  /** Returns a view of the current records that later transactions do not affect. Dispose of it after use. */
  snapshot(): JournalView & Disposable;
  /**
   * A view that is at least as recent as any earlier read and never blocks, whereas other reads may wait for
   * a checkpoint. Its `get` also returns a durable transient record that has not been written since.
   * Undefined if reads never block.
   */
  readonly settled?: JournalView;
  /** Undefined if all records can be read at any time. Only the shard of an actor system supports it. */
  readonly onDemand?: OnDemand;
  /**
   * Whether another host can take the journal over without this one noticing. The node then commits a transaction,
   * even an empty one, before it sends a message without `isUnfenced`, so a previous owner does not answer a read.
   */
  readonly isFenced?: boolean;
  /** Returns about how many more bytes fit within the size limit and on the disk. Undefined if nothing limits the size. */
  roomBytes?(): number;
  /** The number of completed flushes. Transactions that share a flush count once. */
  readonly flushes: number;
}
