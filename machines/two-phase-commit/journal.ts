import { pack, unpack } from '../../actors/encoding/codec.ts';
import { isBinary } from '../../actors/encoding/plain-data.ts';
import type { JournalKey, JournalView, JournalWrite } from '../../actors/storage/journal.ts';
import { FROM_A_COPY, SynodError } from '../../actors/support/errors.ts';
import { PRIVATE_STATE } from '../../actors/support/private-state.ts';
import { isNonNegativeInteger } from '../shared/integers.ts';
import { formatId, type TransactionId } from '../shared/transaction-id.ts';
import type { RecordKind } from './client-messages.ts';

/** A journal record for one group. */
export interface JournalRecord {
  readonly group: TransactionId;
  /**
   * On the coordinator, BEGIN means that votes may have been requested, and COMMIT or ABORT is its decision.
   * On a participant, READY means that it has voted yes, and COMMIT or ABORT means that it knows the
   * decision. A participant also records ABORT when it promises never to vote yes.
   */
  readonly kind: RecordKind;
  /** The number of transactions in the group, or 0 if unknown. */
  readonly count: number;
  readonly participants: readonly string[];
  /** The indexes of the transactions that were rejected and do not commit. Empty for ABORT. */
  readonly refused: readonly number[];
  /**
   * The encoded transactions, for redo. Only READY has them. Undo is never needed, because the store holds
   * only committed data.
   */
  readonly transactions: Uint8Array;
}

const NO_BYTES = new Uint8Array(0);
const GROUP = 'group';
/**
 * The key of a flag that records that the store has data. If the store is later found empty, it has been
 * lost.
 */
const STORED: JournalKey = ['stored'];
/** The key of the low-water mark below which records have been removed. */
const MARK: JournalKey = ['mark'];
const KINDS: readonly RecordKind[] = ['BEGIN', 'READY', 'COMMIT', 'ABORT'];

/** A group has at most two records: an opening record (BEGIN or READY) and a decision record. */
const OPENING = 0;
const DECISION = 1;

/**
 * The transaction log of a coordinator or participant.
 *
 * The caller must persist the writes that a method returns in the same turn. Lazy changes are returned with
 * the next such writes, or by {@link takeLazy}, and no message waits for them. LMDB writes each record
 * atomically, so a crash never leaves a partial record.
 */
export class GroupJournal {
  readonly #view: JournalView;
  readonly #owner: string;
  readonly #keys = new Map<TransactionId, number>();
  #size = 0;
  #mark: TransactionId;
  #hasStored: boolean;
  #lazy: JournalWrite[] = [];

  /**
   * Loads the records of earlier incarnations.
   * @throws SynodError `SYNOD_CORRUPT_RECORD` if a record is invalid.
   */
  constructor(view: JournalView, owner: string) {
    this.#view = view;
    this.#owner = owner;
    const mark = view.get(MARK);
    this.#mark = mark === undefined ? 0 : this.#requireInteger(unpack(mark), 'the low-water mark');
    this.#hasStored = view.get(STORED) !== undefined;
    for (const { group, kind } of this.iterate()) this.#track(group, positionOf(kind));
  }

