import type { Caller } from '../messages/addresses.ts';
import type { Retry as RetryOfLoad } from '../messages/executor-messages.ts';
import { mapOf, PLAIN, tupleOf } from '../messages/format.ts';
import type { MachineOperation, Operation } from '../messages/operations.ts';
import { OPERATION, operationFormat } from '../messages/operations.ts';
import { type Put, putBriefly, readValue, TABLES } from './records.ts';

/** What a retry must remember until it has succeeded. */
export interface Retry extends Omit<RetryOfLoad, 'input'> {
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
  /** When the operation was accepted, which orders the attempts that it leads to. Older entries lack it. */
  readonly acceptedMs?: number | undefined;
}

const STORED_ENTRY = tupleOf<StoredEntry>({
  operation: OPERATION,
  caller: tupleOf<Caller>({ session: PLAIN, operation: PLAIN }),
  incarnation: PLAIN,
  afterTimersMs: PLAIN,
  retry: mapOf<Retry>({ unrepeated: operationFormat() }),
  childFloor: PLAIN,
  acceptedMs: PLAIN,
});

export function entryWrite(sequence: number, entry: StoredEntry): Put {
  return putBriefly([TABLES.mailbox, sequence], entry, STORED_ENTRY);
}

export function readEntry(bytes: Uint8Array): StoredEntry {
  return readValue(bytes, STORED_ENTRY)!;
}
