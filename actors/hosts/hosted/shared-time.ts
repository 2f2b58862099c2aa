import type { WorkerContext } from '../../core/worker.ts';
import type { Alarm, Cancel } from '../../core/world.ts';

/** A wall clock that is within this distance of the reference counts as right. */
export const SKEW_MS_MAX = 1000;
/** The interval at which pending alarms are checked for a changed correction. */
const CHECK_MS = 1000;

type Clocks = Pick<WorkerContext, 'clock' | 'timeMs' | 'alarm'>;

/** Returns the memory through which the threads of a process share a {@link SharedTime}. */
export function sharedTimeMemory(): SharedArrayBuffer {
  const memory = new SharedArrayBuffer(Float64Array.BYTES_PER_ELEMENT);
  new Float64Array(memory).fill(Number.NaN);
  return memory;
}

/**
 * The wall clock of a process, unless that is far from a reference which all hosts of a shard share. The reference
 * advances with the monotonic clock, so a jump of the wall clock is corrected immediately.
 */
export class SharedTime {
  readonly #clocks: Clocks;
  readonly #origin: Float64Array;
  /** The functions that set the pending alarms again. */
  readonly #pending = new Set<() => void>();
  #cancelCheck: Cancel | undefined;

  constructor(clocks: Clocks, memory: SharedArrayBuffer) {
    this.#clocks = clocks;
    this.#origin = new Float64Array(memory);
  }

  /** How far the wall clock is ahead of the reference. */
  get skewMs(): number {
    const { clock, timeMs } = this.#clocks;
    return timeMs() - (this.#origin[0]! + clock.now()) || 0;
  }

  /** The reference itself, on which the hosts agree more closely than on {@link timeMs}. */
  get referenceMs(): number {
    return this.#origin[0]! + this.#clocks.clock.now() || this.#clocks.timeMs();
  }

  /** Moves the reference as little as possible so that it is now between two times. It starts at the wall clock. */
  confine(earliestMs: number, latestMs: number): void {
    const { clock, timeMs } = this.#clocks;
    const referenceMs = timeMs() - this.skewMs;
    this.#origin[0] = Math.min(Math.max(referenceMs, earliestMs), latestMs) - clock.now();
  }

  readonly timeMs = (): number => this.#clocks.timeMs() - this.#correctionMs;

  readonly alarm: Alarm = (atMs, run, earliestMs) => {
    const { alarm, timeMs } = this.#clocks;
    let cancelAlarm: Cancel | undefined;
    const cancel = (): void => {
      cancelAlarm!();
      this.#pending.delete(set);
      if (this.#pending.size === 0) this.#cancelCheck!();
    };
    const set = (): void => {
      cancelAlarm?.();
      const correctionMs = this.#correctionMs;
      const due = (): void => {
        const isSetBack = earliestMs !== undefined && this.timeMs() < earliestMs;
        if (timeMs() < atMs + this.#correctionMs && !isSetBack) {
          set();
          return;
        }
        cancel();
        run();
      };
      cancelAlarm = alarm(
        atMs + correctionMs,
        due,
        earliestMs === undefined ? undefined : earliestMs + correctionMs,
      );
    };
    set();
    if (this.#pending.add(set).size === 1) this.#check(this.#correctionMs);
    return cancel;
  };

  get #correctionMs(): number {
    const { skewMs } = this;
    return Math.abs(skewMs) > SKEW_MS_MAX ? Math.round(skewMs) : 0;
  }

  /** An alarm follows the wall clock, so it would be late after that clock was set back. */
  #check(previousMs: number): void {
    this.#cancelCheck = this.#clocks.clock.after(CHECK_MS, () => {
      const hasChanged = Math.abs(this.#correctionMs - previousMs) > SKEW_MS_MAX / 2;
      if (hasChanged) for (const set of this.#pending) set();
      this.#check(hasChanged ? this.#correctionMs : previousMs);
    });
  }
}