  get [PRIVATE_STATE](): unknown {
    return [this.#keys, this.#mark, this.#hasStored, this.#lazy];
  }

  /** The number of records, including those that are not flushed yet. */
  get size(): number {
    return this.#size;
  }

  get isEmpty(): boolean {
    return this.#size === 0;
  }

  /** The low-water mark below which groups have been removed. */
  get mark(): TransactionId {
    return this.#mark;
  }

  /** True if the store holds committed writes whose records may have been removed from the journal. */
  get hasStored(): boolean {
    return this.#hasStored;
  }

  get hasLazy(): boolean {
    return this.#lazy.length > 0;
  }

  /** Returns whether the group has a COMMIT or ABORT record. */
  hasDecision(group: TransactionId): boolean {
    return ((this.#keys.get(group) ?? 0) & (1 << DECISION)) !== 0;
  }

  append(record: JournalRecord): JournalWrite[] {
    this.appendLazily(record);
    return this.takeLazy();
  }

  /** Appends a record without forcing it to disk. Use this only for records that may be lost in a crash. */
  appendLazily({ group, kind, count, participants, refused, transactions }: JournalRecord): void {
    this.#track(group, positionOf(kind));
    const value = pack([kind, count, participants, refused, transactions]);
    this.#lazy.push({ key: keyOf(group, positionOf(kind)), value, isTransient: true });
  }

  remove(group: TransactionId): JournalWrite[] {
    this.removeLazily(group);
    return this.takeLazy();
  }

  removeLazily(group: TransactionId): void {
    const positions = this.#keys.get(group) ?? 0;
    for (const position of [OPENING, DECISION]) {
      if ((positions & (1 << position)) === 0) continue;
      this.#size -= 1;
      this.#lazy.push({ key: keyOf(group, position), value: undefined });
    }
    this.#keys.delete(group);
  }

  /** Removes all groups. */
  clear(): JournalWrite[] {
    this.#keys.clear();
    this.#size = 0;
    this.#lazy = [];
    return [{ clear: [GROUP] }];
  }

  /** Records that the store has data. Call this no later than the first removal that relies on the store. */
  noteStored(): void {
    if (this.#hasStored) return;
    this.#hasStored = true;
    this.#lazy.push({ key: STORED, value: pack(true) });
  }

  /** Records that the groups below `mark` are removed. Call this no later than their removal. */
  raiseMark(mark: TransactionId): void {
    if (mark <= this.#mark) return;
    this.#mark = mark;
    this.#lazy.push({ key: MARK, value: pack(mark) });
  }

  /** Returns and clears the pending lazy changes. The caller must persist them in this turn. */
  takeLazy(): JournalWrite[] {
    const writes = this.#lazy;
    this.#lazy = [];
    return writes;
  }

  /**
   * Yields the records on disk, ordered by group.
   * @throws SynodError `SYNOD_CORRUPT_RECORD`, or CorruptRecordError, if a record is invalid.
   */
  *iterate(from: TransactionId = 0): IterableIterator<JournalRecord> {
    for (const [key, value] of this.#view.range([GROUP], [GROUP, from])) yield this.#recordOf(key, value);
  }

  #track(group: TransactionId, position: number): void {
    const positions = this.#keys.get(group) ?? 0;
    if ((positions & (1 << position)) === 0) this.#size += 1;
    this.#keys.set(group, positions | (1 << position));
  }

  #recordOf([, group, position]: JournalKey, value: Uint8Array): JournalRecord {
    const id = this.#requireInteger(group, 'a group id');
    const description = `the record of group ${formatId(id)}`;
    let parts: unknown;
    try {
      parts = unpack(value);
    } catch (cause) {
      throw this.#corrupt(description, cause);
    }
    if (!Array.isArray(parts) || parts.length !== 5) throw this.#corrupt(description);
    const [kind, count, participants, refused, transactions] = parts as unknown[];
    if (
      !isKind(kind) ||
      positionOf(kind) !== position ||
      !isArrayOf(participants, (name): name is string => typeof name === 'string') ||
      !isArrayOf(refused, isNonNegativeInteger) ||
      !isBinary(transactions)
    ) {
      throw this.#corrupt(description);
    }
    return {
      group: id,
      kind,
      count: this.#requireInteger(count, description),
      participants,
      refused,
      // Copy the bytes, because a view would keep the whole read buffer in memory.
      transactions: transactions.byteLength === 0 ? NO_BYTES : new Uint8Array(transactions),
    };
  }

  #requireInteger(value: unknown, description: string): number {
    if (!isNonNegativeInteger(value)) throw this.#corrupt(description);
    return value;
  }

  #corrupt(description: string, cause?: unknown): SynodError {
    return new SynodError(
      'SYNOD_CORRUPT_RECORD',
      `the journal of node ${this.#owner}: ${description} is invalid and was not used. ` +
        `Restore the node's folder ${FROM_A_COPY}`,
      { cause },
    );
  }
}

/** Creates a record that contains no transaction data. */
export function recordOf(
  kind: RecordKind,
  { id, count, participants }: { id: TransactionId; count: number; participants: readonly string[] },
  refused: readonly number[] = [],
): JournalRecord {
  return { group: id, kind, count, participants, refused, transactions: NO_BYTES };
}

function positionOf(kind: RecordKind): number {
  return kind === 'BEGIN' || kind === 'READY' ? OPENING : DECISION;
}

function keyOf(group: TransactionId, position: number): JournalKey {
  return [GROUP, group, position];
}

function isKind(value: unknown): value is RecordKind {
  return KINDS.some((kind) => kind === value);
}

function isArrayOf<Item>(value: unknown, isItem: (item: unknown) => item is Item): value is Item[] {
  return Array.isArray(value) && value.every(isItem);
}
