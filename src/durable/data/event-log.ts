import type { JournalKey, JournalView, JournalWrite } from '../../../actors/storage/journal.ts';
import type { Queue } from '../../../machines/shared/queue.ts';
import type { ActorKey } from '../messages/addresses.ts';
import type { PackedEmit } from '../messages/emitted-events.ts';
import { PLAIN, tupleOf } from '../messages/format.ts';
import { put, readValue, TABLES } from './records.ts';

/** No event has this offset, so its key holds the {@link LogHead}. */
export const HEAD = 0;

/** Describes the emitted events that an actor keeps. */
interface LogHead {
  /** The offset that precedes the first event that the actor has ever emitted. */
  readonly origin: number;
  first: number;
  last: number;
  /** The size of the largest event so far. It bounds the size of a page before its events are read. */
  largestBytes: number;
  /**
   * The run of the shard that has appended all events after the offset `since`. A reader that has received such an
   * offset from another run reveals that the storage has gone back in time.
   */
  writer: string;
  since: number;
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
});

export function eventKey(actor: ActorKey, offset: number): JournalKey {
  return [TABLES.emitted, ...actor, offset];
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

/** Returns undefined unless the `emitted` option has been stored. 0 stands for `false`. */
export function readEmittedMax(journal: JournalView): number | undefined {
  return readValue<number>(journal.get([TABLES.emittedMax]));
}

export function hasEventLogs(journal: JournalView): boolean {
  for (const _ of journal.range([TABLES.emitted])) return true;
  return false;
}
