/** Attempts that had started by a time. */
export type Starts = readonly [atMs: number, count: number];

/** Bounds the size of a window whatever its `count`. Merging then costs about 1% of the rate. */
const ENTRIES_MAX = 64;
/** Bounds the size of a record whose period keeps changing. */
const OTHER_PERIODS_MAX = 3;

/** The starts that still count against a rate. It may record a start later than it happened, but never earlier. */
export class RateWindow {
  perMs: number;
  /** Oldest first. */
  starts: Starts[];
  /** The same starts for the other periods that attempts have used, longest first. A short period would erase them. */
  others: RateWindow[] = [];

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
    const used = [this, ...this.others].filter(({ starts }) => starts.length > 0);
    return used[0] && Math.max(...used.map(({ starts, perMs }) => starts.at(-1)![0] + perMs));
  }

  /** Changes the period. A new one begins with all starts that are still known. */
  use(perMs: number): void {
    if (perMs === this.perMs) return;
    const all = [new RateWindow(this.perMs, this.starts), ...this.others].sort((a, b) => b.perMs - a.perMs);
    const same = all.find((window) => window.perMs === perMs);
    this.others = all.filter((window) => window !== same).slice(0, OTHER_PERIODS_MAX);
    this.perMs = perMs;
    this.starts = [...(same ?? all[0]!).starts];
  }

  add(atMs: number, count: number): void {
    if (count === 0) return;
    for (const other of this.others) other.add(atMs, count);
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
    if (early > 0) starts.push([nowMs, early]);
    for (const other of this.others) other.expire(nowMs);
  }
}
