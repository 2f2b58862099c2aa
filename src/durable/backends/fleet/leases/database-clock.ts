import type { Clock } from '../../../../../actors/core/world.ts';
import { type SharedTime, SKEW_MS_MAX } from '../../../../../actors/hosts/hosted/shared-time.ts';

const INTERVAL_MS = 60_000;
/** The first readings are slow, and thus imprecise, so each of this many renewals narrows the reference further. */
const EARLY_READINGS = 8;
/** A larger change of the skew is a jump, and a slower reading of a wrong clock is repeated. */
const PRECISION_MS = 100;

/** Makes the database's clock the reference for the time of a process. */
export class DatabaseClock {
  readonly #time: SharedTime;
  readonly #clock: Clock;
  readonly #warn: (aheadMs: number) => void;
  #dueMs = Number.NEGATIVE_INFINITY;
  #readings = 0;
  #skewMs = 0;
  #hasWarned = false;

  /** @param warn Called once each time that the clock of the process has become wrong. */
  constructor(time: SharedTime, clock: Clock, warn: (aheadMs: number) => void) {
    this.#time = time;
    this.#clock = clock;
    this.#warn = warn;
  }

  /** Whether the wall clock was set, or the host was suspended, since the last reading. Only a reading shows which. */
  get hasJumped(): boolean {
    return Math.abs(this.#time.skewMs - this.#skewMs) > PRECISION_MS;
  }

  get isDue(): boolean {
    return this.#clock.now() >= this.#dueMs || this.hasJumped;
  }

  /** Notes the database's time at some moment between `sentMs` and now. */
  note(timeMs: number, sentMs: number): void {
    const nowMs = this.#clock.now();
    this.#time.confine(timeMs, timeMs + (nowMs - sentMs));
    this.#skewMs = this.#time.skewMs;
    const isWrong = Math.abs(this.#skewMs) > SKEW_MS_MAX;
    const isImprecise = ++this.#readings < EARLY_READINGS || (isWrong && nowMs - sentMs > PRECISION_MS);
    this.#dueMs = isImprecise ? nowMs : nowMs + INTERVAL_MS;
    if (isWrong && !this.#hasWarned) this.#warn(this.#skewMs);
    this.#hasWarned = isWrong;
  }
}
