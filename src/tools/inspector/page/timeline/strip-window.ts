import { FoldedTime } from './folding.ts';
import type { Timeline } from './timeline.ts';

/** The limits of the visible span, in milliseconds excluding collapsed idle time. */
const [SPAN_MIN, SPAN_MAX] = [2, 60_000];
const RIGHT = 10;

/** The visible window of the timeline. Converts between times and x coordinates. */
export class StripWindow {
  readonly #timeline: Timeline;
  readonly #folded: FoldedTime;
  #span: number;
  #begin = 0;
  #width = 0;
  /** The x coordinate at which the lanes start, to the right of their labels. */
  left = 34;
  /** The number of the next record to add to the folded time axis. */
  #next = 0;
  endMs = 0;

  constructor(timeline: Timeline, span: number) {
    this.#timeline = timeline;
    this.#span = span;
    this.#folded = new FoldedTime(span);
  }

  /** Processes new records and scrolls to keep `atMs` visible. `isNow` is true if `atMs` is the present. */
  update(
    width: number,
    atMs: number,
    isNow: boolean,
    routine: readonly string[],
    roles?: readonly string[],
  ): void {
    this.#width = width;
    this.#fold(routine, roles);
    const lastMs = this.#timeline.timeOf(this.#timeline.end);
    this.endMs = isNow ? Math.max(lastMs, atMs) : lastMs;
    const end = this.#folded.positionOf(this.endMs, this.endMs);
    const at = this.#folded.positionOf(atMs, this.endMs);
    if (isNow) this.#begin = end - this.#span;
    else if (at < this.#begin) this.#begin = at - this.#span * 0.1;
    else if (at > this.#begin + this.#span) this.#begin = at - this.#span * 0.9;
    this.#begin = Math.max(0, Math.min(this.#begin, end - this.#span));
  }

  zoom(by: number): void {
    const span = Math.min(SPAN_MAX, Math.max(SPAN_MIN, this.#span * by));
    const middle = this.timeAt(this.#width / 2);
    this.#span = span;
    this.#folded.span = span;
    this.#begin = this.#folded.positionOf(middle, this.endMs) - span / 2;
  }

  x(atMs: number): number {
    return this.left + (this.#folded.positionOf(atMs, this.endMs) - this.#begin) * this.perMs;
  }

  timeAt(x: number): number {
    return this.#folded.timeAt(this.#begin + (x - this.left) / this.perMs, this.endMs);
  }

  get perMs(): number {
    return (this.#width - this.left - RIGHT) / this.#span;
  }

  get fromMs(): number {
    return this.timeAt(this.left);
  }

  get toMs(): number {
    return this.timeAt(this.#width);
  }

  get folds() {
    return this.#folded.folds(this.fromMs, this.toMs, this.endMs);
  }

  #fold(routine: readonly string[], roles?: readonly string[]): void {
    const { first, end, records } = this.#timeline;
    if (this.#next > end || this.#next < first) {
      this.#folded.clear();
      this.#next = first;
    }
    for (const [index, record] of records.slice(this.#next - first).entries()) {
      const isQuiet =
        'messages' in record &&
        (record.messages.every((type) => routine.includes(type)) ||
          !this.#timeline.isReachable(record.from, record.to, this.#next + index));
      // The timers of storage change states too, long after the algorithm is idle.
      const isHousekeeping =
        record.event === 'state' && roles?.includes(record.actor.split('/')[1]!) === false;
      if (!isQuiet && !isHousekeeping) this.#folded.add(record.atMs);
    }
    this.#next = end;
  }
}
