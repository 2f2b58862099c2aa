import type { Cancel, Clock } from '../../../core/world.ts';
import { realClock, threadBusyMs } from '../../../platform/real-time.ts';
import { WallAlarms } from '../wall-alarms.ts';
import type { PausableTime } from './pausable-time.ts';

/**
 * A node's clock, which the host can pause. If a program's timer expires during a pause, the clock resumes
 * time before it runs the callback.
 */
export class NodeClock implements Clock {
  readonly #time: PausableTime;
  readonly #wake: () => void;
  readonly #alarms = new WallAlarms();
  #waiting: (() => void)[] = [];

  /** @param wake Asks the host to resume time. */
  constructor(time: PausableTime, wake: () => void) {
    this.#time = time;
    this.#wake = wake;
  }

  now(): number {
    return this.#time.now();
  }

  busyMs(): number {
    return threadBusyMs();
  }

  soon(run: () => void): void {
    realClock.soon(run);
  }

  after(ms: number, run: () => void): Cancel {
    return this.#whileTimeRuns((due) => realClock.after(ms, due), run);
  }

  /** Implements `Alarm`. A pending alarm resumes paused time only when it is due. */
  alarm(timeMs: number, run: () => void, earliestMs?: number): Cancel {
    return this.#whileTimeRuns((due) => this.#alarms.set(timeMs, due, earliestMs), run);
  }

  #whileTimeRuns(schedule: (due: () => void) => Cancel, run: () => void): Cancel {
    let isCancelled = false;
    const cancelTimer = schedule(() => {
      // Time resumes before the host's message arrives. Callbacks that wait for that message must not be overtaken.
      if (!this.#time.isPaused && this.#waiting.length === 0) {
        run();
        return;
      }
      this.#waiting.push(() => {
        if (!isCancelled) run();
      });
      this.#wake();
    });
    return () => {
      isCancelled = true;
      cancelTimer();
    };
  }

  /** Runs the callbacks that became due during the pause. */
  resume(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const run of waiting) run();
  }
}
