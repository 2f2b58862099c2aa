import type { Cancel } from '../../../../actors/core/world.ts';
import type { ActorRecord } from '../../data/actor-record.ts';
import { DataCodec } from '../../data/codec/data-codec.ts';
import { TABLES } from '../../data/records.ts';
import { fromStored } from '../../data/stored-snapshot.ts';
import { type ActorKey, idOf, machineOf } from '../../messages/addresses.ts';
import {
  CLOCK_LAG_MS_MAX,
  SCHEDULE_MACHINE,
  type ScheduleContext,
  type ScheduleEvent,
  scheduleContextIn,
} from '../../messages/schedules.ts';
import type { ShardClock } from '../clock.ts';
import type { Watchers } from '../mailboxes/watchers.ts';
import type { Background, Work } from '../state/background.ts';
import type { Directory } from '../state/directory.ts';

const IDS_PER_PAGE = 256;
/** Limits the number of series of a metric. */
const REPORTED_MAX = 100;

interface ScheduleWatchOptions {
  readonly directory: Directory;
  readonly background: Background;
  readonly watchers: Watchers;
  readonly clock: ShardClock;
}

/**
 * Notices the two ways in which a schedule stops without an error. It skips its occurrences behind a run that does not
 * end, or it waits for a time that was planned while the clock was far ahead. An evicted schedule cannot notice either.
 */
export class ScheduleWatch {
  readonly #options: ScheduleWatchOptions;
  /** The number of occurrences that each schedule has skipped in a row, unless it is 0. */
  readonly #skips = new Map<string, number>();
  /** The time at which each waiting schedule has planned its next occurrence. */
  readonly #plannedAt = new Map<string, number>();
  /** No time in `#plannedAt` is later. */
  #latestMs = Number.NEGATIVE_INFINITY;
  #cancelAlarm: Cancel | undefined;

  constructor(options: ScheduleWatchOptions) {
    this.#options = options;
  }

  /** The schedules with the most skips. */
  get skips(): [schedule: string, count: number][] {
    return [...this.#skips].sort((a, b) => b[1] - a[1]).slice(0, REPORTED_MAX);
  }

  /** Reads the stored schedules without loading them, and calls `visit` for each. */
  *readStored(visit: (id: string, context: ScheduleContext) => void): Work {
    const { directory, background } = this.#options;
    for (let after: string | undefined; ; yield* background.nextTurn()) {
      const ids = yield* background.ids(TABLES.actor, SCHEDULE_MACHINE, after, IDS_PER_PAGE);
      for (const [position, id] of ids.entries()) {
        while (!background.canFind(SCHEDULE_MACHINE, ids, position)) yield;
        const context = contextOf(directory.recordOf([SCHEDULE_MACHINE, id]));
        this.#note(id, context);
        if (context === undefined) continue;
        // Older data lacks `plannedAt`.
        if (context.nextAt !== undefined && context.plannedAt === undefined) this.#replan(id);
        visit(id, context);
      }
      if (ids.length < IDS_PER_PAGE) return;
      after = ids.at(-1);
    }
  }

  /** @param record Undefined if the actor has been removed. */
  noteChanged(key: ActorKey, record: ActorRecord | undefined): void {
    if (machineOf(key) === SCHEDULE_MACHINE) this.#note(idOf(key), contextOf(record));
  }

  /** Makes the schedules plan again that have seen a later time than the clock shows now. Called on every turn. */
  advance(): void {
    if (this.#plannedAt.size === 0) return;
    const limitMs = this.#options.clock.timeMs() + CLOCK_LAG_MS_MAX;
    if (this.#latestMs <= limitMs) return;
    this.#latestMs = Number.NEGATIVE_INFINITY;
    for (const [id, plannedAt] of this.#plannedAt)
      if (plannedAt > limitMs) this.#replan(id);
      else this.#watchClock(plannedAt);
  }

  #note(id: string, context: ScheduleContext | undefined): void {
    this.#skips.delete(id);
    this.#plannedAt.delete(id);
    // A paused schedule is stopped on purpose, and plans again when it is resumed.
    if (context?.nextAt === undefined) return;
    const { skipped, plannedAt } = context;
    if (skipped !== undefined) this.#skips.set(id, skipped.count);
    if (plannedAt === undefined) return;
    this.#plannedAt.set(id, plannedAt);
    this.#watchClock(plannedAt);
  }

  #watchClock(plannedAt: number): void {
    if (plannedAt <= this.#latestMs) return;
    this.#latestMs = plannedAt;
    this.#cancelAlarm?.();
    // The alarm causes a turn. If the clock has returned by then, it is set again.
    const set = (): void => {
      const earliestMs = this.#latestMs - CLOCK_LAG_MS_MAX;
      const isBehind = this.#options.clock.timeMs() < earliestMs;
      this.#cancelAlarm = isBehind
        ? undefined
        : this.#options.clock.alarm(Number.POSITIVE_INFINITY, set, earliestMs);
    };
    set();
  }

  #replan(id: string): void {
    this.#plannedAt.delete(id);
    const data = new DataCodec().pack({ type: 'replan' } satisfies ScheduleEvent);
    this.#options.watchers.send({ kind: 'post', machine: SCHEDULE_MACHINE, id, data, path: [] });
  }
}

function contextOf(record: ActorRecord | undefined): ScheduleContext | undefined {
  const bytes = record?.snapshot?.bytes;
  return bytes && scheduleContextIn(fromStored(new DataCodec().unpack(bytes)));
}
