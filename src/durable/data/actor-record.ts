import { packPooled } from '../../../actors/encoding/codec.ts';
import type { JournalKey, JournalView, JournalWrite } from '../../../actors/storage/journal.ts';
import type { ActorKey, Revision, Watcher } from '../messages/addresses.ts';
import { WATCHER } from '../messages/addresses.ts';
import type { Capacity, Reservation } from '../messages/executor-messages.ts';
import { CAPACITY, RESERVATIONS } from '../messages/executor-messages.ts';
import type { Encoded, Format } from '../messages/format.ts';
import type { History, Step } from '../messages/history.ts';
import { STEPS } from '../messages/history.ts';
import { PAUSED_RESTART_MS } from '../messages/migrations/paused-actors.ts';
import type { EndOperation, EventOperation } from '../messages/operations/event.ts';
import type { MachineOperation } from '../messages/operations.ts';
import { operationFormat } from '../messages/operations.ts';
import { type EventLog, readLog } from './event-log.ts';
import { readValue, TABLES } from './records.ts';
import { SnapshotLog } from './snapshot-log.ts';

/** The due time of an actor that must stay in memory, because it has running children. */
export const ALWAYS_DUE = 0;

/** The durable state of an actor. */
export interface ActorRecord {
  /** Distinguishes this actor from earlier actors with the same id. See also `FORMAT_4_INCARNATION`. */
  readonly incarnation: string;
  /** Undefined until the machine has initialized. */
  snapshot: SnapshotLog | undefined;
  steps: number;
  /** The time from which the actor must be in memory (see the `due` table), {@link ALWAYS_DUE}, or the bucket of a job's queue. */
  dueMs: number | undefined;
  /** Set once the actor has failed permanently. */
  error: Uint8Array | undefined;
  /**
   * The number of consecutive supervised restarts, and the time of the latest, which may be in the future.
   */
  restarts: number;
  restartMs: number;
  /** A paused actor has no due time. */
  isPaused?: boolean;
  /** What has caused these restarts. See `noteFailure`. */
  restartCauses?: readonly string[] | undefined;
  /** The highest child number used by a macrostep that threw. */
  lastChild: number;
  reservations?: readonly Reservation[] | undefined;
  /**
   * Increases when another input can take the place of one that has failed. The steps that the failed input has started
   * may have had an effect, so later steps with their names need other idempotency keys. Absent while it is 0.
   */
  keyGeneration?: number;
  history?: History | undefined;
  /**
   * The state in which initialization has failed. Callers read it with the error, as under `createActor`. The
   * actor never resumes from it.
   */
  failedStart?: Uint8Array | undefined;
  /** Set if the actor is a function. Older records lack it. */
  capacity?: Capacity | undefined;
  /** The actor whose `call` has created this one. See `ownerOf`. */
  owner?: string | undefined;
  /** The key of that actor. Older records lack it. */
  caller?: ActorKey | undefined;
  /** Whether a cancellation waits in a mailbox that may be only on disk. */
  hasParkedCancel?: boolean;
  /** Whether the machine has handled a cancellation. */
  wasCancelled?: boolean;
  /** Whether a callee is a statechart that has failed in a state without a transition for a cancellation. */
  ignoresCancel?: boolean;
  /** An actor that has waited for this one, was notified of its failure, and has then stopped waiting. See `noteRecovery`. */
  handledBy?: ActorKey | undefined;
  /** See `StartOperation.inputDigest`. Older records lack it. */
  inputDigest?: string | undefined;

  // The remaining fields are stored as separate records.

  readonly watchers: Watcher[];
  /** The operation that made the actor fail permanently, if any. `retry` repeats it. */
  failedOperation?: MachineOperation | undefined;
  /** The responses and the cancellation that a failed actor of older data receives after its retry. */
  heldResponses?: readonly (EventOperation | EndOperation)[] | undefined;
  /** Undefined until the actor has emitted an event under the `emitted` option. */
  emitted?: EventLog | undefined;
}

export function newRecord(incarnation: string): ActorRecord {
  return {
    incarnation,
    snapshot: undefined,
    steps: 0,
    dueMs: undefined,
    error: undefined,
    restarts: 0,
    restartMs: 0,
    lastChild: 0,
    watchers: [],
  };
}

