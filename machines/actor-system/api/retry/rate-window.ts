/** Attempts that had started by a time. */
export type Starts = readonly [atMs: number, count: number];

/** Bounds the size of a window whatever its `count`. Merging then costs about 1% of the rate. */
const ENTRIES_MAX = 64;

/** The starts that still count against a rate. It may record a start later than it happened, but never earlier. */
export class RateWindow {
  perMs: number;
  /** Oldest first. */
  starts: Starts[];

  constructor(perMs: number, starts: readonly Starts[] = []) {
    this.perMs = perMs;
    this.starts = [...starts];
  }

  get count(): number {
    return this.starts.reduce((sum, [, count]) => sum + count, 0);
  }

  /** When the oldest start expires, or undefined if there is none. */
  get nextMs(): number | undefined {
    return this.starts[0] && this.starts[0][0] + this.perMs;
  }

  /** When the latest start expires, or undefined if there is none. */
  get endMs(): number | undefined {
    return this.starts[0] && this.starts.at(-1)![0] + this.perMs;
  }

  add(atMs: number, count: number): void {
    if (count === 0) return;
    const { starts } = this;
    const index = starts.findLastIndex(([otherMs]) => otherMs <= atMs);
    if (starts[index]?.[0] === atMs) starts[index] = [atMs, starts[index][1] + count];
    else starts.splice(index + 1, 0, [atMs, count]);
    if (starts.length <= ENTRIES_MAX) return;
    const delays = starts.slice(1).map(([laterMs], at) => (laterMs - starts[at]![0]) * starts[at]![1]);
    const cheapest = delays.indexOf(Math.min(...delays));
    const [earlier, later] = starts.slice(cheapest) as [Starts, Starts];
    starts.splice(cheapest, 2, [later[0], earlier[1] + later[1]]);
  }

  /** Forgets the expired starts. Those in the future stem from a clock that was ahead, and move to the present. */
  expire(nowMs: number): void {
    const { starts } = this;
    while (starts.length > 0 && this.nextMs! <= nowMs) starts.shift();
    let early = 0;
    while (starts.length > 0 && starts.at(-1)![0] > nowMs) early += starts.pop()![1];
    this.add(nowMs, early);
  }
}
