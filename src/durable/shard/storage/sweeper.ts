import type { Cancel } from '../../../../actors/core/world.ts';
import { Queue } from '../../../../machines/shared/queue.ts';
import type { ShardClock } from '../clock.ts';
import type { Durability } from '../durability.ts';
import type { Reads } from './reads.ts';

/** The number of items that a sweep may remove if no others are added, so that the shard keeps serving calls. */
const REMOVALS_PER_SWEEP = 1000;
/** The pause after a sweep that has removed items. Under steady load, sweeps would otherwise never stop. */
const PAUSE_MS = 250;

export interface Expiring {
  /** The time from which the item is kept. */
  readonly sinceMs: number;
}

export interface SweeperOptions {
  readonly reads: Reads;
  readonly clock: ShardClock;
  readonly durability: Durability;
}

/** A kind of item that expires. */
interface Swept<Item> {
  readonly keptMs: number;
  /** Yields the items in the journal from a time on, oldest first. */
  stored(fromMs: number): Iterable<Item>;
  /** Makes the reads of {@link remove}. See `Reads`. */
  probe(item: Item): void;
  /** The item may have changed or vanished since it was noted or stored. */
  remove(item: Item, nowMs: number): void;
}

/** Removes items after a certain time, in bounded slices. */
export class Sweeper<Item extends Expiring> {
  readonly #options: SweeperOptions;
  readonly #swept: Swept<Item>;
  /** The candidates of an in-memory shard, oldest first. A durable shard finds them in its journal. */
  readonly #noted = new Queue<Item>();
  /** No item has an earlier time. Starting here skips the tombstones of earlier sweeps. */
  #fromMs = 0;
  /** The earliest time that was noted since the current sweep was scheduled. */
  #notedMs = Number.POSITIVE_INFINITY;
  /**
   * The number of items that were added since the last sweep, if that has left expired items behind. The next
   * sweep may remove twice as many in addition, because a fixed limit would fall behind a high enough load.
   */
  #addedSinceFull: number | undefined;
  #pauseEndMs = 0;
  #alarmMs = Number.POSITIVE_INFINITY;
  #cancelAlarm: Cancel | undefined;
  #isSweeping = false;

  constructor(options: SweeperOptions, swept: Swept<Item>) {
    this.#options = options;
    this.#swept = swept;
  }

  /** Notes a new item. */
  note(item: Item): void {
    if (!this.#options.durability.stores) this.#noted.push(item);
    this.#notedMs = Math.min(this.#notedMs, item.sinceMs);
    if (this.#addedSinceFull !== undefined) this.#addedSinceFull += 1;
    if (!this.#isSweeping) this.#setAlarm(item.sinceMs);
  }

  /** Removes expired items, and schedules the next sweep. */
  sweep(): void {
    this.#isSweeping = true;
    this.#fromMs = Math.min(this.#fromMs, this.#notedMs);
    this.#notedMs = Number.POSITIVE_INFINITY;
    this.#options.durability.afterStored(() => this.#removeExpired());
  }

  #removeExpired(): void {
    const { reads, clock } = this.#options;
    const nowMs = clock.timeMs();
    const countMax = REMOVALS_PER_SWEEP + 2 * (this.#addedSinceFull ?? 0);
    const probe = (): void => {
      for (const item of this.#findExpired(nowMs, countMax).expired) this.#swept.probe(item);
    };
    reads.when(this, probe, () => this.#finishSweep(nowMs, countMax));
  }

  /** Also returns the times of the last candidate that it has seen, and of the first that remains. */
  #findExpired(nowMs: number, countMax: number): { expired: Item[]; lastMs: number; nextMs: number } {
    const expired: Item[] = [];
    let lastMs = this.#fromMs;
    for (const item of this.#candidates()) {
      lastMs = item.sinceMs;
      if (lastMs + this.#swept.keptMs > nowMs || expired.length === countMax)
        return { expired, lastMs, nextMs: lastMs };
      expired.push(item);
    }
    return { expired, lastMs, nextMs: Number.POSITIVE_INFINITY };
  }

  #finishSweep(nowMs: number, countMax: number): void {
    const { expired, lastMs, nextMs } = this.#findExpired(nowMs, countMax);
    this.#fromMs = lastMs;
    for (const item of expired) {
      this.#noted.shift();
      this.#swept.remove(item, nowMs);
    }
    const isFull = expired.length === countMax;
    this.#addedSinceFull = isFull ? 0 : undefined;
    if (expired.length > 0 && !isFull) this.#pauseEndMs = nowMs + PAUSE_MS;
    this.#isSweeping = false;
    this.#setAlarm(Math.min(nextMs, this.#notedMs));
  }

  *#candidates(): IterableIterator<Item> {
    for (let index = 0; index < this.#noted.length; index++) yield this.#noted.at(index)!;
    yield* this.#swept.stored(this.#fromMs);
  }

  #setAlarm(sinceMs: number): void {
    const atMs = Math.max(sinceMs + this.#swept.keptMs, this.#pauseEndMs);
    if (atMs >= this.#alarmMs) return;
    this.#cancelAlarm?.();
    this.#alarmMs = atMs;
    this.#cancelAlarm = this.#options.clock.alarm(atMs, () => {
      this.#alarmMs = Number.POSITIVE_INFINITY;
      this.sweep();
    });
  }
}
