import type { JournalKey, JournalWrite } from '../../../actors/storage/journal.ts';
import { keyOf } from '../messages/addresses.ts';
import { REPLY, type Reply } from '../messages/client-messages.ts';
import { type Format, PLAIN, tupleOf } from '../messages/format.ts';
import type { EventOperation } from '../messages/operations/event.ts';
import type { KeyedOperation, Milestone } from '../messages/operations/keyed.ts';
import { placeAmong } from '../messages/placement.ts';
import { digestOf, hashOf } from './event-digest.ts';
import { put, TABLES } from './records.ts';

/** What a shard remembers about the first call with an idempotency key. */
export interface KeyRecord extends Pick<KeyedOperation, 'machine' | 'id' | 'digest' | 'awaits'> {
  /** Distinguishes the responses to this call from those to an earlier call whose key has expired. */
  readonly acceptedMs: number;
  /** The time from which the retention counts. */
  readonly sinceMs: number;
  /** The outcome that the call has waited for, once it is known. */
  readonly reply?: Reply | undefined;
  /** Set only if the actor was erased. It replaces the machine and the id. See {@link placementOf}. */
  readonly placement?: number | undefined;
  /** Set if the event has become a dead letter. The record then only serves the callers that have lost their reply. */
  readonly isFree?: true | undefined;
  /** Set if the event has waited long in the mailbox, or has made the actor fail. */
  readonly isDelayed?: true | undefined;
  /** Set if a function may not have received the event yet. It is cleared at the end of a period. */
  readonly isUnreceived?: true | undefined;
}

export const KEY_RECORD: Format<KeyRecord> = tupleOf<KeyRecord>({
  machine: PLAIN,
  id: PLAIN,
  digest: PLAIN,
  awaits: PLAIN,
  acceptedMs: PLAIN,
  sinceMs: PLAIN,
  reply: REPLY,
  placement: PLAIN,
  isFree: PLAIN,
  isDelayed: PLAIN,
  isUnreceived: PLAIN,
});

/** Returns the number whose remainder selects the shard of a key, however many shards there are. */
export function placementOf(record: KeyRecord): number {
  return record.placement ?? placeAmong(keyOf(record), 2 ** 32);
}

/** Returns a record that only keeps its key from being used again. */
export function erasedKey(record: KeyRecord): KeyRecord {
  const { acceptedMs, sinceMs } = record;
  const placement = placementOf(record);
  return { machine: '', id: '', digest: '', awaits: 'acceptance', acceptedMs, sinceMs, placement };
}

/**
 * Returns the operation that delivers an event at most once for an idempotency key.
 * @param origin For a relayed call: the caller whose keys are separate from all others, and the event that it has sent.
 */
export function keyedOperation(
  { machine, id, data, isUnchecked }: Pick<EventOperation, 'machine' | 'id' | 'data' | 'isUnchecked'>,
  idempotencyKey: string,
  awaits: Milestone,
  origin?: { readonly caller: string | undefined; readonly data: Uint8Array },
): KeyedOperation {
  const scope = origin?.caller === undefined ? [] : [origin.caller];
  const hash = hashOf(JSON.stringify([machine, id, idempotencyKey, ...scope]));
  const digest = digestOf(origin?.data ?? data);
  return { kind: 'keyed', machine, id, data, hash, digest, awaits, ...(isUnchecked && { isUnchecked }) };
}

/** Returns whether the outcome of a key's first call is still unknown. */
export function isPending({ awaits, reply }: KeyRecord): boolean {
  return awaits !== 'acceptance' && reply === undefined;
}

/** Returns whether a retry of the actor, if that is failed, may still process the event of a key or reply to it. */
export function mayAwaitRetry({ isDelayed, isFree, reply }: KeyRecord): boolean {
  return !isFree && (isDelayed === true || reply?.kind === 'failed');
}

/** Returns whether the event of a key may still wait inside a function. */
export function mayBeUnreceived({ isUnreceived, isFree }: KeyRecord): boolean {
  return !isFree && isUnreceived === true;
}

export function keyTimeKey(hash: string, sinceMs: number): JournalKey {
  return [TABLES.keyTime, sinceMs, hash];
}

export function keyWrites(hash: string, record: KeyRecord): JournalWrite[] {
  return [
    put([TABLES.key, hash], record, KEY_RECORD),
    put(
      keyTimeKey(hash, record.sinceMs),
      isPending(record) || mayAwaitRetry(record) || mayBeUnreceived(record),
    ),
  ];
}
