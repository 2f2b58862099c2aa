import { isEquivalent } from './shadow.ts';

/** A sequence of items that two lists share. It starts at `from` in the previous list, and at `to` in the next. */
export interface Run {
  readonly from: number;
  readonly to: number;
  readonly length: number;
}

/**
 * Limits the comparisons in the search for runs of one length, because a list that has changed entirely is cheaper to
 * store than to search. Each run that is found raises the limit, so that any number of small edits can be found.
 */
const COMPARISONS = { base: 256, perItem: 0.25, perFoundItem: 2 };

/**
 * Finds runs that two lists of items or bytes have in common, in the order of both lists. The search is bounded, so it
 * may miss some, and it does not find a run that has moved past others.
 *
 * @param lengths Decreasing lengths. Runs of each length are sought only between the longer ones, because in an array of
 * similar elements a short run may pair up the wrong elements.
 */
export function commonRuns(
  previous: ArrayLike<unknown>,
  next: ArrayLike<unknown>,
  lengths: readonly number[],
): Run[] {
  const runs: Run[] = [];
  /** The remaining comparisons for each length. */
  const budgets: number[] = lengths.map(() => COMPARISONS.base + COMPARISONS.perItem * previous.length);
  let hasScanned = false;

  /** Returns the number of equal items from two positions on, up to `limit`. */
  function countEqual(from: number, to: number, limit: number, direction: 1 | -1): number {
    let count = 0;
    for (let offset = 0; count < limit; count++, offset += direction) {
      const one = previous[from + offset];
      const other = next[to + offset];
      if (one !== other && !isEquivalent(one, other)) break;
    }
    return count;
  }

  /** Returns where a run that starts at `to` occurs between `first` and `last`, as near as possible to `expected`. */
  function find(to: number, level: number, first: number, expected: number, last: number): number {
    const length = lengths[level]!;
    // The item that has ruled out one position probably rules out the next one too.
    let telling = 0;
    const isAt = (from: number): boolean => {
      if (from < first || from > last) return false;
      budgets[level]! -= 1;
      if (countEqual(from + telling, to + telling, 1, 1) === 0) return false;
      telling = countEqual(from, to, length, 1);
      budgets[level]! -= telling;
      return telling === length;
    };
    for (let distance = 0; expected - distance >= first || expected + distance <= last; distance++) {
      if (budgets[level]! <= 0) break;
      if (isAt(expected + distance)) return expected + distance;
      if (distance > 0 && isAt(expected - distance)) return expected - distance;
    }
    return -1;
  }

  /** When the budget is spent, one scan for the middle of the next list still finds what a large edit has shifted. */
  function scanOnce(from: number, fromRoom: number, middle: number, level: number): Run | undefined {
    if (hasScanned) return undefined;
    hasScanned = true;
    const length = lengths[level]!;
    budgets[level] = fromRoom + length;
    const found = find(middle, level, from, from + (fromRoom >> 1), from + fromRoom);
    return found < 0 ? undefined : { from: found, to: middle, length };
  }

  /** Returns a run that follows an edit of about `distance` items. */
  function findWithin(
    distance: number,
    from: number,
    fromRoom: number,
    to: number,
    toRoom: number,
    level: number,
  ): Run | undefined {
    const length = lengths[level]!;
    const last = from + Math.min(2 * distance, fromRoom);
    for (const skipped of distance < toRoom ? [distance] : [toRoom, toRoom >> 1]) {
      const found = find(to + skipped, level, from, Math.min(from + skipped, last), last);
      if (found >= 0) return { from: found, to: to + skipped, length };
    }
    return undefined;
  }

  /** Returns a run of `lengths[level]` items. Doubling the search distance keeps the cost proportional to the edit. */
  function findNear(
    from: number,
    fromEnd: number,
    to: number,
    toEnd: number,
    level: number,
  ): Run | undefined {
    const length = lengths[level]!;
    const fromRoom = fromEnd - from - length;
    const toRoom = toEnd - to - length;
    if (fromRoom < 0 || toRoom < 0) return undefined;
    for (let distance = 1; ; distance *= 2) {
      if (budgets[level]! <= 0) return scanOnce(from, fromRoom, to + (toRoom >> 1), level);
      const run = findWithin(distance, from, fromRoom, to, toRoom, level);
      if (run !== undefined) return run;
      if (distance >= toRoom && 2 * distance >= fromRoom) return undefined;
    }
  }

  function search(
    fromStart: number,
    fromLimit: number,
    toStart: number,
    toLimit: number,
    level: number,
  ): void {
    let from = fromStart;
    let to = toStart;
    const advance = (length: number): void => {
      if (length > 0) runs.push({ from, to, length });
      from += length;
      to += length;
    };
    advance(countEqual(from, to, Math.min(fromLimit - from, toLimit - to), 1));
    const tail = countEqual(fromLimit - 1, toLimit - 1, Math.min(fromLimit - from, toLimit - to), -1);
    const fromEnd = fromLimit - tail;
    const toEnd = toLimit - tail;
    while (level < lengths.length && from < fromEnd && to < toEnd) {
      const run = findNear(from, fromEnd, to, toEnd, level);
      search(from, run?.from ?? fromEnd, to, run?.to ?? toEnd, level + 1);
      if (run === undefined) break;
      ({ from, to } = run);
      const length = countEqual(from, to, Math.min(fromEnd - from, toEnd - to), 1);
      budgets[level]! += COMPARISONS.perFoundItem * length;
      advance(length);
    }
    from = fromEnd;
    to = toEnd;
    advance(tail);
  }

  search(0, previous.length, 0, next.length, 0);
  return runs;
}
