import { AsyncResource } from 'node:async_hooks';
import { EventQueue } from '../../core/event-queue.ts';
import type { Cancel } from '../../core/world.ts';
import { realClock, timeMs } from '../../platform/real-time.ts';

/**
 * The interval for polling the wall clock. Timers follow the monotonic clock, so only polling detects a
 * suspend or a clock change.
 */
const CHECK_MS = 1000;

/** The number of cancelled alarms that may stay in the queue, in addition to one per pending alarm. */
const CANCELLED_MAX = 1024;

/**
 * The alarms of one thread. They share a queue and a timer, because Node.js does not order timers of different durations that end
 * in the same millisecond. The timer is unreferenced, and exists only while alarms are pending.
 */
export class WallAlarms {
  readonly #queue = new EventQueue();
  /** Keeps the shared timer out of the async context of whichever caller happens to set it. */
  readonly #scope = new AsyncResource('SynodAlarms');
  readonly #timeMs: () => number;
  /** The alarms that also go off before a time, each with the function that makes it do so. */
  readonly #watches = new Set<{ readonly earliestMs: number; readonly goOff: () => void }>();
  #pending = 0;
  #cancelTimer: Cancel | undefined;
  /** The monotonic time at which the timer fires. */
  #wakeAtMs = Number.POSITIVE_INFINITY;

  constructor(wallClock: () => number = timeMs) {
    this.#timeMs = wallClock;
  }

  /** Implements `Alarm`. Calls `run` in its own macrotask, in the async context of the caller. */
  set(dueMs: number, run: () => void, earliestMs?: number): Cancel {
    if (Number.isNaN(dueMs)) throw new RangeError('the time of an alarm must not be NaN');
    if (earliestMs !== undefined) return this.#setWithWatch(dueMs, run, earliestMs);
    if (dueMs === Number.POSITIVE_INFINITY) return () => {};
    const scope = new AsyncResource('SynodAlarm');
    let isCancelled = false;
    const fire = (): void => {
      if (!isCancelled) run();
    };
    const event = this.#queue.add(dueMs, () => scope.runInAsyncScope(() => realClock.soon(fire)));
    this.#pending += 1;
    this.#arm(dueMs);
    return () => {
      isCancelled = true;
      if (event.run === undefined) return;
      event.run = undefined;
      this.#pending -= 1;
      if (this.#queue.size > 2 * this.#pending + CANCELLED_MAX) this.#queue.compact();
      if (this.#pending === 0) this.#disarm();
    };
  }

  #setWithWatch(dueMs: number, run: () => void, earliestMs: number): Cancel {
    const finish = (): void => {
      this.#watches.delete(watch);
      run();
    };
    // A pending alarm keeps the polling going.
    let cancel = this.set(Math.min(dueMs, Number.MAX_VALUE), finish);
    const goOff = AsyncResource.bind(() => {
      this.#watches.delete(watch);
      cancel();
      cancel = this.set(Number.NEGATIVE_INFINITY, run);
    });
    const watch = { earliestMs, goOff };
    this.#watches.add(watch);
    return () => {
      this.#watches.delete(watch);
      cancel();
    };
  }

  #arm(dueMs: number): void {
    const delayMs = Math.min(Math.max(0, dueMs - this.#timeMs()), CHECK_MS);
    const wakeAtMs = realClock.now() + delayMs;
    if (wakeAtMs >= this.#wakeAtMs) return;
    this.#cancelTimer?.();
    this.#wakeAtMs = wakeAtMs;
    this.#cancelTimer = this.#scope.runInAsyncScope(() =>
      realClock.after(delayMs, () => this.#check(), false),
    );
  }

  #disarm(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    this.#wakeAtMs = Number.POSITIVE_INFINITY;
  }

  #check(): void {
    this.#disarm();
    const nowMs = this.#timeMs();
    for (const { earliestMs, goOff } of this.#watches) if (nowMs < earliestMs) goOff();
    for (let next = this.#queue.peek(); next !== undefined; next = this.#queue.peek()) {
      if (next.time > nowMs) {
        this.#arm(next.time);
        return;
      }
      const { run } = next;
      next.run = undefined;
      this.#pending -= 1;
      run?.();
    }
  }
}
