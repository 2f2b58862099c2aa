/* Places times on an axis that shortens the long periods in which nothing starts or ends. */

/** A period is shortened if it is this many times as long as all shorter ones together. */
const DOMINANCE = 10;
const SHORTENED_MS_MIN = 1000;
/** The part of the axis for each shortened period, and for all of them. */
const SHORTENED_SHARE = { each: 0.18, all: 0.5 };

/** A part of the axis with one scale. `from` and `to` are positions between 0 and 1. */
export interface Stretch {
  readonly ms: number;
  readonly from: number;
  readonly to: number;
  readonly isShortened: boolean;
}

export interface TimeAxis {
  readonly stretches: readonly Stretch[];
  /** The position of each of the given times. */
  readonly positions: ReadonlyMap<number, number>;
}

export function timeAxisOf(times: readonly number[]): TimeAxis {
  const sorted = [...new Set(times)].sort((a, b) => a - b);
  const gaps = sorted.slice(1).map((time, index) => time - sorted[index]!);
  const ascending = gaps.toSorted((a, b) => a - b);
  let [keptMs, kept] = [0, 0];
  for (const ms of ascending) {
    if (kept > 0 && ms >= Math.max(SHORTENED_MS_MIN, DOMINANCE * keptMs)) break;
    keptMs += ms;
    kept += 1;
  }
  const long = ascending.slice(kept);
  const share = Math.min(SHORTENED_SHARE.all, SHORTENED_SHARE.each * long.length);
  // A longer period still looks longer.
  const weightOf = (ms: number): number => Math.log(1 + ms / SHORTENED_MS_MIN) + 2;
  const weights = long.reduce((sum, ms) => sum + weightOf(ms), 0);
  const positions = new Map(sorted.map((time) => [time, 0]));
  const stretches: Stretch[] = [];
  for (const [index, ms] of gaps.entries()) {
    const isShortened = long.length > 0 && ms >= long[0]!;
    const from = stretches.at(-1)?.to ?? 0;
    const to = from + (isShortened ? (share * weightOf(ms)) / weights : ((1 - share) * ms) / keptMs);
    const joined = !isShortened && stretches.at(-1)?.isShortened === false ? stretches.pop() : undefined;
    stretches.push({ ms: ms + (joined?.ms ?? 0), from: joined?.from ?? from, to, isShortened });
    positions.set(sorted[index + 1]!, to);
  }
  return { stretches, positions };
}
