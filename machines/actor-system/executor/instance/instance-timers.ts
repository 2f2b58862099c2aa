import type { AnyActorRef } from 'xstate';
import type { Alarm, Cancel } from '../../../../actors/core/world.ts';
import { cancelTimer, type ScheduledEvent, scheduledEventsOf } from '../../../../actors/xstate/actors.ts';
import { BadDelayError } from '../../api/errors.ts';

/** The part of a timer that survives a restart. */
interface PersistentTimer {
  /** The due time, as a wall-clock timestamp. */
  readonly dueMs: number;
  /** Distinguishes this timer from earlier and later timers with the same id. */
  readonly number: number;
  /** Whether XState can no longer cancel this timer, because another timer was started with the same id. */
  readonly isForgotten: boolean;
}

export interface CurrentTimer extends PersistentTimer {
  readonly scheduled: ScheduledEvent;
}

interface Timer extends Omit<PersistentTimer, 'isForgotten'> {
  readonly scheduled: ScheduledEvent;
  /** Delivers the event. */
  readonly fire: () => void;
  cancelAlarm?: Cancel;
}

export interface InstanceTimersOptions {
  readonly root: AnyActorRef;
  readonly alarm: Alarm;
  readonly timeMs: () => number;
  /** Called when a timer is due. The timer stays pending until it is fired or cancelled. */
  due(event: ScheduledEvent, number: number): void;
}

/** Manages the delayed events of an actor and its descendants. */
export class InstanceTimers {
  readonly #options: InstanceTimersOptions;
  readonly #timers = new Map<ScheduledEvent, Timer>();
  /** The stored timer that is currently being rescheduled with XState. */
  #resuming: PersistentTimer | undefined;
  #last: number;

  /** @param last The number of the last timer started before a restart. */
  constructor(options: InstanceTimersOptions, last = 0) {
    this.#options = options;
    this.#last = last;
  }

  /** The number of the most recently started timer. */
  get last(): number {
    return this.#last;
  }

  /**
   * Implements `setTimeout` for XState, which registers the delayed event just before this call.
   * @throws BadDelayError if the delay is NaN.
   */
  start(run: () => void, ms: number): Cancel {
    const { root, timeMs } = this.#options;
    const scheduled = scheduledEventsOf(root).findLast((event) => !this.#timers.has(event))!;
    if (Number.isNaN(ms)) throw new BadDelayError(scheduled.event.type, ms);
    const { dueMs, number } = this.#resuming ?? { dueMs: timeMs() + Math.max(0, ms), number: ++this.#last };
    const fire = () => {
      this.#remove(timer);
      run();
    };
    const timer: Timer = { scheduled, dueMs, number, fire };
    this.#timers.set(scheduled, timer);
    if (this.#resuming === undefined) this.#arm(timer);
    return () => {
      if (this.#resuming === undefined) this.#remove(timer);
    };
  }

  /**
   * Resumes stored timers. `schedule` passes one timer to XState and returns its source actor. Timers are
   * scheduled in their original order, because XState tracks only the last timer for each id. Overdue timers
   * fire in order of due time.
   */
  resume<Stored extends PersistentTimer & { readonly id: string }>(
    stored: readonly Stored[],
    schedule: (timer: Stored) => ScheduledEvent['source'] | undefined,
  ): void {
    for (const timer of stored.toSorted((a, b) => a.number - b.number)) {
      this.#resuming = timer;
      const source = schedule(timer);
      if (source !== undefined && timer.isForgotten) cancelTimer(source, timer.id);
    }
    this.#resuming = undefined;
    const unarmed = [...this.#timers.values()].filter(({ cancelAlarm }) => cancelAlarm === undefined);
    for (const timer of unarmed.sort((a, b) => a.dueMs - b.dueMs)) this.#arm(timer);
  }

  /** Returns the timer with this number, or undefined if it has fired or was cancelled. */
  find(number: number): Pick<Timer, 'scheduled' | 'fire' | 'dueMs'> | undefined {
    for (const timer of this.#timers.values()) if (timer.number === number) return timer;
    return undefined;
  }

  /** Returns the timers that were due before a time, in the order in which they fire. */
  dueBefore(timeMs: number): Pick<Timer, 'scheduled' | 'number'>[] {
    const due = [...this.#timers.values()].filter(({ dueMs }) => dueMs < timeMs);
    return due.sort((a, b) => a.dueMs - b.dueMs || a.number - b.number);
  }

  get current(): CurrentTimer[] {
    if (this.#timers.size === 0) return [];
    const tracked = new Set(scheduledEventsOf(this.#options.root));
    return Array.from(this.#timers.values(), ({ scheduled, dueMs, number }) => ({
      scheduled,
      dueMs,
      number,
      isForgotten: !tracked.has(scheduled),
    }));
  }

  cancelAll(): void {
    for (const timer of this.#timers.values()) this.#remove(timer);
  }

  #arm(timer: Timer): void {
    const { alarm, due } = this.#options;
    timer.cancelAlarm = alarm(timer.dueMs, () => due(timer.scheduled, timer.number));
  }

  #remove({ scheduled, cancelAlarm }: Timer): void {
    this.#timers.delete(scheduled);
    cancelAlarm?.();
  }
}
