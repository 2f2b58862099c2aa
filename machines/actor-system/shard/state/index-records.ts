import { createHash } from 'node:crypto';
import type { JournalKey, JournalView, JournalWrite } from '../../../../actors/storage/journal.ts';
import { put, putOrRemove, readValue, remove, TABLES } from '../../data/records.ts';
import { type Format, mapOf, PLAIN, tupleOf } from '../../messages/format.ts';
import type { ActorKey } from '../../messages/operations.ts';
import type { ActorStatus, StateText, Summary } from '../../messages/summary.ts';
import { GROUP_COUNT, SUMMARY } from '../../messages/summary.ts';

/** A longer id is replaced by its hash, so that the key of an entry fits into every journal. */
const INDEXED_ID_LENGTH_MAX = 128;
const NOTHING = new Uint8Array(0);

/** The actors of a machine that have the same status and state. */
export interface Group {
  /** Identifies the group in journal keys. */
  readonly id: string;
  readonly machine: string;
  readonly status: ActorStatus;
  readonly state: StateText;
  count: number;
}

/** Returns an empty group. Its id is the same on every shard. */
export function newGroup(machine: string, status: ActorStatus, state: StateText): Group {
  const hash = createHash('sha256').update(JSON.stringify([machine, status, state]));
  return { id: hash.digest().toString('base64url', 0, 12), machine, status, state, count: 0 };
}

export function groupWrite(group: Group): JournalWrite {
  const key = [TABLES.group, group.id];
  return group.count === 0 ? remove(key) : put(key, group, GROUP_COUNT);
}

export function summaryWrite(key: ActorKey, summary: Summary | undefined): JournalWrite {
  return putOrRemove([TABLES.summary, ...key], summary, SUMMARY);
}

export function memberKey(group: Group, enteredAt: number, id: string): JournalKey {
  const isLong = id.length > INDEXED_ID_LENGTH_MAX;
  return [
    TABLES.member,
    group.id,
    enteredAt,
    isLong ? `#${createHash('sha512').update(id).digest('hex')}` : id,
  ];
}

export function memberWrite(group: Group, enteredAt: number, id: string): JournalWrite {
  const key = memberKey(group, enteredAt, id);
  return key[3] === id ? { key, value: NOTHING } : put(key, id);
}

/** Returns the id of the actor that a record of the `member` table stands for. */
export function idOfMember(key: JournalKey, value: Uint8Array): string {
  return value.byteLength === 0 ? String(key[3]) : readValue<string>(value)!;
}

/** Decodes a record of the `member` table. `indexedId` is the id as it appears in the key. */
export function readMember(
  key: JournalKey,
  value: Uint8Array,
): { id: string; indexedId: string; enteredAt: number } {
  return { id: idOfMember(key, value), indexedId: String(key[3]), enteredAt: Number(key[2]) };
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
