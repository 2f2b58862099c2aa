import { countUpTo } from '../../../../../actors/support/binary-search.ts';

/** The start and end of a long idle period stay visible. Each takes this fraction of the visible span. */
const SHOWN_SHARE = 0.04;
/** The width of the collapsed middle of an idle period, as a fraction of the visible span. */
const FOLD_SHARE = 0.06;

/** The collapsed middle of an idle period. */
export interface Fold {
  readonly fromMs: number;
  readonly toMs: number;
}

/**
 * Maps times to positions on an axis that collapses long idle periods. A position is measured in
 * milliseconds, excluding the collapsed time.
 */
export class FoldedTime {
  /** The times of significant events. */
  readonly #times: number[] = [];
  #positions: number[] = [];
  #shown = 0;
  #fold = 0;

  /** @param span The length of the visible part of the axis. */
  constructor(span: number) {
    this.span = span;
  }

  /** Sets the visible span, which determines how long an idle period must be to collapse. */
  set span(span: number) {
    this.#shown = span * SHOWN_SHARE;
    this.#fold = span * FOLD_SHARE;
    let position = 0;
    this.#positions = this.#times.map((time, index) => {
      if (index > 0) position += this.#lengthOf(time - this.#times[index - 1]!);
      return position;
    });
  }

  /** Records an event. Ignores it unless it is later than the previous event. */
  add(atMs: number): void {
    const last = this.#times.at(-1);
    if (last !== undefined && atMs <= last) return;
    this.#positions.push(last === undefined ? 0 : this.#positions.at(-1)! + this.#lengthOf(atMs - last));
    this.#times.push(atMs);
  }

  clear(): void {
    this.#times.length = 0;
    this.#positions.length = 0;
  }

  /** Returns the position of a time. `nowMs` is the end of the last idle period. */
  positionOf(atMs: number, nowMs: number): number {
    const { before, position, gap } = this.#gapBefore(
      countUpTo(this.#times, (time) => time <= atMs),
      nowMs,
    );
    if (before === undefined) return atMs - (this.#times[0] ?? atMs);
    const inside = atMs - before;
    if (!this.#isLong(gap) || inside <= this.#shown) return position + inside;
    if (inside >= gap - this.#shown) return position + this.#lengthOf(gap) - (gap - inside);
    return position + this.#shown + (this.#fold * (inside - this.#shown)) / (gap - 2 * this.#shown);
  }

  timeAt(at: number, nowMs: number): number {
    const { before, position, gap } = this.#gapBefore(
      countUpTo(this.#positions, (known) => known <= at),
      nowMs,
    );
    if (before === undefined) return (this.#times[0] ?? 0) + at;
    const inside = at - position;
    if (!this.#isLong(gap)) return before + Math.min(inside, gap);
    if (inside <= this.#shown) return before + inside;
    if (inside >= this.#shown + this.#fold)
      return before + Math.min(gap, gap - (this.#lengthOf(gap) - inside));
    return before + this.#shown + ((inside - this.#shown) / this.#fold) * (gap - 2 * this.#shown);
  }

  /** Returns the collapsed periods between two times. */
  folds(fromMs: number, toMs: number, nowMs: number): Fold[] {
    const found: Fold[] = [];
    const first = Math.max(
      1,
      countUpTo(this.#times, (time) => time <= fromMs),
    );
    for (let next = first; next <= this.#times.length && this.#times[next - 1]! <= toMs; next++) {
      const { before, gap } = this.#gapBefore(next, nowMs);
      if (before === undefined || !this.#isLong(gap)) continue;
      found.push({ fromMs: before + this.#shown, toMs: before + gap - this.#shown });
    }
    return found;
  }

  /** Returns the idle period before the event with index `next`. */
  #gapBefore(next: number, nowMs: number): { before: number | undefined; position: number; gap: number } {
    const before = this.#times[next - 1];
    const end = this.#times[next] ?? Math.max(nowMs, before ?? nowMs);
    return { before, position: this.#positions[next - 1] ?? 0, gap: end - (before ?? end) };
  }

  #isLong(gap: number): boolean {
    return gap > 2 * this.#shown + this.#fold;
  }

  #lengthOf(gap: number): number {
    return this.#isLong(gap) ? 2 * this.#shown + this.#fold : gap;
  }
}
