import { packPooled, unpack } from '../../../actors/encoding/codec.ts';
import { KEY_BYTES_MAX, keyBytes } from '../../../actors/encoding/key-bytes.ts';
import { RECORD_KEY_BYTES_MAX } from '../../../actors/storage/cache/record-memory.ts';
import type { JournalKey, JournalView, JournalWrite } from '../../../actors/storage/journal.ts';
import { recordKeyOf } from '../../../machines/replication/primary/record-keys.ts';
import type { ActorKey } from '../messages/addresses.ts';
import type { Encoded, Format } from '../messages/format.ts';

/**
 * The tables in a shard's journal. Each comment gives the remaining parts of the key, then the value. Tables
 * that are keyed by actor have short names, because an id can take up almost the whole key.
 */
export const TABLES = {
  /** `[machine, id]`: an `ActorRecord`. */
  actor: 'actor',
  /** `[machine, id, version]`: a large snapshot of the actor, or a patch for the previous version. See `SnapshotLog`. */
  snapshot: 'dat',
  /** `[time, machine, id]`: the actor must be in memory from this time on. The value is its `claimsNote`, or empty. */
  due: 'due',
  /** `[machine, id, index]`: a watcher of the actor. */
  watcher: 'by',
  /** `[machine, id]`: the operation that made the actor fail permanently. */
  failedOperation: 'err',
  /** `[machine, id, index]`: a response that has arrived since the actor failed permanently. */
  heldResponse: 'rsp',
  /** `[machine, id, number]`: a chunk of the actor's `History`. */
  history: 'log',
  /** `[machine, id, position]`: an event that the actor has emitted, or at position 0 the head of its `EventLog`. */
  emitted: 'out',
  /** `[machine, id, last]`: the first position of a range of the previous table that is still to be deleted. */
  discarded: 'rip',
  /** `[]`: an offset above those of all deleted logs. */
  offsetFloor: 'offsetFloor',
  /** `[]`: an offset above all that were assigned before the last restore. See `RESTORE_MARK`. */
  restoreFloor: 'restoreFloor',
  /** `[]`: the `eventsMax` of the last `emitted` option, or 0 for `false`. */
  emittedMax: 'emittedMax',
  /** `[]`: the `StoredLimits`. Missing as long as they have been the defaults. */
  limits: 'limits',
  /** `[machine, id]`: the actor's `Summary`. */
  summary: 'is',
  /** `[group]`: the machine, status, state and number of the actors in a group. */
  group: 'group',
  /** `[group, enteredAt, id]`: a member of the group. The value is empty unless the key has a hash of the id. */
  member: 'in',
  /** `[]`: how far the actors have been indexed in the previous three tables. */
  indexed: 'indexed',
  /** `[term, id]`: an actor that has a value of an attribute. The value is as in `member`. */
  term: 'has',
  /** `[machine, id]`: the run of the shard that last failed to load the actor. */
  stranded: 'unfit',
  /** `[machine]`: the versions of the machine that have run, and the fingerprint of the last one. See also `NEEDED_LEVEL`. */
  machine: 'machine',
  /** `[sequence]`: an operation that its actor has not processed yet. */
  mailbox: 'mailbox',
  /** `['client' | 'shard', session]`: a sender's last operation number and unacknowledged results. */
  session: 'session',
  /** `['client' | 'shard']`: the counters of that session table. */
  sessionCounters: 'sessions',
  /** `[session, number]`: a reply that the client has not acknowledged. */
  reply: 'reply',
  /** `[hash]`: the `KeyRecord` of an idempotency key. */
  key: 'key',
  /** `[sinceMs, hash]`: whether the outcome of that key is still unknown, or its event may still wait. */
  keyTime: 'keyTime',
  /** `[node, number]`: an unacknowledged operation for another shard. */
  forward: 'forward',
  /** `[node]`: the number of the last operation that the other shard has acknowledged. */
  forwarded: 'forwarded',
  /** `[number]`: a dead letter or an actor failure. */
  notice: 'notice',
  /** `[]`: the number of the last notice that a client has reported. */
  reported: 'reported',
  /** `[]`: unused. The name stays reserved, because a journal may still have this record. */
  permitEpoch: 'permitEpoch',
  /** `[]`: the epoch of the last run in which the shard has exchanged notes of the limiter with other shards. */
  quotaEpoch: 'quotaEpoch',
  /** `['', semaphore]`: the recent starts of a semaphore with a rate. Its coordinator has the record. */
  rate: 'rate',
  /** `[time, '', semaphore]`: an empty value. The record in `rate` may have expired by this time. */
  rateDue: 'rateDue',
  /** `['', semaphore]`: the `Steering` of a declared queue. It is placed like an actor with this key. */
  queue: 'queue',
  /** `[holder, number]`: an attempt that an executor of an earlier run still runs. See `RemoteAttempts`. */
  remoteAttempt: 'remote',
  /** `[machine, id, child]`: the `StoredStart` of an attempt that is long or bounded, or has been interrupted. */
  attemptStart: 'try',
  /** `[]`: for each machine, the number of interruptions that no scrape has read. */
  unmeasured: 'unmeasured',
  /** `[]`: how the recent runs of the shard have ended. See `Probation`. */
  runs: 'runs',
  /** `[machine, id]`: the marker of an actor on probation, and the deaths of processes under its earlier markers. */
  suspect: 'sus',
  /** `[]`: for each partition, the node, thread and epoch of the executor that it was last assigned to. */
  partitions: 'partitions',
} as const;

