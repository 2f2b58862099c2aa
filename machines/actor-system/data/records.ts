import { packPooled, unpack } from '../../../actors/encoding/codec.ts';
import { KEY_BYTES_MAX, keyBytes } from '../../../actors/encoding/key-bytes.ts';
import { RECORD_KEY_BYTES_MAX } from '../../../actors/storage/cache/record-memory.ts';
import type { Journal, JournalKey, JournalView, JournalWrite } from '../../../actors/storage/journal.ts';
import { recordKeyOf } from '../../replication/primary/record-keys.ts';
import type { RemoteActor } from '../api/remote-actor.ts';
import type { Reservation } from '../messages/executor-messages.ts';
import type { History } from '../messages/history.ts';
import type {
  ActorKey,
  EndOperation,
  EventOperation,
  MachineOperation,
  Watcher,
} from '../messages/operations.ts';
import type { Summary } from '../messages/summary.ts';
import { DataCodec } from './codec/data-codec.ts';
import type { SavedMachine } from './saved-machine.ts';
import { fromStored } from './stored-snapshot.ts';

/**
 * The tables in a shard's journal. Each comment gives the remaining parts of the key, then the value. Tables
 * that are keyed by actor have short names, because an id can take up almost the whole key.
 */
export const TABLES = {
  /** `[machine, id]`: an {@link ActorRecord}. */
  actor: 'actor',
  /** `[time, machine, id]`: an empty value. The actor must be in memory from this time on. */
  due: 'due',
  /** `[machine, id, index]`: a watcher of the actor. */
  watcher: 'by',
  /** `[machine, id]`: the operation that made the actor fail permanently. */
  failedOperation: 'err',
  /** `[machine, id, index]`: a response that has arrived since the actor failed permanently. */
  heldResponse: 'rsp',
  /** `[machine, id, number]`: a chunk of the actor's {@link History}. */
  history: 'log',
  /** `[machine, id]`: the actor's {@link Summary}. */
  summary: 'is',
  /** `[group]`: the machine, status, state and number of the actors in a group. */
  group: 'group',
  /** `[group, enteredAt, id]`: a member of the group. The value is empty unless the key has a hash of the id. */
  member: 'in',
  /** `[]`: how far the actors have been indexed in the previous three tables. */
  indexed: 'indexed',
  /** `[machine, id]`: the run of the shard that last failed to load the actor. */
  stranded: 'unfit',
  /** `[machine]`: the versions of the machine that have run, and the fingerprint of the last one. */
  machine: 'machine',
  /** `[sequence]`: an operation that its actor has not processed yet. */
  mailbox: 'mailbox',
  /** `['client' | 'shard', session]`: a sender's last operation number and unacknowledged results. */
  session: 'session',
  /** `['client' | 'shard']`: the counters of that session table. */
  sessionCounters: 'sessions',
  /** `[session, number]`: a reply that the client has not acknowledged. */
  reply: 'reply',
  /** `[node, number]`: an unacknowledged operation for another shard. */
  forward: 'forward',
  /** `[node]`: the number of the last operation that the other shard has acknowledged. */
  forwarded: 'forwarded',
  /** `[number]`: a dead letter or an actor failure. */
  notice: 'notice',
  /** `[]`: the number of the last notice that a client has reported. */
  reported: 'reported',
  /** `[]`: the number of runs in which the shard has exchanged permits with other shards. */
  permitEpoch: 'permitEpoch',
  /** `[]`: for each partition, the node, thread and epoch of the executor that it was last assigned to. */
  partitions: 'partitions',
} as const;

/**
 * Collects the writes of a transaction. Undefined for an in-memory shard, where `collect` methods only clear
 * their change tracking.
 */
export type Writes = JournalWrite[] | undefined;

export function put(key: JournalKey, value: unknown): JournalWrite {
  return { key, value: packPooled(value) };
}

export function remove(key: JournalKey): JournalWrite {
  return { key, value: undefined };
}

export function putOrRemove(key: JournalKey, value: unknown): JournalWrite {
  return value === undefined ? remove(key) : put(key, value);
}

/** Yields the records under a key prefix, each with the last part of its key. */
export function* readTable<Value>(
  journal: JournalView,
  ...prefix: JournalKey
): IterableIterator<readonly [last: string | number, value: Value]> {
  for (const [key, bytes] of journal.range(prefix)) yield [key.at(-1)!, readValue<Value>(bytes)!];
}

