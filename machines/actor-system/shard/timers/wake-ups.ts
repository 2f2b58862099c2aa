import type { Cancel } from '../../../../actors/core/world.ts';
import { Queue } from '../../../shared/queue.ts';
import type { ActorKey } from '../../messages/operations.ts';
import type { Partition } from '../executors/executors.ts';
import type { Runner } from '../lifecycle/runner.ts';
import type { ShardParts } from '../shard-parts.ts';
import type { ManagedActor } from '../state/managed-actor.ts';
import type { ActorRecords, DuePosition } from '../storage/actor-records.ts';

/** The search for due actors pauses while this many wait for room in their partitions. */
const POSTPONED_MAX = 100_000;
/** Limits the work per turn for actors that need no load, such as those waiting for a restart. */
const ACTORS_PER_TURN_MAX = 1000;

/**
 * Loads actors that have work to do without being called: recovered mailboxes, running children and due
 * timers. The due times of evicted actors are kept in the journal in time order, so a single alarm serves all
 * of them.
 */
export class WakeUps {
  readonly #parts: ShardParts;
  readonly #runner: Runner;
  readonly #records: ActorRecords;
  /** Actors whose executor has crashed, or whose timer became due while they were waiting for a permit. */
  readonly #interrupted = new Queue<Pick<ManagedActor, 'key'>>();
  /** Due actors whose partition is loading as much as it may, in the order in which they became due. */
  readonly #postponed = new Map<Partition, Queue<ActorKey>>();
  #postponedCount = 0;
  /** No evicted actor is due before this position. */
  #from: DuePosition = [0];
  #isDue: boolean;
  #alarmMs = Number.POSITIVE_INFINITY;
  #cancelAlarm: Cancel | undefined;

  constructor(parts: ShardParts, runner: Runner, records: ActorRecords) {
    this.#parts = parts;
    this.#runner = runner;
    this.#records = records;
    this.#isDue = parts.settings.isDurable;
  }

  noteEvicted(dueMs: number): void {
    if (dueMs <= this.#from[0]) this.#from = [dueMs];
    this.#setAlarm(dueMs);
  }

  noteInterrupted(actor: Pick<ManagedActor, 'key'>): void {
    this.#interrupted.push(actor);
  }

  /**
   * Wakes as many actors as the limits allow. The shard calls this on every turn, so each completed load
   * makes room for the next.
   */
  wake(): void {
    const { directory, clock } = this.#parts;
    const { loads } = this.#runner;
    const hasQueued = this.#interrupted.length > 0 || this.#postponedCount > 0;
    if (loads.isFull || !(this.#isDue || hasQueued || directory.nextRecovered !== undefined)) return;
    let count = 0;
    for (const key of this.#waiting()) {
      const actor = key && directory.find(key);
      if (actor !== undefined) this.#runner.advance(actor);
      if (loads.isFull) return;
      if (++count < ACTORS_PER_TURN_MAX) continue;
      // The empty callback only serves to trigger another turn.
      clock.after(0, () => {});
      return;
    }
  }

  /** Yields the actors to wake now, and undefined for each that it postpones. */
  *#waiting(): IterableIterator<ActorKey | undefined> {
    const { directory, executors } = this.#parts;
    const { loads } = this.#runner;
    for (let key = directory.nextRecovered; key !== undefined; key = directory.nextRecovered) yield key;
    for (const [partition, keys] of this.#postponed)
      while (keys.length > 0 && loads.hasRoomIn(partition)) {
        this.#postponedCount -= 1;
        if (keys.length === 1) this.#postponed.delete(partition);
        yield keys.shift()!;
      }
    if (this.#postponedCount >= POSTPONED_MAX) return;
    for (const key of this.#due()) {
      const partition = executors.partitionOf(key);
      if (loads.hasRoomIn(partition)) {
        yield key;
        continue;
      }
      const keys = this.#postponed.get(partition) ?? new Queue();
      this.#postponed.set(partition, keys);
      keys.push(key);
      this.#postponedCount += 1;
      yield undefined;
    }
  }

  *#due(): IterableIterator<ActorKey> {
    const { directory, timeMs } = this.#parts;
    while (this.#interrupted.length > 0) yield this.#interrupted.shift()!.key;
    if (!this.#isDue) return;
    const nowMs = timeMs();
    for (const [dueMs, key] of this.#records.due(this.#from)) {
      this.#from = [dueMs, ...key];
      if (dueMs > nowMs) {
        this.#isDue = false;
        this.#setAlarm(dueMs);
        return;
      }
      if (directory.inMemory(key) === undefined && !this.#parts.permits.hasClaims(key)) yield key;
    }
    this.#isDue = false;
  }

  #setAlarm(dueMs: number): void {
    if (dueMs >= this.#alarmMs) return;
    this.#cancelAlarm?.();
    this.#alarmMs = dueMs;
    this.#cancelAlarm = this.#parts.alarm(dueMs, () => {
      this.#alarmMs = Number.POSITIVE_INFINITY;
      this.#isDue = true;
    });
  }
}
