import type { Cancel } from '../../../../actors/core/world.ts';
import { Queue } from '../../../../machines/shared/queue.ts';
import type { DuePosition } from '../../data/actor-record.ts';
import { BUCKETS, isBucket } from '../../data/queues/queue-buckets.ts';
import { type ActorKey, uniqueName } from '../../messages/addresses.ts';
import type { Loads } from '../activations/loads.ts';
import type { ShardClock } from '../clock.ts';
import type { HeldInputs } from '../delivery/held-inputs.ts';
import type { Executors, Partition } from '../executors/executors.ts';
import type { Runner } from '../lifecycle/runner.ts';
import type { Limiter } from '../limiter/limiter.ts';
import type { Directory } from '../state/directory.ts';
import type { ActorRecords } from '../storage/actor-records.ts';
import type { Reads } from '../storage/reads.ts';

/** The search for due actors pauses while this many wait for room in their partitions. */
const POSTPONED_MAX = 100_000;
/** Limits the work per turn for actors that need no load, such as those waiting for a restart. A multiple of the `Pace`. */
const PER_TURN_FACTOR = 4;
/** The attempts of other semaphores wait behind the loads from load groups, so only this many are in flight. */
const GROUP_LOADS_MAX = 16;

/** A machine with more mailboxes than this waits while actors that cannot be evicted fill the memory. */
const BACKLOG_MIN = 16;
/** How often such a backlog looks for actors to evict, and after how long without room it doubles its limit. */
const BACKLOG = { checkMs: 100, stallMs: 10_000 };

interface WakeUpsOptions {
  readonly directory: Directory;
  readonly runner: Runner;
  readonly loads: Loads;
  readonly held: HeldInputs;
  readonly executors: Executors;
  readonly limiter: Limiter;
  readonly records: ActorRecords;
  readonly reads: Reads;
  readonly clock: ShardClock;
  readonly inMemoryMax: number;
}

/**
 * Loads actors that have work to do without being called: unloaded mailboxes, running children and due
 * timers. The due times of evicted actors are kept in the journal in time order, so a single alarm serves all
 * of them.
 */
export class WakeUps {
  readonly #options: WakeUpsOptions;
  /** Actors whose executor has crashed, or whose timer became due while they were waiting for a permit. */
  readonly #interrupted = new Queue<ActorKey>();
  /** Due actors that wait for permits, by load group and unique name. The first load group has the next turn. */
  readonly #loadGroups = new Map<string, Map<string, ActorKey>>();
  #groupLoads: ActorKey[] = [];
  /** Due actors whose partition is loading as much as it may, in the order in which they became due. */
  readonly #postponed = new Map<Partition, Queue<ActorKey>>();
  #postponedCount = 0;
  /** The actors to wake once the journal has loaded their records, by unique name. */
  readonly #unread = new Map<string, ActorKey>();
  /** No evicted actor is due before this position. */
  #from: DuePosition = { dueMs: 0 };
  /** False if this run has begun in the first second of 1970, as in a simulation. Its timers may then look like buckets. */
  readonly #skipsBuckets: boolean;
  #isDue = true;
  #isMailFirst = false;
  /** The number of actors in memory beyond which a backlog of mail waits, and since when it has been waiting. */
  #backlogLimit: number;
  #stalledMs: number | undefined;
  #isCheckScheduled = false;
  #alarmMs = Number.POSITIVE_INFINITY;
  #cancelAlarm: Cancel | undefined;

  constructor(options: WakeUpsOptions) {
    this.#options = options;
    this.#backlogLimit = options.inMemoryMax;
    this.#skipsBuckets = options.clock.timeMs() >= BUCKETS.end;
  }