export function nextKeyGeneration({ keyGeneration = 0 }: ActorRecord): number {
  return keyGeneration + 1;
}

export function revisionOf({ incarnation, steps }: ActorRecord): Revision {
  return { incarnation, steps };
}

/** Returns the snapshot that a read of the actor yields. */
export function readableSnapshotOf({ snapshot, error, failedStart }: ActorRecord): Uint8Array | undefined {
  return snapshot?.bytes ?? (error && failedStart);
}

/** MessagePack never uses this byte, so no format 4 record starts with it. */
const FORMAT_5 = 0xc1;

type PackedRecord = [
  incarnation: string,
  snapshot: Uint8Array | undefined,
  steps: number,
  dueMs: number | undefined,
  error: Uint8Array | undefined,
  restarts: number,
  restartMs: number,
  lastChild: number,
  watchers: number,
  // Older records lack the remaining fields.
  reservations?: Encoded<readonly Reservation[]> | undefined,
  history?: readonly [end: number, chunks: History['chunks'], tail: Encoded<readonly Step[]>] | undefined,
  heldResponses?: number,
  restartCauses?: readonly string[] | undefined,
  failedStart?: Uint8Array | undefined,
  hasEmitted?: boolean,
  restartMsIfPaused?: number,
  capacity?: Encoded<Capacity>,
  owner?: string,
  wasCancelled?: boolean,
  caller?: ActorKey,
  hasParkedCancel?: boolean,
  ignoresCancel?: boolean,
  keyGeneration?: number,
  handledBy?: ActorKey,
  inputDigest?: string,
];

const ERROR = 4;
const HAS_EMITTED = 14;
const RESTART_MS_IF_PAUSED = 15;
const CAPACITY_FIELD = 16;
const OWNER = 17;
const WAS_CANCELLED = 18;
const CALLER = 19;
const HAS_PARKED_CANCEL = 20;
const IGNORES_CANCEL = 21;
const KEY_GENERATION = 22;
const HANDLED_BY = 23;
const INPUT_DIGEST = 24;

export function actorWrite([machine, id]: ActorKey, record: ActorRecord): JournalWrite {
  const { incarnation, snapshot, steps, dueMs, error, restarts, restartMs, lastChild, watchers } = record;
  const { reservations, history, heldResponses, restartCauses } = record;
  const fields: PackedRecord = [
    incarnation,
    snapshot?.field,
    steps,
    dueMs,
    error,
    restarts,
    record.isPaused ? PAUSED_RESTART_MS : restartMs,
    lastChild,
    watchers.length,
    reservations && RESERVATIONS.encode(reservations),
    history && [history.end, history.chunks, STEPS.encode(history.tail)],
    heldResponses?.length ?? 0,
    restartCauses,
    error && record.failedStart,
  ];
  if (record.emitted !== undefined) fields[HAS_EMITTED] = true;
  if (record.isPaused) fields[RESTART_MS_IF_PAUSED] = restartMs;
  if (record.capacity !== undefined) fields[CAPACITY_FIELD] = CAPACITY.encode(record.capacity);
  if (record.owner !== undefined) fields[OWNER] = record.owner;
  if (record.wasCancelled) fields[WAS_CANCELLED] = true;
  if (record.caller !== undefined) fields[CALLER] = record.caller;
  if (record.hasParkedCancel) fields[HAS_PARKED_CANCEL] = true;
  if (record.ignoresCancel) fields[IGNORES_CANCEL] = true;
  if (record.keyGeneration) fields[KEY_GENERATION] = record.keyGeneration;
  if (record.handledBy !== undefined) fields[HANDLED_BY] = record.handledBy;
  if (record.inputDigest !== undefined) fields[INPUT_DIGEST] = record.inputDigest;
  // Wrapping the fields in a second array reserves one byte for the format marker, which avoids a copy.
  const value = packPooled([fields]);
  value[0] = FORMAT_5;
  return { key: [TABLES.actor, machine, id], value };
}

export interface FoundRecord {
  readonly record: ActorRecord;
  /** The number of watchers that are stored as separate records. Always 0 in format 4. */
  readonly storedWatchers: number;
}

