export function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  const middle = sorted.length >> 1;
  const upper = sorted[middle] ?? Number.NaN;
  return sorted.length % 2 === 1 ? upper : ((sorted[middle - 1] ?? Number.NaN) + upper) / 2;
}

/** Rounds milliseconds to the nearest microsecond. */
export function rounded(ms: number): number {
  return Math.round(ms * 1000) / 1000;
}

/** Returns the median of each figure. The rate is rounded to an integer, and the others to three decimals. */
export function mediansOf<Figures extends { readonly perSecond: number }>(
  rounds: readonly Figures[],
): Figures {
  const names = Object.keys(rounds[0]!) as (keyof Figures)[];
  const entries = names.map((name) => {
    const middle = median(rounds.map((round) => Number(round[name])));
    return [name, name === 'perSecond' ? Math.round(middle) : rounded(middle)];
  });
  return Object.fromEntries(entries);
}

/** Returns the CPU time of all threads so far, in microseconds. */
export function cpuTimeUs(): number {
  const { user, system } = process.cpuUsage();
  return user + system;
}
