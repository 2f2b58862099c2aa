import { readOutline } from '../../data/actor-record.ts';
import { consecutiveEndOf, type EventLog, eventKey, offsetAt, positionOf } from '../../data/event-log.ts';
import { readValue } from '../../data/records.ts';
import { type ActorKey, uniqueName } from '../../messages/addresses.ts';
import {
  type EventPage,
  type EventRead,
  PACKED_EMIT,
  type PackedEmit,
} from '../../messages/emitted-events.ts';
import { type ActorStatus, actorStatusOf } from '../../messages/summary.ts';
import type { ShardBackend } from '../backend.ts';
import type { Directory } from '../state/directory.ts';
import type { ActorRecords } from '../storage/actor-records.ts';
import type { ShardJournal } from '../storage/reads.ts';

const PAGE = { countMax: 1000, bytesMax: 1024 * 1024 };
const NO_LOG: EventLog = { origin: 0, first: 1, last: 0, largestBytes: 0, writer: '', since: 0 };

interface EventPagesOptions extends Pick<ShardBackend, 'fitsKey'> {
  readonly directory: Directory;
  readonly records: ActorRecords;
  readonly journal: ShardJournal;
  readonly eventsMax: number | undefined;
}

interface Emitter {
  readonly emitted?: EventLog | undefined;
  readonly error: Uint8Array | undefined;
  /** Undefined if the actor has not been indexed yet. */
  readonly status: ActorStatus | undefined;
}

/** Reads the emitted events of actors, without bringing the actors into memory or reading their snapshots. */
export class EventPages {
  readonly #options: EventPagesOptions;

  constructor(options: EventPagesOptions) {
    this.#options = options;
  }

  /**
   * Returns the response to a read. `unchanged` means that there is none until the actor changes, and `undecided` that
   * the caller must ask again in the next turn. Has no side effects, so it serves as its own probe.
   */
  pageFor({ actor: key, after: given, writer }: EventRead): EventPage | 'unchanged' | 'undecided' {
    const { eventsMax } = this.#options;
    if (eventsMax === undefined) return { kind: 'disabled' };
    const isFirst = writer === undefined;
    if (isFirst && this.#mayBeReplaced(key)) return 'undecided';
    const emitter = this.#find(key);
    if (emitter === undefined) return { kind: 'absent' };
    const { emitted: log = NO_LOG, status, error } = emitter;
    const first = Math.max(log.first, log.last - eventsMax + 1);
    const after = given === 0 ? log.origin : given === undefined ? first - 1 : positionOf(log, given);
    if (after === undefined) return { kind: 'gone' };
    const isRewound = !isFirst && writer !== log.writer && after > log.since;
    if (after < first - 1 || after > log.last || isRewound) return { kind: 'gone' };
    const fitting = Math.max(1, Math.floor(PAGE.bytesMax / log.largestBytes));
    const length = Math.min(consecutiveEndOf(log, after) - after, PAGE.countMax, fitting);
    const events = Array.from({ length }, (_, index) => this.#eventAt(key, log, after + 1 + index));
    if (status === undefined) return 'undecided';
    if (length === 0 && status === 'active' && !isFirst) return 'unchanged';
    const next = { after: offsetAt(log, after + length), writer: log.writer };
    return after + length < log.last
      ? { kind: 'events', events, next, status: 'active', error: undefined }
      : { kind: 'events', events, next, status, error };
  }

  /** Returns whether a deletion or a start that the reader has awaited may still be in the mailbox. */
  #mayBeReplaced(key: ActorKey): boolean {
    const { directory } = this.#options;
    const actor = directory.inMemory(key);
    if (actor === undefined) return directory.unloaded.has(uniqueName(key));
    return actor.mailbox.stops > 0 || (actor.exists && actor.record === undefined);
  }

  #find(key: ActorKey): Emitter | undefined {
    const { directory, records, journal, fitsKey } = this.#options;
    const actor = directory.inMemory(key);
    if (actor !== undefined) {
      const { record, summary } = actor;
      return (
        record && {
          emitted: record.emitted,
          error: record.error,
          status: summary && actorStatusOf(summary.status),
        }
      );
    }
    if (!fitsKey(key)) return undefined;
    const summary = records.summary(key);
    const outline = readOutline(journal.settled ?? journal, key);
    return outline && { ...outline, status: summary && actorStatusOf(summary.status) };
  }

  #eventAt(key: ActorKey, { tail, last }: EventLog, position: number): PackedEmit {
    if (tail !== undefined && last - position < tail.length)
      return tail.at(tail.length - 1 - (last - position))!;
    return readValue(this.#options.journal.get(eventKey(key, position)), PACKED_EMIT)!;
  }
}