  noteEvicted(key: ActorKey, dueMs: number): void {
    if (this.#skips(dueMs)) {
      this.noteInterrupted(key);
      return;
    }
    if (dueMs <= this.#from.dueMs) this.#from = { dueMs };
    this.#setAlarm(dueMs);
  }

  noteInterrupted(key: ActorKey, loadGroup?: string): void {
    if (loadGroup === undefined) this.#interrupted.push(key);
    else
      this.#loadGroups.set(
        loadGroup,
        (this.#loadGroups.get(loadGroup) ?? new Map()).set(uniqueName(key), key),
      );
  }

  /**
   * Returns whether a machine has enough mail waiting to keep the executors busy. Mail that waits for memory does not count,
   * because the actors in memory may need further mail to finish.
   */
  isBusyWith(machine: string): boolean {
    const { directory, loads } = this.#options;
    return this.#stalledMs === undefined && directory.unloaded.countOf(machine) >= loads.pace();
  }

  /**
   * Wakes as many actors as the limits allow. The shard calls this on every turn, so each completed load
   * makes room for the next.
   */
  wake(): void {
    const { directory, runner, loads, reads, clock } = this.#options;
    if (directory.unloaded.size <= BACKLOG_MIN) this.#stalledMs = undefined;
    const hasQueued =
      this.#interrupted.length + this.#loadGroups.size + this.#postponedCount + this.#unread.size > 0;
    if (loads.isFull || directory.isFull || reads.isLoading) return;
    const hasWork = this.#isDue || hasQueued || directory.unloaded.size > 0;
    if (!hasWork) return;
    let count = 0;
    for (const key of this.#waiting()) {
      if (key !== undefined && !directory.canFind(key)) {
        this.#unread.set(uniqueName(key), key);
        if (this.#unread.size < loads.pace()) continue;
        // A large actor takes several loads, and each displaces the records that were not probed for it.
        for (const unread of this.#unread.values()) directory.canFind(unread);
        return;
      }
      const actor = key && directory.find(key);
      if (actor !== undefined) runner.advance(actor);
      if (loads.isFull || directory.isFull) return;
      if (++count < PER_TURN_FACTOR * loads.pace()) continue;
      clock.requestTurn();
      return;
    }
  }

  /** Yields the actors to wake now, and undefined for each that it postpones. */
  *#waiting(): IterableIterator<ActorKey | undefined> {
    // Mail and timers take turns, so that a backlog of one does not hold up the other.
    this.#isMailFirst = !this.#isMailFirst || this.#options.directory.unloaded.size === 0;
    if (!this.#isMailFirst) yield* this.#withTimers();
    for (const [name, key] of [...this.#unread]) {
      this.#unread.delete(name);
      yield key;
    }
    const { unloaded } = this.#options.directory;
    for (const { key } of unloaded.inTurn((count) => count <= BACKLOG_MIN || this.#hasRoomForBacklog()))
      yield key;
    if (this.#isMailFirst) yield* this.#withTimers();
  }

  /**
   * Actors with running promises usually become idle soon, so a backlog waits for them. But they may also run forever,
   * or wait for an actor in the backlog.
   */
  #hasRoomForBacklog(): boolean {
    const { directory, clock, inMemoryMax } = this.#options;
    if (directory.size < inMemoryMax) this.#backlogLimit = inMemoryMax;
    if (clock.now() - (this.#stalledMs ?? clock.now()) >= BACKLOG.stallMs)
      this.#backlogLimit = 2 * directory.size;
    if (directory.size <= this.#backlogLimit) {
      this.#stalledMs = undefined;
      return true;
    }
    this.#stalledMs ??= clock.now();
    if (this.#isCheckScheduled) return false;
    this.#isCheckScheduled = true;
    clock.after(BACKLOG.checkMs, () => {
      this.#isCheckScheduled = false;
      // Makes the eviction try again, which happens after the wake-ups of this turn.
      directory.capacity = inMemoryMax;
    });
    return false;
  }

  *#withTimers(): IterableIterator<ActorKey | undefined> {
    const { executors, loads, held } = this.#options;
    // Actors whose inputs wait for the inbox cannot be evicted.
    if (held.count >= loads.pace()) return;
    for (const [partition, keys] of this.#postponed)
      while (keys.length > 0 && loads.hasRoomIn(partition)) {
        this.#postponedCount -= 1;
        if (keys.length === 1) this.#postponed.delete(partition);
        yield keys.shift()!;
      }
    if (this.#postponedCount >= POSTPONED_MAX) return;
    for (const key of this.#due()) {
      if (key === undefined) {
        yield key;
        continue;
      }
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

  /** Load groups come last and take turns, so that the backlog of one semaphore delays neither timers nor other semaphores. */
  *#due(): IterableIterator<ActorKey | undefined> {
    while (this.#interrupted.length > 0) yield this.#interrupted.shift()!;
    if (this.#isDue) yield* this.#stored();
    if (this.#isDue || this.#loadGroups.size === 0) return;
    const isLoading = (key: ActorKey): boolean =>
      this.#unread.has(uniqueName(key)) || this.#options.directory.inMemory(key)?.state === 'loading';
    this.#groupLoads = this.#groupLoads.filter(isLoading);
    for (const [loadGroup, keys] of this.#loadGroups) {
      if (this.#groupLoads.length >= GROUP_LOADS_MAX) return;
      const [name, key] = keys.entries().next().value!;
      keys.delete(name);
      this.#loadGroups.delete(loadGroup);
      if (keys.size > 0) this.#loadGroups.set(loadGroup, keys);
      yield key;
      if (isLoading(key)) this.#groupLoads.push(key);
    }
  }

  *#stored(): IterableIterator<ActorKey | undefined> {
    const { directory, loads, limiter, records, reads, clock } = this.#options;
    const nowMs = clock.timeMs();
    for (const due of reads.scan(records.due(this.#from), 3 * loads.pace(), () => clock.requestTurn())) {
      if (due === undefined) {
        // Timers get the next turn, because a load for mail would displace the records that they are waiting for.
        this.#isMailFirst = true;
        return;
      }
      const { dueMs, key, claimsNote: loadGroup } = due;
      if (this.#skips(dueMs)) {
        // The limiter reads the waiting jobs, so that no timer waits behind them.
        limiter.requireStoredWaiters();
        this.#from = { dueMs: BUCKETS.end };
        clock.requestTurn();
        return;
      }
      this.#from = due;
      if (dueMs > nowMs) {
        this.#isDue = false;
        this.#setAlarm(dueMs);
        return;
      }
      if (directory.inMemory(key) !== undefined || limiter.hasClaims(key)) continue;
      if (loadGroup !== undefined && !limiter.takesStoredWaiter(due)) this.noteInterrupted(key, loadGroup);
      yield loadGroup === undefined ? key : undefined;
    }
    this.#isDue = false;
  }

  /** Returns whether the search for due actors leaves out the actors with a due time. */
  #skips(dueMs: number): boolean {
    return this.#skipsBuckets && isBucket(dueMs);
  }

  #setAlarm(dueMs: number): void {
    if (dueMs >= this.#alarmMs) return;
    this.#cancelAlarm?.();
    this.#alarmMs = dueMs;
    this.#cancelAlarm = this.#options.clock.alarm(dueMs, () => {
      this.#alarmMs = Number.POSITIVE_INFINITY;
      this.#isDue = true;
    });
  }
}