/**
 * Collects the writes of a transaction. Undefined for an in-memory shard, where `collect` methods only clear
 * their change tracking.
 */
export type Writes = JournalWrite[] | undefined;

export type Put = JournalWrite & { readonly value: Uint8Array };

/** @param format Omitted for a value that is stored as it is. */
export function put<Value>(key: JournalKey, value: Value, format?: Format<Value>): JournalWrite {
  return { key, value: packPooled(format === undefined ? value : format.encode(value)) };
}

/** Like {@link put}, for a record that is usually deleted within moments. */
export function putBriefly<Value>(key: JournalKey, value: Value, format: Format<Value>): Put {
  return { key, value: packPooled(format.encode(value)), isTransient: true };
}

export function remove(key: JournalKey): JournalWrite {
  return { key, value: undefined };
}

export function putOrRemove<Value>(
  key: JournalKey,
  value: Value | undefined,
  format: Format<Value>,
): JournalWrite {
  return value === undefined ? remove(key) : put(key, value, format);
}

/** Yields the records under a key prefix, each with the last part of its key. */
export function* readTable<Value>(
  journal: JournalView,
  prefix: JournalKey,
  format: Format<Value>,
): IterableIterator<readonly [last: string | number, value: Value]> {
  for (const [key, bytes] of journal.range(prefix)) yield [key.at(-1)!, readValue(bytes, format)!];
}

/**
 * Unpacks a journal value. The bytes are copied first, because binaries in the result are views and the
 * journal may reuse its buffer.
 */
export function readValue<Value>(bytes: Uint8Array | undefined, format?: Format<Value>): Value | undefined {
  if (bytes === undefined) return undefined;
  const data = unpack(new Uint8Array(bytes));
  return format === undefined ? (data as Value) : format.decode(data as Encoded<Value>);
}

/**
 * Returns whether an actor's record keys fit within the journal's key size limit, which is lower for a
 * replicated journal.
 */
export function fitsJournal([machine, id]: ActorKey, isReplicated: boolean): boolean {
  if (machine.length + id.length < 128) return true;
  const key = [TABLES.due, 0, machine, id];
  if (!isReplicated) return keyBytes(key).byteLength <= KEY_BYTES_MAX;
  return Buffer.byteLength(recordKeyOf(key)) <= RECORD_KEY_BYTES_MAX;
}
