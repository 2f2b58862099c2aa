import { pack, unpack } from '../../../actors/encoding/codec.ts';
import { isBinary } from '../../../actors/encoding/plain-data.ts';
import type { JournalKey, JournalView, JournalWrite } from '../../../actors/storage/journal.ts';
import { FROM_A_COPY, SynodError } from '../../../actors/support/errors.ts';
import { isNonNegativeInteger } from '../../shared/integers.ts';
import { isOrigin, isServerId, type Origin } from '../versions/origin.ts';
import { isClock, NO_CLOCK, type VectorClock } from '../versions/vector-clock.ts';
import { isRanges, NO_RANGES, type Ranges, WriteSet } from '../versions/write-set.ts';

/*
 * The records of a server. The journal has these, which are flushed before any message that depends on them
 * is sent:
 *
 *   self                the origin, whether the store was ever written, and how many times
 *   members
 *   recovery            whether the server is still learning
 *   start               the id of the last start, if the host provides one
 *   log | counter       a run of local writes that starts at this counter
 *   redo | number       changes received from other servers
 *
 * The store has these, which are written in the background:
 *
 *   versions | key      the versions of a key (siblings.ts)
 *   state               the writes that the server holds, as of the same transaction
 *
 * A log or redo record is deleted once its changes are in the store.
 */
const SELF: JournalKey = ['self'];
const MEMBERS: JournalKey = ['members'];
const RECOVERY: JournalKey = ['recovery'];
const START: JournalKey = ['start'];
const LOG = 'log';
const REDO = 'redo';
const STATE: JournalKey = ['state'];

/** A change that was received from other servers. */
export type Redo =
  /** Writes that count as held from now on. */
  | readonly [kind: 'entries', run: Uint8Array]
  /** Versions from a transfer that is still in progress. */
  | readonly [kind: 'versions', run: Uint8Array]
  /**
   * The end of a transfer: the newly held writes, a clock to order local writes after, the versions to delete, and the
   * floor to adopt.
   */
  | readonly [kind: 'held', held: Ranges, seen: VectorClock, dropped: Ranges, floor: VectorClock];

/** The records of a server, without the versions. */
export interface ServerRecords {
  /** Undefined for a new server. */
  readonly origin: Origin | undefined;
  /** Whether the store was ever written. If so, an empty store means that it was lost. */
  readonly hasStored: boolean;
  /**
   * A lower bound on the number of store transactions. A store with a lower count is stale. 0 if the
   * record lacks the count.
   */
  readonly written: number;
  readonly members: readonly number[];
  /** Whether the server does not know yet which writes its own writes must be ordered after. */
  readonly isLearning: boolean;
  readonly startId: string | undefined;
  readonly log: readonly { readonly first: number; readonly run: Uint8Array }[];
  readonly redo: readonly { readonly number: number; readonly parts: readonly Redo[] }[];
  /** Undefined if the store is empty. */
  readonly stored: StoredState | undefined;
}

export interface StoredState {
  readonly held: Ranges;
  readonly seen: VectorClock;
  /** The server's origin when the record was written. Undefined if the record ends after `seen`. */
  readonly origin: Origin | undefined;
  /** The writes that an unfinished transfer has applied, and that do not count as held. */
  readonly unsure: Ranges;
  /** The number of store transactions, including this one. 0 if the record ends before this field. */
  readonly written: number;
  /** See the fields of `ServerState` with the same names. */
  readonly floor: VectorClock;
  readonly contested: VectorClock;
  /** Undefined if the record ends before this field. */
  readonly acknowledged: number | undefined;
}

export function selfRecord(origin: Origin, hasStored: boolean, written: number): JournalWrite {
  return { key: SELF, value: pack([origin, hasStored, written]) };
}

export function membersRecord(members: readonly number[]): JournalWrite {
  return { key: MEMBERS, value: pack(members) };
}

export function recoveryRecord(isLearning: boolean): JournalWrite {
  return { key: RECOVERY, value: pack([isLearning]) };
}

export function startRecord(id: string): JournalWrite {
  return { key: START, value: pack(id) };
}

export function logRecord(first: number, run: Uint8Array): JournalWrite {
  return { key: [LOG, first], value: run, isTransient: true };
}

export function redoRecord(number: number, parts: readonly Redo[]): JournalWrite {
  return { key: [REDO, number], value: pack(parts), isTransient: true };
}

export function stateRecord(state: StoredState): JournalWrite {
  const { held, seen, origin, unsure, written, floor, contested, acknowledged } = state;
  return { key: STATE, value: pack([held, seen, origin, unsure, written, floor, contested, acknowledged]) };
}

export function deleteLogRecord(first: number): JournalWrite {
  return { key: [LOG, first], value: undefined };
}

