import { keyOf } from '../../../actors/encoding/key-bytes.ts';
import { CHECKSUM_BYTES, unpackWrites } from '../../../actors/encoding/packed-writes.ts';
import type { Journal, JournalKey, JournalView, JournalWrite } from '../../../actors/storage/journal.ts';
import { MemoryJournal } from '../../../actors/storage/memory-journal.ts';
import type { ApplicationState, ReadableState } from '../application/application.ts';
import { isRecordKey, journalKeyOf, recordKeyOf } from './record-keys.ts';

/*
 * Stores the journal of a leader-only program as application state, so that every replica has a copy.
 *
 *   run              the current run number, and how many parts of its next transaction are staged
 *   part NUMBER      a staged part
 *   version          unused; older journals have it
 *   format           the format that the data folder of each replica must have, if the program has raised it
 *   (record keys)    the records of the journal
 */
export const RUN = 'run';
export const FORMAT = 'format';
const PART = 'part ';

export type RunRecord = readonly [run: number, parts: number];

/**
 * A change to a record: the new value, null to delete the record, or true to delete all records with this key
 * prefix.
 */
type RecordWrite = readonly [recordKey: string, value: Uint8Array | null | true];

/**
 * - `begin` starts a new run and fences off writes from previous runs. Its result is the new run number.
 * - `write` carries a transaction of the given run, or one part of it. `isWhole` marks the last part.
 */
export type JournalOperation =
  | readonly [kind: 'begin']
  | readonly [kind: 'write', run: number, isWhole: boolean, writes: readonly RecordWrite[]];

/** The approximate size limit of one part of a transaction. */
const PART_BYTES_MAX = 4 * 1024 * 1024;

/**
 * Applies an operation. Returns the run number for `begin`. For `write`, returns false if a later run has
 * begun.
 */
export function applyToJournal(operation: JournalOperation, state: ApplicationState): number | boolean {
  const [run, parts] = (state.get(RUN) ?? [0, 0]) as RunRecord;
  if (operation[0] === 'begin') {
    for (let part = 0; part < parts; part++) state.delete(`${PART}${part}`);
    state.put(RUN, [run + 1, 0]);
    return run + 1;
  }
  const [, writer, isLast, writes] = operation;
  if (writer !== run) return false;
  if (!isLast) {
    state.put(`${PART}${parts}`, writes);
    state.put(RUN, [run, parts + 1]);
    return true;
  }
  for (let part = 0; part < parts; part++) {
    write(state.get(`${PART}${part}`) as readonly RecordWrite[], state);
    state.delete(`${PART}${part}`);
  }
  if (parts > 0) state.put(RUN, [run, 0]);
  write(writes, state);
  return true;
}

/** Returns the operation with which a program raises the format of all replicas. */
export function formatOperation(run: number, format: number): JournalOperation {
  return ['write', run, true, [[FORMAT, Uint8Array.of(format)]]];
}

/** Decodes the value of {@link FORMAT}. Returns 0 if there is none. */
export function formatOf(value: unknown): number {
  return (value as Uint8Array | undefined)?.[0] ?? 0;
}

/** Returns the number of the latest run. */
export function runIn(state: ReadableState): number {
  return ((state.get(RUN) ?? [0]) as readonly number[])[0]!;
}

function write(writes: readonly RecordWrite[], state: ApplicationState): void {
  for (const [key, value] of writes) {
    if (value === null) state.delete(key);
    else if (value !== true) state.put(key, value);
    else for (const below of keysBelow(key, state)) state.delete(below);
  }
}

/**
 * Returns the record keys with a prefix. Collects them up front, because the caller deletes them while
 * iterating.
 */
function keysBelow(prefix: string, state: ReadableState): string[] {
  return Array.from(state.scan(prefix), ([key]) => key).filter(isRecordKey);
}

/** Splits a journal transaction into `write` operations. */
export function operationsOf(run: number, writes: readonly JournalWrite[]): JournalOperation[] {
  const operations: JournalOperation[] = [];
  let part: RecordWrite[] = [];
  let bytes = 0;
  const add = (key: JournalKey, value: RecordWrite[1]): void => {
    const recordKey = recordKeyOf(key);
    const writeBytes = recordKey.length + (value === null || value === true ? 0 : value.byteLength);
    if (bytes > 0 && bytes + writeBytes > PART_BYTES_MAX) {
      operations.push(['write', run, false, part]);
      part = [];
      bytes = 0;
    }
    part.push([recordKey, value]);
    bytes += writeBytes;
  };
  for (const write of writes) {
    if ('key' in write) add(write.key, write.value ?? null);
    else if ('clear' in write) add(write.clear, true);
    else
      for (const packed of unpackWrites(write.packed)) {
        if (packed.operation !== 'put') add(keyOf(packed.key), packed.operation === 'clear' ? true : null);
        else add(keyOf(packed.key), packed.record.subarray(0, packed.record.byteLength - CHECKSUM_BYTES));
      }
  }
  return [...operations, ['write', run, true, part]];
}

/** A view of the journal records that a replica has applied. */
export class ReplicatedRecords implements JournalView {
  readonly #state: () => ReadableState;

  /** `state` is called on every access, because installing a snapshot may replace the state. */
  constructor(state: () => ReadableState) {
    this.#state = state;
  }

  get(key: JournalKey): Uint8Array | undefined {
    return this.#state().get(recordKeyOf(key)) as Uint8Array | undefined;
  }

  *range(prefix: JournalKey, from?: JournalKey): IterableIterator<readonly [JournalKey, Uint8Array]> {
    const start = recordKeyOf(prefix);
    for (const [recordKey, value] of this.#state().scan(start, from && recordKeyOf(from))) {
      if (!isRecordKey(recordKey)) return;
      if (recordKey !== start) yield [journalKeyOf(recordKey), value as Uint8Array];
    }
  }
}

/** The journal of a program on the leader. It reads the application's data, and writes through the log. */
export class ReplicatedJournal extends ReplicatedRecords implements Journal {
  flushes = 0;
  readonly #replicate: Journal['commit'];

  constructor(state: () => ReadableState, replicate: Journal['commit']) {
    super(state);
    this.#replicate = replicate;
  }

  commit(writes: readonly JournalWrite[], durable: () => void): void {
    this.#replicate(writes, () => {
      this.flushes += 1;
      durable();
    });
  }

  snapshot(): JournalView & Disposable {
    const copy = new MemoryJournal();
    copy.commit(
      Array.from(this.range([]), ([key, value]) => ({ key, value })),
      () => {},
    );
    return copy.snapshot();
  }
}
