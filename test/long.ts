/** Whether this is a long run (`npm run test:long`), which has more seeds, larger sizes and whole matrices. */
export const isLong = process.env.SYNOD_LONG === '1';

type Row<Dimensions extends readonly (readonly unknown[])[]> = {
  -readonly [Index in keyof Dimensions]: Dimensions[Index][number];
};

/**
 * Returns the variants of a test on real threads or processes: every combination in a long run, and otherwise the
 * fewest that contain each value of each dimension. A test on the simulated host runs every combination instead.
 */
export function matrix<const Dimensions extends readonly (readonly unknown[])[]>(
  ...dimensions: Dimensions
): Row<Dimensions>[] {
  if (isLong) {
    let rows: unknown[][] = [[]];
    for (const values of dimensions) rows = rows.flatMap((row) => values.map((value) => [...row, value]));
    return rows as Row<Dimensions>[];
  }
  const length = Math.max(...dimensions.map((values) => values.length));
  return Array.from(
    { length },
    (_, row) => dimensions.map((values) => values[row % values.length]) as Row<Dimensions>,
  );
}

/** Returns the variants that only a long run adds to a list. CI must cover each of them in another test. */
export function inLongRuns<const Value>(...values: Value[]): Value[] {
  return isLong ? values : [];
}