/** Decodes the value of an actor's record, and reads the records that it refers to. Returns undefined for format 4. */
export function readActor(journal: JournalView, key: ActorKey, bytes: Uint8Array): FoundRecord | undefined {
  if (bytes[0] !== FORMAT_5) return undefined;
  const list = <Value>(table: string, length: number, format: Format<Value>): Value[] =>
    Array.from({ length }, (_, index) => readValue(journal.get([table, ...key, index]), format)!);
  const [incarnation, snapshot, steps, dueMs, error, restarts, restartMs, lastChild, count, ...later] =
    readValue<PackedRecord>(bytes.subarray(1))!;
  const [
    reservations,
    history,
    held,
    restartCauses,
    failedStart,
    hasEmitted,
    restartMsIfPaused,
    capacity,
    owner,
    wasCancelled,
    caller,
    hasParkedCancel,
    ignoresCancel,
    keyGeneration,
    handledBy,
    inputDigest,
  ] = later;
  const watchers = list(TABLES.watcher, count, WATCHER);
  const record: ActorRecord = {
    incarnation,
    snapshot: snapshot && SnapshotLog.read(journal, key, snapshot),
    steps,
    dueMs,
    error,
    restarts,
    restartMs,
    lastChild,
    watchers,
  };
  if (restartMs === PAUSED_RESTART_MS)
    Object.assign(record, { isPaused: true, restartMs: restartMsIfPaused ?? 0 });
  if (reservations) record.reservations = RESERVATIONS.decode(reservations);
  if (restartCauses) record.restartCauses = restartCauses;
  if (history) record.history = { end: history[0], chunks: history[1], tail: [...STEPS.decode(history[2])] };
  if (failedStart) record.failedStart = failedStart;
  if (capacity) record.capacity = CAPACITY.decode(capacity);
  if (owner) record.owner = owner;
  if (wasCancelled) record.wasCancelled = true;
  if (caller) record.caller = caller;
  if (hasParkedCancel) record.hasParkedCancel = true;
  if (ignoresCancel) record.ignoresCancel = true;
  if (keyGeneration) record.keyGeneration = keyGeneration;
  if (handledBy) record.handledBy = handledBy;
  if (inputDigest) record.inputDigest = inputDigest;
  if (hasEmitted) record.emitted = readLog(journal, key);
  if (held)
    record.heldResponses = list(TABLES.heldResponse, held, operationFormat<EventOperation | EndOperation>());
  if (error)
    record.failedOperation = readValue(
      journal.get([TABLES.failedOperation, ...key]),
      operationFormat<MachineOperation>(),
    );
  return { record, storedWatchers: count };
}

/** Reads the parts of an actor that the readers of its emitted events need, without its snapshot. */
export function readOutline(
  journal: JournalView,
  key: ActorKey,
): Pick<ActorRecord, 'error' | 'emitted'> | undefined {
  const bytes = journal.get([TABLES.actor, ...key]);
  if (bytes === undefined) return undefined;
  const fields = bytes[0] === FORMAT_5 ? readValue<PackedRecord>(bytes.subarray(1)) : undefined;
  return { error: fields?.[ERROR], emitted: fields?.[HAS_EMITTED] ? readLog(journal, key) : undefined };
}

/** Returns the actor in the key of a table that is keyed by actor. */
export function actorKeyIn([, machine, id]: JournalKey): ActorKey {
  return [String(machine), String(id)];
}

/** A position in the `due` table. Without `key`, it precedes all actors with this time. */
export interface DuePosition {
  readonly dueMs: number;
  readonly key?: ActorKey;
}

export function dueKey({ dueMs, key }: DuePosition): JournalKey {
  return [TABLES.due, dueMs, ...(key ?? [])];
}

export function readDueKey([, dueMs, machine, id]: JournalKey): Required<DuePosition> {
  return { dueMs: Number(dueMs), key: [String(machine), String(id)] };
}

/** Returns the links to the actors that the calls of an actor's functions are waiting for, or that have failed. */
export function calleesOf({ watchers }: ActorRecord): Watcher[] {
  // A watcher is undefined until its record has been loaded.
  return watchers.filter((watcher) => watcher?.isLink && watcher.isCall);
}
