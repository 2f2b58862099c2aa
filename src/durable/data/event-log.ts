import { pack } from '../../../actors/encoding/codec.ts';
import type { JournalKey, JournalView, JournalWrite } from '../../../actors/storage/journal.ts';
import type { Queue } from '../../../machines/shared/queue.ts';
import type { ActorKey } from '../messages/addresses.ts';
import type { PackedEmit } from '../messages/emitted-events.ts';
import { PLAIN, tupleOf } from '../messages/format.ts';
import { put, readValue, TABLES } from './records.ts';

/** No event has this position, so its key holds the {@link LogHead}. */
export const HEAD = 0;

/** The event after `position` has the offset after `offset`. */
type Jump = readonly [position: number, offset: number];

/**
 * Describes the emitted events that an actor keeps. The events have consecutive positions. Readers see offsets instead,
 * which equal the positions until the first of the `jumps`.
 */
interface LogHead {
  /** The position that precedes the first event that the actor has ever emitted. */
  readonly origin: number;
  first: number;
  last: number;
  /** The size of the largest event so far. It bounds the size of a page before its events are read. */
  largestBytes: number;
  /**
   * The run of the shard that has appended all events after the position `since`. A reader that has received such an
   * event from another run reveals that the storage has gone back in time.
   */
  writer: string;
  since: number;
  /** One for each restore after which the actor has emitted, in ascending order. */
  jumps?: readonly Jump[];
}

export interface EventLog extends LogHead {
  /** The last events, as far as they are in memory. It has all that are not durable. */
  tail?: Queue<PackedEmit>;
}

const LOG_HEAD = tupleOf<LogHead>({
  origin: PLAIN,
  first: PLAIN,
  last: PLAIN,
  largestBytes: PLAIN,
  writer: PLAIN,
  since: PLAIN,
  jumps: PLAIN,
});

export function eventKey(actor: ActorKey, position: number): JournalKey {
  return [TABLES.emitted, ...actor, position];
}

export function offsetAt({ jumps }: EventLog, position: number): number {
  const [start, offset] = jumps?.findLast(([start]) => start < position) ?? [0, 0];
  return offset + (position - start);
}

/** Returns undefined for an offset that the log has skipped. */
export function positionOf({ jumps = [] }: EventLog, offset: number): number | undefined {
  const index = jumps.findLastIndex(([, base]) => base <= offset);
  const [start, base] = jumps[index] ?? [0, 0];
  const position = start + (offset - base);
  return position <= (jumps[index + 1]?.[0] ?? position) ? position : undefined;
}

/** Returns the last position up to which the events after `position` have consecutive offsets. */
export function consecutiveEndOf({ jumps, last }: EventLog, position: number): number {
  return jumps?.find(([start]) => start > position)?.[0] ?? last;
}

export function readLog(journal: JournalView, actor: ActorKey): EventLog | undefined {
  return readValue(journal.get(eventKey(actor, HEAD)), LOG_HEAD);
}

export function logWrite(actor: ActorKey, log: EventLog): JournalWrite {
  return put(eventKey(actor, HEAD), log, LOG_HEAD);
}

export function readOffsetFloor(journal: JournalView): number {
  return readValue<number>(journal.get([TABLES.offsetFloor])) ?? 0;
}

/**
 * What a restore writes to each shard. The shard replaces it with the actual floor when it starts, because that floor
 * depends on the time, and the nodes of a cluster must be restored to identical records.
 */
export const RESTORE_MARK: { readonly key: JournalKey; readonly value: Uint8Array } = {
  key: [TABLES.restoreFloor],
  value: pack(0),
};

/** Returns 0 for the {@link RESTORE_MARK}, and undefined if the data has never been restored. */
export function readRestoreFloor(journal: JournalView): number | undefined {
  return readValue<number>(journal.get([TABLES.restoreFloor]));
}

/** Returns undefined unless the `emitted` option has been stored. 0 stands for `false`. */
export function readEmittedMax(journal: JournalView): number | undefined {
  return readValue<number>(journal.get([TABLES.emittedMax]));
}

export function hasEventLogs(journal: JournalView): boolean {
  for (const _ of journal.range([TABLES.emitted])) return true;
  return false;
}
