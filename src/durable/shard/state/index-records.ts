import { createHash } from 'node:crypto';
import type { JournalKey, JournalView, JournalWrite } from '../../../../actors/storage/journal.ts';
import { put, putOrRemove, readValue, remove, TABLES } from '../../data/records.ts';
import type { ActorKey } from '../../messages/addresses.ts';
import { type Format, mapOf, PLAIN, tupleOf } from '../../messages/format.ts';
import type { IndexStatus, StateText, Summary } from '../../messages/summary.ts';
import { GROUP_COUNT, SUMMARY } from '../../messages/summary.ts';
import { hashOf, type Term } from '../../messages/terms.ts';

/** A longer id is replaced by its hash, so that the key of an entry fits into every journal. */
const INDEXED_ID_LENGTH_MAX = 128;
const NOTHING = new Uint8Array(0);

/** The actors of a machine that have the same status and state. */
export interface Group {
  /** Identifies the group in journal keys. */
  readonly id: string;
  readonly machine: string;
  readonly status: IndexStatus;
  readonly state: StateText;
  count: number;
}

/** Returns an empty group. Its id is the same on every shard. */
export function newGroup(machine: string, status: IndexStatus, state: StateText): Group {
  return { id: hashOf([machine, status, state]), machine, status, state, count: 0 };
}

export function groupWrite(group: Group): JournalWrite {
  const key = [TABLES.group, group.id];
  return group.count === 0 ? remove(key) : put(key, group, GROUP_COUNT);
}

export function summaryWrite(key: ActorKey, summary: Summary | undefined): JournalWrite {
  return putOrRemove([TABLES.summary, ...key], summary, SUMMARY);
}

function indexedIdOf(id: string): string {
  return id.length > INDEXED_ID_LENGTH_MAX ? `#${createHash('sha512').update(id).digest('hex')}` : id;
}

function entryWrite(key: JournalKey, id: string): JournalWrite {
  return key.at(-1) === id ? { key, value: NOTHING } : put(key, id);
}

export function memberKey(group: Group, enteredAt: number, id: string): JournalKey {
  return [TABLES.member, group.id, enteredAt, indexedIdOf(id)];
}

export function memberWrite(group: Group, enteredAt: number, id: string): JournalWrite {
  return entryWrite(memberKey(group, enteredAt, id), id);
}

/** Returns the writes for the terms that an actor has gained or lost. */
export function termWrites(
  id: string,
  before: readonly Term[] = [],
  after: readonly Term[] = [],
): JournalWrite[] {
  const indexedId = indexedIdOf(id);
  const lost = new Set(before);
  const gained = after.filter((term) => !lost.delete(term));
  return [
    ...Array.from(lost, (term) => remove([TABLES.term, term, indexedId])),
    ...gained.map((term) => entryWrite([TABLES.term, term, indexedId], id)),
  ];
}

/** Returns the id of the actor that a record of the `member` or `term` table stands for. */
export function idOfEntry(key: JournalKey, value: Uint8Array): string {
  return value.byteLength === 0 ? String(key.at(-1)) : readValue<string>(value)!;
}

/** Decodes a record of the `member` table. `indexedId` is the id as it appears in the key. */
export function readMember(
  key: JournalKey,
  value: Uint8Array,
): { id: string; indexedId: string; enteredAt: number } {
  return { id: idOfEntry(key, value), indexedId: String(key[3]), enteredAt: Number(key[2]) };
}

/** The position of a pass that compares the index with the actors. */
export interface RepairPosition {
  readonly table: string;
  /** The last actor of the table that was compared. */
  readonly after?: ActorKey | undefined;
}

/** The record of the `indexed` table. */
export interface IndexProgress {
  /** The last run of the shard that has maintained the index. */
  readonly run: number;
  /** Whether every actor has been indexed once. */
  readonly isBuilt: boolean;
  /** Undefined unless a pass is in progress. */
  readonly position: RepairPosition | undefined;
}

export const PROGRESS: Format<IndexProgress> = mapOf<IndexProgress>({
  position: tupleOf<RepairPosition>({ table: PLAIN, after: PLAIN }),
});

export function progressWrite({ run, isBuilt, position }: IndexProgress): JournalWrite {
  return put([TABLES.indexed], { run, isBuilt, position }, PROGRESS);
}

export function readProgress(journal: JournalView): IndexProgress | undefined {
  return readValue(journal.get([TABLES.indexed]), PROGRESS);
}