/**
 * Unpacks a journal value. The bytes are copied first, because binaries in the result are views and the
 * journal may reuse its buffer.
 */
export function readValue<Value>(bytes: Uint8Array | undefined): Value | undefined {
  return bytes && (unpack(new Uint8Array(bytes)) as Value);
}

/** The durable state of an actor. */
export interface ActorRecord {
  /**
   * Distinguishes this actor from earlier actors with the same id. Empty if the actor was started in format
   * 4.
   */
  readonly incarnation: string;
  /** Undefined until the machine has initialized. */
  snapshot: Uint8Array | undefined;
  steps: number;
  /**
   * The time from which the actor must be in memory (see the `due` table), or 0 if it has running children.
   */
  dueMs: number | undefined;
  /** Set once the actor has failed permanently. */
  error: Uint8Array | undefined;
  /**
   * The number of consecutive supervised restarts, and the time of the latest, which may be in the future.
   */
  restarts: number;
  restartMs: number;
  /** What has caused these restarts. See `noteFailure`. */
  restartCauses?: readonly string[] | undefined;
  /** The highest child number used by a step that threw. */
  lastChild: number;
  reservations?: readonly Reservation[] | undefined;
  history?: History | undefined;
  /**
   * The state in which initialization has failed. Callers read it with the error, as under `createActor`. The
   * actor never resumes from it.
   */
  failedStart?: Uint8Array | undefined;

  // The remaining fields are stored as separate records.

