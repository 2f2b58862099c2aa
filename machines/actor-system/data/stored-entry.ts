import type { JournalWrite } from '../../../actors/storage/journal.ts';
import type { MachineOperation, Operation } from '../messages/operations.ts';
import { put, readValue, TABLES } from './records.ts';

/** Identifies a client operation that is waiting for a reply. */
export interface Caller {
  readonly session: number;
  /** The number of the operation in its session. */
  readonly operation: number;
}

/** What a retry must remember until it has succeeded. */
export interface Retry {
  readonly isSkipping: boolean;
  /** The error with which the actor had failed. */
  readonly error: Uint8Array;
  /** The operation that had failed, unless the entry repeats it. */
  readonly unrepeated: MachineOperation | undefined;
}

/** The part of a mailbox entry that the journal holds. */
export interface StoredEntry {
  operation: Operation;
  /** Set while a client is waiting for a reply. */
  caller: Caller | undefined;
  /** The incarnation that a `start` creates. Any entry converted from format 4 has `FORMAT_4_INCARNATION`. */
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
}

type PackedEntry = readonly [
  operation: Operation,
  caller: readonly [session: number, operation: number] | undefined,
  incarnation: string | undefined,
  afterTimersMs?: number | undefined,
  retry?: Retry | undefined,
  childFloor?: number | undefined,
];

export function entryWrite(sequence: number, entry: StoredEntry): JournalWrite {
  const { operation, incarnation, afterTimersMs, retry, childFloor } = entry;
  const caller: PackedEntry[1] = entry.caller && [entry.caller.session, entry.caller.operation];
  const packed: PackedEntry =
    (afterTimersMs ?? retry ?? childFloor) === undefined
      ? [operation, caller, incarnation]
      : [operation, caller, incarnation, afterTimersMs, retry, childFloor];
  return put([TABLES.mailbox, sequence], packed);
}

export function readEntry(bytes: Uint8Array): StoredEntry {
  const [operation, packed, incarnation, afterTimersMs, retry, childFloor] = readValue<PackedEntry>(bytes)!;
  const caller = packed && { session: packed[0], operation: packed[1] };
  return { operation, caller, incarnation, afterTimersMs, retry, childFloor };
}
