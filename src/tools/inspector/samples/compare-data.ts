import type { NodeContents } from '../../../../actors/core/inspection/probe.ts';
import { compareKeys } from '../../../../actors/storage/cache/key-order.ts';
import type { ContentView } from '../protocol-views.ts';
import { type DataPart, type PartRequest, probe } from './data-probe.ts';
import { DATA_ROWS, type DataComparison, type DataRow } from './samples.ts';

/** Reads a part of one node's data, as {@link probe} does. */
export type PartReader = (
  request: PartRequest,
) => ReturnType<typeof probe> | Promise<ReturnType<typeof probe>>;

/**
 * Compares all keys of all nodes that respond. Returns {@link DATA_ROWS} rows from `offset` on, in a list that begins with the
 * keys that differ.
 */
export async function compareData(
  { role, path }: ContentView,
  readers: ReadonlyMap<string, PartReader>,
  offset: number,
  signal?: AbortSignal,
): Promise<DataComparison> {
  const unknown: string[] = [];
  let remaining = [...readers];
  let tally = new Tally(offset + DATA_ROWS);
  let after: string | undefined;
  for (;;) {
    signal?.throwIfAborted();
    const parts = await Promise.all(remaining.map(([, read]) => read({ role, path, after })));
    if (parts.some((part) => !part)) {
      // The keys so far were compared with a node that has since gone.
      unknown.push(...remaining.filter((_, index) => parts[index] === undefined).map(([node]) => node));
      remaining = remaining.filter((_, index) => parts[index]);
      tally = new Tally(offset + DATA_ROWS);
      after = undefined;
      continue;
    }
    after = tally.add(parts as DataPart[]);
    if (after === undefined) break;
  }
  const { keys, differences, rows } = tally;
  return {
    nodes: remaining.map(([node]) => node),
    unknown,
    keys,
    differences,
    rows: rows.slice(offset, offset + DATA_ROWS),
  };
}

/** Copies all data of a node, for a replay that ends before the comparison begins. */
export function copyingReader(contents: NodeContents, { role, path }: ContentView): PartReader {
  let part = probe(contents, { role, path, after: undefined });
  if (!part) return () => part;
  const entries = [...part.entries];
  while (!part.isLast) {
    part = probe(contents, { role, path, after: entries.at(-1)![0] })!;
    entries.push(...part.entries);
  }
  return () => ({ entries, isLast: true });
}

class Tally {
  keys = 0;
  differences = 0;
  readonly #rowsMax: number;
  readonly #differing: DataRow[] = [];
  readonly #equal: DataRow[] = [];

  constructor(rowsMax: number) {
    this.#rowsMax = rowsMax;
  }

  get rows(): DataRow[] {
    return [...this.#differing, ...this.#equal];
  }

  /** Compares the keys that all parts cover. Returns the last of them, or undefined if there are no further keys. */
  add(parts: readonly DataPart[]): string | undefined {
    const [last] = parts
      .flatMap(({ entries, isLast }) => (isLast ? [] : entries.at(-1)![0]))
      .sort(compareKeys);
    const byNode = parts.map(({ entries }) => new Map(entries));
    const keys = new Set(byNode.flatMap((entries) => [...entries.keys()]));
    for (const key of [...keys].sort(compareKeys)) {
      if (last !== undefined && compareKeys(key, last) > 0) break;
      const values = byNode.map((entries) => entries.get(key) ?? null);
      const isEqual = values.every((value) => value === values[0]);
      const rows = isEqual ? this.#equal : this.#differing;
      if (rows.length < this.#rowsMax) rows.push({ key, values: isEqual ? [values[0]!] : values });
      this.keys += 1;
      if (!isEqual) this.differences += 1;
    }
    return last;
  }
}