  readonly watchers: Watcher[];
  /** The operation that made the actor fail permanently, if any. `retry` repeats it. */
  failedOperation?: MachineOperation | undefined;
  heldResponses?: readonly (EventOperation | EndOperation)[] | undefined;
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

/** Returns the snapshot that a read of the actor yields. */
export function readableSnapshotOf({ snapshot, error, failedStart }: ActorRecord): Uint8Array | undefined {
  return snapshot ?? (error && failedStart);
}

/** MessagePack never uses this byte, so no format 4 record starts with it. */
const FORMAT_5 = 0xc1;

type PackedRecord = readonly [
  incarnation: string,
  snapshot: Uint8Array | undefined,
  steps: number,
  dueMs: number | undefined,
  error: Uint8Array | undefined,
  restarts: number,
  restartMs: number,
  lastChild: number,
  watchers: number,
  // Earlier releases lack the remaining fields, and ignore them.
  reservations?: readonly Reservation[] | undefined,
  history?: readonly [end: number, chunks: History['chunks'], tail: History['tail']] | undefined,
  heldResponses?: number,
  restartCauses?: readonly string[] | undefined,
  failedStart?: Uint8Array | undefined,
];

export function actorWrite([machine, id]: ActorKey, record: ActorRecord): JournalWrite {
  const { incarnation, snapshot, steps, dueMs, error, restarts, restartMs, lastChild, watchers } = record;
  const { reservations, history, heldResponses, restartCauses } = record;
  const fields: PackedRecord = [
    incarnation,
    snapshot,
    steps,
    dueMs,
    error,
    restarts,
    restartMs,
    lastChild,
    watchers.length,
    reservations,
    history && [history.end, history.chunks, history.tail],
    heldResponses?.length ?? 0,
    restartCauses,
    error && record.failedStart,
  ];
  // Wrapping the fields in a second array reserves one byte for the format marker, which avoids a copy.
  const value = packPooled([fields]);
  value[0] = FORMAT_5;
  return { key: [TABLES.actor, machine, id], value };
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

/** A position in the `due` table: a time, optionally followed by an actor key. */
export type DuePosition = readonly [dueMs: number, ...actor: readonly string[]];

export interface FoundRecord {
  readonly record: ActorRecord;
  /** The number of watchers that are stored as separate records. Always 0 in format 4. */
  readonly storedWatchers: number;
}

/** Reads actors from the journal of a shard. */
export class ActorRecords {
  readonly #journal: JournalView;
  readonly #settled: JournalView;

  constructor(journal: JournalView & Pick<Partial<Journal>, 'settled'>) {
    this.#journal = journal;
    this.#settled = journal.settled ?? journal;
  }

  /** Ensures that {@link actor} and {@link due} reflect all writes that are durable now. May block. */
  settle(): void {
    this.#journal.get([TABLES.reported]);
  }

  /** Reads an actor as of the last {@link settle}, or later. */
  actor(key: ActorKey): FoundRecord | undefined {
    const bytes = this.#settled.get([TABLES.actor, ...key]);
    if (bytes === undefined) return undefined;
    if (bytes[0] !== FORMAT_5) return { record: fromFormat4(new Uint8Array(bytes)), storedWatchers: 0 };
    const [incarnation, snapshot, steps, dueMs, error, restarts, restartMs, lastChild, count, ...later] =
      readValue<PackedRecord>(bytes.subarray(1))!;
    const [reservations, history, held, restartCauses, failedStart] = later;
    const watchers = this.#list<Watcher>(TABLES.watcher, key, count);
    const record: ActorRecord = {
      incarnation,
      snapshot,
      steps,
      dueMs,
      error,
      restarts,
      restartMs,
      lastChild,
      watchers,
    };
    if (reservations) record.reservations = reservations;
    if (restartCauses) record.restartCauses = restartCauses;
    if (history) record.history = { end: history[0], chunks: history[1], tail: history[2] };
    if (failedStart) record.failedStart = failedStart;
    if (held) record.heldResponses = this.#list(TABLES.heldResponse, key, held);
    if (error) record.failedOperation = readValue(this.#settled.get([TABLES.failedOperation, ...key]));
    return { record, storedWatchers: count };
  }

  /** Reads the summary of an actor as of the last {@link settle}, or later. */
  summary(key: ActorKey): Summary | undefined {
    return readValue<Summary>(this.#settled.get([TABLES.summary, ...key]));
  }

  /**
   * Yields the actors that have a due time, earliest first. Reflects at least the state at the last
   * {@link settle}.
   */
  *due(from: DuePosition): IterableIterator<readonly [dueMs: number, actor: ActorKey]> {
    for (const [[, dueMs, machine, id]] of this.#settled.range([TABLES.due], [TABLES.due, ...from]))
      yield [Number(dueMs), [String(machine), String(id)]];
  }

  /** Returns the run of the shard that last failed to load an actor, as of the last {@link settle}. */
  strandedIn(key: ActorKey): string | undefined {
    return readValue<string>(this.#settled.get([TABLES.stranded, ...key]));
  }

  /** Returns the names of the machines that have actors, without reading all those actors. */
  machines(): string[] {
    const names: string[] = [];
    for (;;) {
      const from = names.length === 0 ? undefined : [TABLES.actor, `${names.at(-1)}\0`];
      const [first] = this.#settled.range([TABLES.actor], from);
      if (first === undefined) return names;
      names.push(String(first[0][1]));
    }
  }

  /** Returns a page of the ids that a table has for a machine, in sorted order, starting after `after`. */
  ids(table: string, machine: string, after: string | undefined, countMax: number): string[] {
    const ids: string[] = [];
    const from = after === undefined ? undefined : [table, machine, after];
    for (const [[, , id]] of this.#settled.range([table, machine], from))
      if (id !== after && ids.push(String(id)) === countMax) break;
    return ids;
  }

  /** Yields the actor keys of a table in sorted order, starting after `after`. */
  *keys(table: string = TABLES.actor, after?: ActorKey): IterableIterator<ActorKey> {
    for (const [[, machine, id]] of this.#journal.range([table], after && [table, ...after]))
      if (machine !== after?.[0] || id !== after?.[1]) yield [String(machine), String(id)];
  }

  #list<Value>(table: string, key: ActorKey, length: number): Value[] {
    return Array.from({ length }, (_, index) => readValue<Value>(this.#settled.get([table, ...key, index]))!);
  }
}

/**
 * Converts a format 4 record, which is the snapshot itself with additional fields for the due time and the
 * watchers.
 */
function fromFormat4(bytes: Uint8Array): ActorRecord {
  const codec = new DataCodec();
  const record = { ...newRecord(''), snapshot: bytes };
  try {
    const stored = fromStored(codec.unpack(bytes));
    const { dueMs, watchedBy = [] } = stored as { dueMs?: number; watchedBy?: readonly RemoteActor[] };
    const { status, error, value } = stored.snapshot as SavedMachine;
    const watchers = watchedBy.map(({ machine, id, path }): Watcher => [machine, id, path]);
    if (status !== 'error') return { ...record, dueMs, watchers };
    return { ...record, snapshot: value === undefined ? undefined : bytes, error: codec.pack(error) };
  } catch {
    // The executor will hit the same error and report the actor as unreadable.
    return record;
  }
}