export function deleteRedoRecord(number: number): JournalWrite {
  return { key: [REDO, number], value: undefined };
}

/**
 * Reads a server's records.
 * @throws SynodError `SYNOD_CORRUPT_RECORD` if a record is invalid.
 */
export function loadServerRecords(journal: JournalView, store: JournalView): ServerRecords {
  const self = read(journal, SELF, (value) => {
    if (!Array.isArray(value)) throw corrupt('self');
    const [origin, hasStored, written = 0] = value as unknown[];
    if (!isOrigin(origin) || typeof hasStored !== 'boolean' || !isNonNegativeInteger(written))
      throw corrupt('self');
    return { origin, hasStored, written };
  });
  const members = [journal, store].flatMap((view) => read(view, MEMBERS, toMembers) ?? []);
  const isLearning = read(journal, RECOVERY, (value) => {
    if (!Array.isArray(value) || typeof value[0] !== 'boolean') throw corrupt('recovery');
    return value[0];
  });
  const startId = read(journal, START, (value) => {
    if (typeof value !== 'string') throw corrupt('start');
    return value;
  });
  const log = [...journal.range([LOG])].map(([key, run]) => ({ first: Number(key[1]), run: copy(run) }));
  const redo = [...journal.range([REDO])].map(([key, record]) => {
    const number = Number(key[1]);
    return { number, parts: toRedo(decode(`redo ${number}`, record), `redo ${number}`) };
  });
  return {
    origin: self?.origin,
    hasStored: self?.hasStored ?? false,
    written: self?.written ?? 0,
    members,
    isLearning: isLearning ?? false,
    startId,
    log,
    redo,
    stored: read(store, STATE, toState),
  };
}

/** Returns whether the store is missing or stale, although the journal has dropped records that were written to it. */
export function hasLostStore({ hasStored, stored, written }: ServerRecords): boolean {
  return hasStored && (stored === undefined || stored.written < written);
}

export function corrupt(record: string, cause?: unknown): SynodError {
  return new SynodError(
    'SYNOD_CORRUPT_RECORD',
    `the server's record "${record}" is invalid and was not used. Restore the node's folder ` +
      `${FROM_A_COPY}; or remove the folder, and the server recovers all data that other servers have`,
    { cause },
  );
}

function read<Value>(
  view: JournalView,
  key: JournalKey,
  parse: (value: unknown) => Value,
): Value | undefined {
  const record = view.get(key);
  return record === undefined ? undefined : parse(decode(key.join(' '), record));
}

function decode(name: string, record: Uint8Array): unknown {
  try {
    return unpack(copy(record));
  } catch (cause) {
    throw corrupt(name, cause);
  }
}

function toMembers(value: unknown): readonly number[] {
  if (!Array.isArray(value) || !value.every(isServerId)) throw corrupt('members');
  return value;
}

function toState(value: unknown): StoredState {
  if (!Array.isArray(value) || !isRanges(value[0])) throw corrupt('state');
  const held = value[0];
  const [, seen, origin, unsure = NO_RANGES, written = 0, ...rest] = value as unknown[];
  const [floor = assumedFloorOf(held), contested = NO_CLOCK, acknowledged] = rest;
  if (!isClock(seen) || !isClock(floor) || !isClock(contested)) throw corrupt('state');
  if (!isRanges(unsure) || !isNonNegativeInteger(written)) throw corrupt('state');
  if (origin !== undefined && !isOrigin(origin)) throw corrupt('state');
  if (acknowledged !== undefined && !isNonNegativeInteger(acknowledged)) throw corrupt('state');
  return { held, seen, origin, unsure, written, floor, contested, acknowledged };
}

/** Returns the floor for a record that stores none. Any of its writes may be a tombstone that was removed. */
function assumedFloorOf(held: Ranges): VectorClock {
  return new WriteSet(held).clock;
}

function toRedo(value: unknown, name: string): Redo[] {
  if (!Array.isArray(value)) throw corrupt(name);
  return value.map((part: unknown): Redo => {
    if (!Array.isArray(part)) throw corrupt(name);
    // A stored part may end before `dropped` or `floor`.
    const [kind, payload, seen, dropped = NO_RANGES, floor] = part as unknown[];
    if ((kind === 'entries' || kind === 'versions') && isBinary(payload)) return [kind, payload];
    if (kind !== 'held' || !isRanges(payload) || !isClock(seen) || !isRanges(dropped)) throw corrupt(name);
    if (floor === undefined || isClock(floor))
      return [kind, payload, seen, dropped, floor ?? assumedFloorOf(payload)];
    throw corrupt(name);
  });
}

/** Copies bytes, because a journal may return views into its own buffers. */
function copy(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes);
}
