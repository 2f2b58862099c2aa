import type { JournalView, JournalWrite } from '../../../../actors/storage/journal.ts';
import { Queue } from '../../../../machines/shared/queue.ts';
import { actorKeyIn } from '../../data/actor-record.ts';
import {
  type EventLog,
  eventKey,
  HEAD,
  hasEventLogs,
  logWrite,
  offsetAt,
  readEmittedMax,
  readLog,
  readOffsetFloor,
  readRestoreFloor,
} from '../../data/event-log.ts';
import { put, readValue, remove, TABLES, type Writes } from '../../data/records.ts';
import type { ActorKey } from '../../messages/addresses.ts';
import { bytesOfEmit, type EmitBatch, PACKED_EMIT } from '../../messages/emitted-events.ts';
import { EMITTED_EVENTS_MAX, type ResolvedSettings } from '../../settings.ts';
import type { ShardClock } from '../clock.ts';
import type { Durability } from '../durability.ts';
import type { ShardJournal } from '../storage/reads.ts';
import type { Transaction } from '../storage/transaction.ts';
import type { ManagedActor } from './managed-actor.ts';

/** Durable events stay in memory for this long, so that a reader that keeps up never reads the journal. */
const TAIL_MS = 2000;
/** A commit deletes this many events more than it appends. Later commits delete the rest. */
const DELETIONS_MAX = 10_000;
/** The offsets that a restore reserves for each millisecond since 1970. No log sustains such a rate. */
const OFFSETS_PER_MS = 1000;

interface EventLogsOptions {
  readonly journal: ShardJournal;
  readonly transaction: Transaction;
  readonly clock: ShardClock;
  /** Undefined if the shard keeps no events. See {@link EventLogs.noteMacrostep} for the logs of earlier runs. */
  readonly eventsMax: number | undefined;
  readonly durability: Durability;
  /** Unique across all runs of all shards. */
  readonly nonce: string;
}

/** A range of events that no log has any longer, and that the journal still holds. */
interface Discarded {
  readonly actor: ActorKey;
  first: number;
  readonly last: number;
}

interface Opening {
  readonly settings: Pick<ResolvedSettings, 'emitted'>;
  readonly timeMs: () => number;
}

/** Returns the number of events that each actor keeps, or 0 if the shard keeps none. */
export function emittedMaxOf(journal: JournalView, { emitted }: Opening['settings']): number {
  if (emitted === undefined) return readEmittedMax(journal) ?? 0;
  return emitted === false ? 0 : emitted.eventsMax;
}

/** Returns the writes with which a starting shard stores its `emitted` option, and completes a restore. */
export function openEventLogs(journal: JournalView, { settings, timeMs }: Opening): JournalWrite[] {
  const writes = emittedMaxWrites(journal, settings);
  // The backup has no record of later offsets, including those from an earlier restore of it. Only the time bounds them.
  if (readRestoreFloor(journal) === 0)
    writes.push(put([TABLES.restoreFloor], Math.floor(timeMs() * OFFSETS_PER_MS) + 1));
  return writes;
}

function emittedMaxWrites(journal: JournalView, settings: Opening['settings']): JournalWrite[] {
  const stored = readEmittedMax(journal);
  // Older data has logs without their limit. Any limit below the highest could delete events.
  const isLimitUnknown = stored === undefined && hasEventLogs(journal);
  if (isLimitUnknown && settings.emitted === undefined) return [put([TABLES.emittedMax], EMITTED_EVENTS_MAX)];
  const eventsMax = emittedMaxOf(journal, settings);
  return isLimitUnknown || eventsMax !== (stored ?? 0) ? [put([TABLES.emittedMax], eventsMax)] : [];
}

/** Assigns offsets to the events that actors emit, and stores the latest ones of each actor. */
export class EventLogs {
  /** Called with the name of an actor whose readers may have something to receive. */
  onChange: (name: string) => void = () => {};
  readonly #options: EventLogsOptions;
  /** New logs start above this offset, so that none repeats an offset of a deleted actor with the same id. */
  #floor: number;
  #storedFloor: number;
  /** All new events get offsets above this one, so that none repeats an offset that a restore has lost. */
  readonly #restoreFloor: number;
  #writes: JournalWrite[] = [];
  readonly #appended = new Map<ManagedActor, EventLog>();
  /** The ranges that this commit discards, and those that earlier commits have left in the `discarded` table. */
  #discarded: Discarded[] = [];
  readonly #backlog = new Queue<Discarded>();

