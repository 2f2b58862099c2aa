import type { AnyActorRef } from 'xstate';
import type { Alarm, Cancel } from '../../../../actors/core/world.ts';
import {
  cancelTimer,
  newScheduledEventOf,
  type ScheduledEvent,
  scheduledEventsOf,
  scheduleTimer,
} from '../../../../actors/xstate/actors.ts';
import type { SavedTimer } from '../../data/saved-machine.ts';
import { BadDelayError } from '../../logic/errors.ts';
import type { ActorKey } from '../../messages/addresses.ts';
import type { Addresses } from './addresses.ts';
import type { Input } from './family.ts';
import type { Interception } from './interception.ts';

/** Keeps a loop of timers without a delay from holding back an attempt forever. */
const FOLLOWERS_MAX = 100;

interface Timer extends Pick<SavedTimer, 'dueMs' | 'number'> {
  readonly scheduled: ScheduledEvent;
  /** Whether the timer was due at its start. */
  readonly isImmediate: boolean;
  /** Delivers the event. */
  readonly fire: () => void;
  cancelAlarm?: Cancel;
}

interface InstanceTimersOptions {
  readonly key: ActorKey;
  readonly interception?: Interception | undefined;
  readonly alarm: Alarm;
  readonly timeMs: () => number;
  /** Called when a timer is due. The timer stays pending until it is fired or cancelled. */
  arrived(input: Input): void;
}

/** Manages the delayed events of an actor and its descendants. */
export class InstanceTimers {
  readonly #options: InstanceTimersOptions;
  readonly #addresses: Addresses;
  readonly #timers = new Map<ScheduledEvent, Timer>();
  readonly #byNumber = new Map<number, Timer>();
  /** The stored timer that is currently being rescheduled with XState. */
  #resuming: SavedTimer | undefined;
  #last: number;
  /** No timer is due before this time. It saves a search for each permit of an actor that has many deadlines. */
  #earliestMs = Number.POSITIVE_INFINITY;

  /** @param last The number of the last timer started before a restart. */
  constructor(options: InstanceTimersOptions, addresses: Addresses, last: number) {
    this.#addresses = addresses;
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
    const { key, interception, timeMs } = this.#options;
    const scheduled = newScheduledEventOf(this.#addresses.root!, (event) => !this.#timers.has(event));
    if (Number.isNaN(ms)) throw new BadDelayError(scheduled.event.type, ms);
    const { dueMs, number } = this.#resuming ?? { dueMs: timeMs() + Math.max(0, ms), number: ++this.#last };
    const fire = () => {
      this.#remove(timer);
      run();
    };
    const timer: Timer = { scheduled, dueMs, number, fire, isImmediate: ms <= 0 };
    this.#timers.set(scheduled, timer);
    this.#byNumber.set(number, timer);
    this.#earliestMs = Math.min(this.#earliestMs, dueMs);
    if (this.#resuming === undefined) {
      interception?.noteTimer(key, number);
      this.#arm(timer);
    }
    return () => {
      if (this.#resuming === undefined) this.#remove(timer);
    };
  }

  /**
   * Resumes stored timers. They are scheduled in their original order, because XState tracks only the last timer
   * for each id. Overdue timers fire in order of due time.
   */
  resume(stored: readonly SavedTimer[]): void {
    for (const timer of stored.toSorted((a, b) => a.number - b.number)) {
      this.#resuming = timer;
      this.#schedule(timer);
    }
    this.#resuming = undefined;
    const unarmed = [...this.#timers.values()].filter(({ cancelAlarm }) => cancelAlarm === undefined);
    for (const timer of unarmed.sort((a, b) => a.dueMs - b.dueMs)) this.#arm(timer);
  }

  /** Returns the timer with this number, or undefined if it has fired or was cancelled. */
  find(number: number): Pick<Timer, 'scheduled' | 'fire' | 'dueMs'> | undefined {
    return this.#byNumber.get(number);
  }

  /** Returns the inputs that fire the timers that were due before a time, earliest first. */
  dueBefore(timeMs: number): Input[] {
    const due = [...this.#timers.values()].filter(({ dueMs }) => dueMs < timeMs);
    return due.sort((a, b) => a.dueMs - b.dueMs || a.number - b.number).map((timer) => this.#inputOf(timer));
  }

  /**
   * Returns a function that checks whether the timers that are due now have fired or were cancelled. It also waits for those that
   * follow without a delay, such as a sleep until another past date, or the timer that fails a function.
   */
  markDue(): () => boolean {
    const markMs = this.#options.timeMs();
    const last = this.#last + this.#timers.size + FOLLOWERS_MAX;
    return () => {
      if (this.#options.timeMs() < this.#earliestMs) return true;
      let earliestMs = Number.POSITIVE_INFINITY;
      for (const { dueMs, number, isImmediate } of this.#timers.values()) {
        if (number <= last && (isImmediate || dueMs <= markMs)) return false;
        earliestMs = Math.min(earliestMs, dueMs);
      }
      this.#earliestMs = earliestMs;
      return true;
    };
  }

  /** The pending events, which may refer to children. */
  get events(): ScheduledEvent[] {
    return [...this.#timers.keys()];
  }

  save(): SavedTimer[] {
    if (this.#timers.size === 0) return [];
    const tracked = new Set(scheduledEventsOf(this.#addresses.root!));
    return Array.from(this.#timers.values(), ({ scheduled, dueMs, number }) => {
      const { source, target, id, event } = scheduled;
      const isForgotten = !tracked.has(scheduled);
      return { source: this.#addresses.pathOf(source), target, id, event, dueMs, number, isForgotten };
    });
  }

  cancelAll(): void {
    for (const timer of this.#timers.values()) this.#remove(timer);
  }

  #schedule({ source, target, id, event, dueMs, isForgotten }: SavedTimer): void {
    const from = this.#addresses.find(source);
    if (from === undefined) return;
    const to = target === undefined ? from : (this.#addresses.actorOf(target) as AnyActorRef);
    const delayMs = Math.max(0, dueMs - this.#options.timeMs());
    scheduleTimer(from, to, this.#addresses.withActors(event), delayMs, id);
    if (isForgotten) cancelTimer(from, id);
  }

  #arm(timer: Timer): void {
    const { alarm } = this.#options;
    timer.cancelAlarm = alarm(timer.dueMs, () => this.#isHeld(timer) || this.#arrive(timer));
  }

  #isHeld(timer: Timer): boolean {
    const { key, interception } = this.#options;
    if (interception === undefined) return false;
    const { scheduled, number, dueMs } = timer;
    const due = { kind: 'event', owner: scheduled.source, event: scheduled.event, number, dueMs } as const;
    return interception.holdsTimer(key, due, () => this.#timers.has(scheduled) && this.#arrive(timer));
  }

  #arrive(timer: Timer): void {
    this.#options.arrived(this.#inputOf(timer));
  }

  #inputOf({ scheduled: { source: receiver, event: delayed }, number }: Timer): Input {
    return { path: this.#addresses.pathOf(receiver), timer: number, delayed, between: { receiver } };
  }

  #remove({ scheduled, number, cancelAlarm }: Timer): void {
    this.#byNumber.delete(number);
    this.#timers.delete(scheduled);
    cancelAlarm?.();
  }
}