  constructor(options: EventLogsOptions) {
    const { journal, transaction } = options;
    this.#options = options;
    this.#restoreFloor = readRestoreFloor(journal) ?? 0;
    this.#floor = Math.max(readOffsetFloor(journal), this.#restoreFloor);
    this.#storedFloor = this.#floor;
    for (const [key, first] of journal.range([TABLES.discarded]))
      this.#backlog.push({ actor: actorKeyIn(key), first: readValue<number>(first)!, last: Number(key[3]) });
    if (this.#backlog.length > 0) transaction.require();
  }

  /** Makes the reads of {@link append}. See `Reads`. */
  probe(key: ActorKey, inMemory: ManagedActor | undefined): void {
    if (inMemory?.record?.emitted === undefined) this.#orphanOf(key);
  }

  /** If the actor had no log, the caller must mark its record as changed. */
  append(actor: ManagedActor, { dropped, events }: EmitBatch): void {
    const { transaction, eventsMax, durability, nonce } = this.#options;
    const record = actor.record!;
    record.emitted ??= this.#create(actor.key);
    const log = record.emitted;
    const { first, last } = log;
    if (log.writer !== nonce) Object.assign(log, { writer: nonce, since: last });
    if (offsetAt(log, last + 1) <= this.#restoreFloor)
      log.jumps = [...(log.jumps ?? []), [last, this.#restoreFloor]];
    log.tail ??= new Queue();
    log.last += dropped;
    for (const { data, source, emitterId } of events) {
      // A view would keep the whole frame in memory.
      const event = { data: new Uint8Array(data), source, emitterId };
      log.tail.push(event);
      log.last += 1;
      log.largestBytes = Math.max(log.largestBytes, bytesOfEmit(event));
      if (durability.stores) this.#writes.push(put(eventKey(actor.key, log.last), event, PACKED_EMIT));
    }
    log.first = Math.max(first, log.last - eventsMax! + 1);
    trimTail(log, log.first - 1);
    this.#discard(actor.key, first, Math.min(last, log.first - 1));
    if (durability.stores) this.#appended.set(actor, log);
    // An eviction that has already begun would drop events that are not durable.
    actor.usage.markUsed();
    transaction.hurry();
    this.onChange(actor.name);
  }

  /**
   * Deletes the log of an actor whose macrostep was not recorded, because its readers could not detect the
   * gap otherwise. Returns whether the actor's record has changed.
   */
  noteMacrostep(actor: ManagedActor): boolean {
    if (this.#options.eventsMax !== undefined || actor.record?.emitted === undefined) return false;
    this.clear(actor);
    actor.record.emitted = undefined;
    return true;
  }

  /** Deletes the log of an actor that is being removed. */
  clear(actor: ManagedActor): void {
    this.onChange(actor.name);
    if (actor.record?.emitted === undefined) return;
    this.#appended.delete(actor);
    this.#delete(actor.key, actor.record.emitted);
  }

  collect(writes: Writes): void {
    if (writes === undefined || this.#writes.length + this.#backlog.length === 0) return;
    const { transaction, clock } = this.#options;
    for (const write of this.#writes) writes.push(write);
    for (const [{ key }, log] of this.#appended) writes.push(logWrite(key, log));
    if (this.#floor > this.#storedFloor) writes.push(put([TABLES.offsetFloor], this.#floor));
    this.#storedFloor = this.#floor;
    this.#collectDeletions(writes, DELETIONS_MAX + this.#writes.length);
    const ends = Array.from(this.#appended.values(), (log) => [log, log.last] as const);
    this.#writes = [];
    this.#appended.clear();
    transaction.afterDurable(() => {
      if (this.#backlog.length > 0) transaction.require();
      clock.after(TAIL_MS, () => {
        for (const [log, last] of ends) trimTail(log, last);
      });
    });
  }

  #collectDeletions(writes: JournalWrite[], countMax: number): void {
    let left = countMax;
    const finishes = (range: Discarded): boolean => {
      for (; left > 0 && range.first <= range.last; left--)
        writes.push(remove(eventKey(range.actor, range.first++)));
      return range.first > range.last;
    };
    const unfinished = this.#discarded.filter((range) => !finishes(range));
    this.#discarded = [];
    while (this.#backlog.length > 0 && finishes(this.#backlog.at(0)!)) {
      const { actor, last } = this.#backlog.shift()!;
      writes.push(remove([TABLES.discarded, ...actor, last]));
    }
    for (const range of unfinished) {
      writes.push(put([TABLES.discarded, ...range.actor, range.last], range.first));
      this.#backlog.push(range);
    }
  }

  #create(actor: ActorKey): EventLog {
    const orphan = this.#orphanOf(actor);
    if (orphan !== undefined) this.#delete(actor, orphan);
    const origin = this.#floor;
    return { origin, first: origin + 1, last: origin, largestBytes: 0, writer: '', since: origin };
  }

  /**
   * In older data, an actor's record may have lost the reference to its log. Such a log lacks the events since
   * then, so it must not continue.
   */
  #orphanOf(actor: ActorKey): EventLog | undefined {
    const { journal } = this.#options;
    return readLog(journal.settled ?? journal, actor);
  }

  #delete(actor: ActorKey, log: EventLog): void {
    const { first, last } = log;
    // The unused offset keeps a reader at the end of this log from continuing in the next one.
    this.#floor = Math.max(this.#floor, offsetAt(log, last + 1));
    this.#discard(actor, first, last);
    if (this.#options.durability.stores) this.#writes.push(remove(eventKey(actor, HEAD)));
  }

  #discard(actor: ActorKey, first: number, last: number): void {
    if (this.#options.durability.stores && first <= last) this.#discarded.push({ actor, first, last });
  }
}

/** Drops the events up to a position from memory. */
function trimTail({ tail, last }: EventLog, upTo: number): void {
  while (tail!.length > last - upTo) tail!.shift();
}
